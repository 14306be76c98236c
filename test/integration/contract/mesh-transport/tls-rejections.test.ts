import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { readFileSync } from 'node:fs'
import { afterEach, beforeAll, describe, expect, it } from '@jest/globals'
import type { SocketLayer } from '#src/mesh/transport/socket-layer.ts'
import { mutualTlsLayer } from '#src/mesh/transport/tls-mutual.ts'
import { pskLayer } from '#src/mesh/transport/tls-psk.ts'
import { eventually } from '#support/eventually.ts'
import { RawClient } from './raw-client.ts'
import { TcpNodes } from './tcp-nodes.ts'
import { CLUSTER, certificateFiles } from './tcp-world.ts'
import type { TestNode } from './test-node.ts'

const nodes = new TcpNodes()
afterEach(() => nodes.close())

const SECRET = 'known to every node of the cluster'
const psk = pskLayer({ cluster: CLUSTER, secret: SECRET })
let mutual: SocketLayer
let foreign: SocketLayer

beforeAll(async () => {
  mutual = await mutualTlsLayer(certificateFiles('one'))
  foreign = await mutualTlsLayer(certificateFiles('foreign', 'other-authority'))
})

/** Asserts that the node rejects a client for `reason`, receives no frames from it, and still serves valid peers. */
async function expectRejection(node: TestNode, layer: SocketLayer, reason: string): Promise<void> {
  await eventually('the link is rejected', () => (node.transport.counts.rejected[reason] ?? 0) > 0)
  expect(Object.keys(node.transport.counts.rejected)).toEqual([reason])
  const healthyPeer = await nodes.open({ layer })
  healthyPeer.send(node, 'friend')
  await node.waitFor('friend')
  expect(node.texts).toEqual(['friend'])
  expect(new Set(node.faults)).toEqual(new Set([reason]))
  // The rejected connections leave no links behind.
  await eventually('one link remains', () => node.transport.counts.links === 1)
}

async function rejectedDial(from: TestNode, to: TestNode): Promise<string> {
  from.send(to, 'let me in')
  await from.until(() => from.unreachable.includes(to.address))
  return from.reasons[0] ?? ''
}

