import { describe, expect, it } from '@jest/globals'
import {
  checkNetwork,
  needsResolving,
  NETWORK_TYPES,
  networkMismatch,
} from '#src/mesh/transport/addresses.ts'

const allowedTypes = (host: string) =>
  NETWORK_TYPES.filter((type) => networkMismatch(type, host) === undefined)

describe('the network type check', () => {
  it.each([
    ['127.0.0.1', 'LOCAL DYNAMIC'],
    ['127.255.255.254', 'LOCAL DYNAMIC'],
    ['::1', 'LOCAL DYNAMIC'],
    ['::ffff:127.0.0.1', 'LOCAL DYNAMIC'],
    ['localhost', 'LOCAL DYNAMIC'],
    ['LOCALHOST.', 'LOCAL DYNAMIC'],
    ['one.localhost', 'LOCAL DYNAMIC'],
    ['10.1.2.3', 'PRIVATE DYNAMIC'],
    ['172.16.0.1', 'PRIVATE DYNAMIC'],
    ['172.31.255.255', 'PRIVATE DYNAMIC'],
    ['192.168.1.5', 'PRIVATE DYNAMIC'],
    ['::ffff:192.168.1.5', 'PRIVATE DYNAMIC'],
    ['169.254.1.1', 'PRIVATE DYNAMIC'],
    ['100.64.0.1', 'PRIVATE DYNAMIC'],
    ['fd00::1', 'PRIVATE DYNAMIC'],
    ['fe80::1%eth0', 'PRIVATE DYNAMIC'],
    ['172.15.0.1', 'PUBLIC DYNAMIC'],
    ['172.32.0.1', 'PUBLIC DYNAMIC'],
    ['8.8.8.8', 'PUBLIC DYNAMIC'],
    ['::ffff:8.8.8.8', 'PUBLIC DYNAMIC'],
    ['2a00:1450::1', 'PUBLIC DYNAMIC'],
    ['0.0.0.0', ''],
    ['::', ''],
    ['224.0.0.1', ''],
    ['255.255.255.255', ''],
    ['ff02::1', ''],
  ])('allows the address %s on these network types: %s', (host, types) => {
    expect(allowedTypes(host).join(' ')).toBe(types)
  })

  it('explains a mismatch and suggests a flag', () => {
    expect(networkMismatch('LOCAL', '192.168.1.5')).toBe(
      '192.168.1.5 is a private address, which -clusterNetwork=LOCAL does not allow; use -clusterNetwork=PRIVATE or DYNAMIC, or choose a different address',
    )
    expect(networkMismatch('PRIVATE', 'localhost')).toBe(
      'localhost is a loopback address, which -clusterNetwork=PRIVATE does not allow; use -clusterNetwork=LOCAL or DYNAMIC, or choose a different address',
    )
    expect(networkMismatch('DYNAMIC', '0.0.0.0')).toBe(
      "0.0.0.0 is a wildcard, multicast or reserved address, which -clusterNetwork=DYNAMIC does not allow; use the address of one of this machine's network interfaces",
    )
  })

  it('checks every address that a hostname resolves to', async () => {
    expect(needsResolving('node.example.org')).toBe(true)
    expect(['localhost', '10.0.0.1', 'fe80::1%eth0'].map(needsResolving)).toEqual([false, false, false])
    await checkNetwork('PRIVATE', 'node:1', async () => ['10.0.0.1', 'fd00::1'])
    await expect(checkNetwork('PRIVATE', 'node:1', async () => ['10.0.0.1', '8.8.8.8'])).rejects.toThrow(
      /^node: 8\.8\.8\.8 is a public address, which -clusterNetwork=PRIVATE does not allow/,
    )
    await expect(checkNetwork('LOCAL', '192.168.1.5:1')).rejects.toThrow(
      /^192\.168\.1\.5 is a private address/,
    )
    await checkNetwork('LOCAL', 'localhost:1')
  })

  it('reports a hostname that cannot be resolved', async () => {
    const nowhere = async () => Promise.reject(new Error('ENOTFOUND'))
    await expect(checkNetwork('PUBLIC', 'node:1', nowhere)).rejects.toThrow(
      'node cannot be resolved (ENOTFOUND); check the hostname',
    )
  })
})
