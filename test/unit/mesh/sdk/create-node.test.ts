import { describe, expect, it } from '@jest/globals'
import { advertisedAddress } from '#src/mesh/sdk/create-node.ts'

const interfaces = () => ['203.0.113.9', '192.168.1.5', 'fd00::5', '127.0.0.1']

describe('the advertised address', () => {
  it('is the listen address, unless that is a wildcard', () => {
    expect(advertisedAddress('192.168.1.5:5000', 'PRIVATE', interfaces)).toBeUndefined()
    expect(advertisedAddress('localhost:0', undefined, interfaces)).toBeUndefined()
  })

  it('is the first interface address that matches the network type, if the node listens on a wildcard', () => {
    expect(advertisedAddress('0.0.0.0:7946', undefined, interfaces)).toBe('203.0.113.9:7946')
    expect(advertisedAddress('0.0.0.0:7946', 'PRIVATE', interfaces)).toBe('192.168.1.5:7946')
    expect(advertisedAddress('[::]:0', 'LOCAL', interfaces)).toBe('127.0.0.1:0')
    expect(advertisedAddress('[::]:1', 'PRIVATE', () => ['fd00::5'])).toBe('[fd00::5]:1')
  })

  it('is never IPv6 if the node listens only on IPv4', () => {
    const both = () => ['203.0.113.9', 'fd00::5', '127.0.0.1']
    expect(advertisedAddress('[::]:1', 'PRIVATE', both)).toBe('[fd00::5]:1')
    expect(() => advertisedAddress('0.0.0.0:1', 'PRIVATE', both)).toThrow(/network type PRIVATE/)
    expect(advertisedAddress('0.0.0.0:1', undefined, () => ['fd00::5', '127.0.0.1'])).toBe('127.0.0.1:1')
  })

  it('must be configured if no interface matches the network type', () => {
    expect(() => advertisedAddress('0.0.0.0:1', 'PUBLIC', () => ['10.0.0.1'])).toThrow(/network type PUBLIC/)
  })
})