describe('mutual TLS', () => {
  it('[TLS-1] rejects a peer without a certificate', async () => {
    const node = await nodes.open({ layer: mutual })
    const [host, port] = node.address.split(':')
    const ca = readFileSync(certificateFiles('one').caFile)
    const bare = connectTls({ host, port: Number(port), ca, checkServerIdentity: () => undefined })
    bare.on('error', () => {})
    bare.resume()
    await expectRejection(node, mutual, 'no_certificate')
  })

  it('[TLS-1] rejects a certificate from another CA on both ends', async () => {
    const node = await nodes.open({ layer: mutual })
    expect(await rejectedDial(await nodes.open({ layer: foreign }), node)).toBe('foreign_certificate')
    const half = await nodes.open({
      layer: await mutualTlsLayer({ ...certificateFiles('foreign'), caFile: certificateFiles('one').caFile }),
    })
    half.send(node, 'let me in')
    await half.until(() => half.unreachable.length > 0)
    await eventually(
      'the certificate is rejected',
      () => node.transport.counts.rejected['foreign_certificate'] === 1,
    )
    expect(node.received).toEqual([])
  })

  it('[TLS-1] rejects a plaintext connection', async () => {
    const node = await nodes.open({ layer: mutual })
    const plain = await nodes.open()
    plain.send(node, 'let me in')
    await plain.until(() => plain.unreachable.length > 0)
    await expectRejection(node, mutual, 'not_tls')
  })

  it('[TLS-1] fails to connect to a plaintext node', async () => {
    const plain = await nodes.open()
    expect(await rejectedDial(await nodes.open({ layer: mutual }), plain)).toBe('not_tls')
    await eventually('the hello is rejected', () => plain.transport.counts.rejected['bad_hello'] === 1)
  })

  it('[TLS-2] reloads certificates without a restart, and keeps the old ones if the new files are invalid', async () => {
    const files = certificateFiles('one')
    const layer = await mutualTlsLayer(files)
    expect(await layer.reload()).toEqual({ ok: true })
    const broken = { ...files, keyFile: certificateFiles('two').keyFile }
    await expect(mutualTlsLayer(broken)).rejects.toThrow(
      /two-key\.pem does not match the certificate .*one\.pem/,
    )
    await expect(mutualTlsLayer({ ...files, caFile: '/nowhere' })).rejects.toThrow(
      /^\/nowhere cannot be used as the CA certificate \(ENOENT/,
    )
  })
})

describe('TLS with a shared secret', () => {
  it('[TLS-1] rejects a peer with a different secret', async () => {
    const node = await nodes.open({ layer: psk })
    const layer = pskLayer({ cluster: CLUSTER, secret: 'not what the cluster knows' })
    expect(await rejectedDial(await nodes.open({ layer }), node)).toBe('wrong_secret')
    await expectRejection(node, psk, 'wrong_secret')
  })

  it('[TLS-1] rejects a peer from another cluster that has the same secret', async () => {
    const node = await nodes.open({ layer: psk })
    const other = await nodes.open({
      cluster: 'other',
      layer: pskLayer({ cluster: 'other', secret: SECRET }),
    })
    await rejectedDial(other, node)
    await expectRejection(node, psk, 'wrong_cluster')
  })

  it('[TLS-1] rejects plaintext peers in both directions', async () => {
    const node = await nodes.open({ layer: psk })
    const plain = await nodes.open()
    expect(await rejectedDial(node, plain)).toBe('not_tls')
    plain.send(node, 'let me in')
    await plain.until(() => plain.unreachable.length > 0)
    await expectRejection(node, psk, 'not_tls')
  })

  it('[TLS-1] rejects a peer that presents a certificate instead of the secret', async () => {
    const [node, certified] = [await nodes.open({ layer: psk }), await nodes.open({ layer: mutual })]
    for (const [from, to] of [
      [node, certified],
      [certified, node],
    ] as const) {
      from.send(to, 'let me in')
      await from.until(() => from.unreachable.includes(to.address))
    }
    expect([node.received, certified.received]).toEqual([[], []])
  })

  it('[ACC-2] accepts the previous secret after a rotation, until that secret is removed', async () => {
    const [previous, renewed] = [randomBytes(32), randomBytes(32)]
    const secret = { current: previous, accepted: [previous] }
    const node = await nodes.open({ layer: pskLayer({ cluster: CLUSTER, secret }) })
    const layerWithSecret = (only: Uint8Array) =>
      nodes.open({ layer: pskLayer({ cluster: CLUSTER, secret: { current: only, accepted: [only] } }) })
    await rejectedDial(await layerWithSecret(renewed), node)

    secret.accepted = [renewed, previous]
    const [behind, ahead] = [await layerWithSecret(previous), await layerWithSecret(renewed)]
    behind.send(node, 'previous')
    ahead.send(node, 'renewed')
    await node.waitFor('previous', 'renewed')

    Object.assign(secret, { current: renewed, accepted: [renewed] })
    await rejectedDial(await layerWithSecret(previous), node)
    const dialed = await layerWithSecret(renewed)
    node.send(dialed, 'proved with the renewed one')
    await dialed.waitFor('proved with the renewed one')
    expect(node.texts.toSorted()).toEqual(['previous', 'renewed'])
    expect(node.transport.counts.rejected).not.toHaveProperty('wrong_cluster')
  })

  it('requires a secret of at least 16 bytes', () => {
    for (const secret of ['', 'x'.repeat(15), 'ü'.repeat(7)]) {
      expect(() => pskLayer({ cluster: CLUSTER, secret })).toThrow(
        `the cluster secret is ${Buffer.byteLength(secret)} bytes, but must be at least 16`,
      )
    }
    expect(() => pskLayer({ cluster: CLUSTER, secret: 'ü'.repeat(8) })).not.toThrow()
    expect(() => pskLayer({ cluster: 'a b', secret: SECRET })).toThrow(/1 to 64 printable ASCII characters/)
  })
})

describe('a TLS node', () => {
  it.each([
    ['a shared secret', () => psk],
    ['certificates', () => mutual],
  ])('closes a connection that does not finish its handshake (%s)', async (_name, layer) => {
    const node = await nodes.open({ layer: layer(), limits: { helloTimeoutMs: 100 } })
    const silent = await new RawClient(node.address).connected()
    const half = await new RawClient(node.address).connected()
    // The start of a 512-byte TLS record whose remainder is never sent.
    half.write(Uint8Array.of(22, 3, 1, 2, 0, 1, 0))
    await Promise.all([silent.closed, half.closed])
    await eventually('both handshakes time out', () => node.transport.counts.rejected['tls_timeout'] === 2)
  })

  it('[TRANS-15] frees the connection slot of each rejected client', async () => {
    const node = await nodes.open({ layer: psk, limits: { maxIncomingPerIp: 2, maxUnknownPerIp: 2 } })
    for (let index = 0; index < 10; index++) {
      const hostile = await new RawClient(node.address).connected()
      hostile.write('GET / HTTP/1.1\r\n\r\n')
      await hostile.closed
    }
    await expectRejection(node, psk, 'not_tls')
    expect(node.transport.counts.rejected).toEqual({ not_tls: 10 })
  })

  it('times out a connection attempt that gets no response', async () => {
    const silent = createServer(() => {}).listen(0, '127.0.0.1')
    await once(silent, 'listening')
    const address = `127.0.0.1:${(silent.address() as AddressInfo).port}`
    const node = await nodes.open({ layer: psk, limits: { connectTimeoutMs: 50 } })
    node.send(address, 'x')
    await node.until(() => node.unreachable.includes(address))
    expect(node.reasons).toEqual(['connect_timeout'])
    silent.close()
  })

  it('survives garbage at any point in the handshake', async () => {
    const node = await nodes.open({ layer: psk, limits: { helloTimeoutMs: 300 } })
    const clients = await Promise.all(
      Array.from({ length: 30 }, () => new RawClient(node.address).connected()),
    )
    for (const client of clients) {
      client.write(Uint8Array.of(22, 3, 1, 0, 200))
      client.write(randomBytes(300))
    }
    await Promise.all(clients.map(({ closed }) => closed))
    const healthyPeer = await nodes.open({ layer: psk })
    await healthyPeer.sendUntilReceived(node, 'friend')
    expect(node.texts).toEqual(['friend'])
  })
})
