import { createServer } from 'node:net'
import { afterEach, describe, expect, it } from '@jest/globals'
import { seededStream } from '#src/base/rng.ts'
import { encodeHello } from '#src/mesh/transport/hello.ts'
import { eventually } from '#support/eventually.ts'
import { RawClient, UNKNOWN_PEER } from './raw-client.ts'
import { TcpNodes } from './tcp-nodes.ts'
import { type TestNode, encodeFrame } from './test-node.ts'
import { itNeeding } from '#support/needs.ts'

const nodes = new TcpNodes()
const clients: RawClient[] = []

afterEach(async () => {
  for (const { socket } of clients.splice(0)) socket.destroy()
  await nodes.close()
})

async function client(node: TestNode, localAddress?: string): Promise<RawClient> {
  const created = new RawClient(node.address, localAddress)
  clients.push(created)
  return created.connected()
}

/** Asserts that the node still exchanges frames with a well-behaved peer. */
async function expectServed(node: TestNode, payload = 'friend'): Promise<void> {
  const healthyPeer = await nodes.open()
  await healthyPeer.sendUntilReceived(node, payload)
  node.send(healthyPeer, 'welcome')
  await healthyPeer.waitFor('welcome')
}

const UNKNOWN_PEER_ADDRESSES = ['127.0.0.2', '127.0.0.3']

describe('a TCP node with hostile peers', () => {
  it('closes a connection that sends no hello or an incomplete hello', async () => {
    const node = await nodes.open({ limits: { helloTimeoutMs: 150 } })
    const silent = await client(node)
    const slow = await client(node)
    const hello = encodeHello(UNKNOWN_PEER)
    let at = 0
    const dripTimer = setInterval(() => slow.write(hello.subarray(at, ++at)), 10)
    await Promise.all([silent.closed, slow.closed])
    clearInterval(dripTimer)
    expect(at).toBeLessThan(hello.length)
    await eventually('both hellos time out', () => node.transport.counts.rejected['hello_timeout'] === 2)
    await expectServed(node)
  })

  it('closes a connection that sends garbage before or after the hello, and reports why', async () => {
    const node = await nodes.open()
    const cases: ReadonlyArray<readonly [reason: string, hello: boolean, bytes: Uint8Array | string]> = [
      ['bad_hello', false, 'GET / HTTP/1.1\r\n\r\n'],
      ['bad_hello', false, Uint8Array.of(0)],
      ['bad_hello_address', false, encodeHello({ ...UNKNOWN_PEER, address: 'nowhere' })],
      ['bad_magic', true, 'GX'],
      ['bad_magic', true, 'garbage'],
      // A header that declares a 16 MB frame.
      ['too_long', true, Uint8Array.of(71, 77, 1, 1, 0, 255, 255, 255, 0, 0, 0, 0)],
    ]
    for (const [index, [reason, hello, bytes]] of cases.entries()) {
      const hostile = await client(node)
      if (hello) hostile.greet({ instance: `i${index}` })
      hostile.write(bytes)
      await hostile.closed
      await node.until(() => node.faults.length === index + 1)
      expect(node.faults[index]).toBe(reason)
    }
    await expectServed(node)
    expect(node.texts).toEqual(['friend'])
  })

  it('survives random bytes of any length', async () => {
    const node = await nodes.open({ limits: { helloTimeoutMs: 200 } })
    const random = seededStream(3, 'garbage')
    for (let round = 0; round < 5; round++) {
      const batch = await Promise.all(Array.from({ length: 20 }, () => client(node)))
      for (const [index, hostile] of batch.entries()) {
        if (index % 2 === 0)
          hostile.greet({ instance: `i${round}-${index}`, address: `127.0.0.1:${index + 1}` })
        hostile.write(Buffer.from(Array.from({ length: 200 * random.next() }, () => 256 * random.next())))
        hostile.socket.end()
      }
      await Promise.all(batch.map(({ closed }) => closed))
    }
    await eventually('the links close', () => node.transport.counts.links === 0)
    await expectServed(node)
  })

  itNeeding('loopback addresses besides 127.0.0.1')(
    '[TRANS-15] still accepts other clients when one address opens hundreds of connections',
    async () => {
      const node = await nodes.open({
        limits: { maxIncoming: 300, maxIncomingPerIp: 100, maxUnknownPerIp: 40, helloTimeoutMs: 60_000 },
      })
      for (const ip of UNKNOWN_PEER_ADDRESSES) {
        for (let batch = 0; batch < 2; batch++) {
          await Promise.all(Array.from({ length: 100 }, () => client(node, ip)))
        }
      }
      await eventually(
        'the excess links are rejected',
        () => node.transport.counts.rejected['too_many_unknown_links_of_ip'] === 320,
      )
      expect(node.transport.counts.links).toBe(80)
      await expectServed(node)
      expect(node.transport.counts.links).toBe(81)
    },
  )

  itNeeding('loopback addresses besides 127.0.0.1')(
    '[TRANS-15] still accepts other peers when one address completes many handshakes',
    async () => {
      const node = await nodes.open({ limits: { maxIncomingPerIp: 30, maxUnknownPerIp: 10 } })
      const [ip] = UNKNOWN_PEER_ADDRESSES
      for (let index = 0; index < 60; index++) {
        const hostile = await client(node, ip)
        hostile.greet({ address: `10.0.0.1:${index + 1}`, instance: `i${index}` })
        const open = Math.min(index + 1, 30)
        await eventually('the link opens', () => node.transport.counts.links === open)
      }
      await eventually(
        'the excess links are rejected',
        () => node.transport.counts.rejected['too_many_links_of_ip'] === 30,
      )
      await expectServed(node)
    },
  )

  it('[TRANS-15] rate-limits a flooding peer and keeps serving the others', async () => {
    const limits = { framesInPerSecond: 1_000, framesInBurst: 100, bytesInPerSecond: 1e9, bytesInBurst: 1e9 }
    const node = await nodes.open({ limits })
    const hostile = await client(node)
    hostile.greet()
    const started = performance.now()
    // The node processes a whole chunk before it pauses, so it can exceed the limit by up to one chunk.
    const flood = Buffer.concat(Array.from({ length: 1_000 }, () => encodeFrame('x'.repeat(60))))
    const sendTimer = setInterval(() => {
      while (hostile.write(flood)) if (hostile.socket.destroyed) break
    }, 1)
    await eventually('the frames arrive', () => node.transport.counts.framesIn > 1_200)
    await expectServed(node)
    clearInterval(sendTimer)
    const seconds = (performance.now() - started) / 1000
    const perChunk = 65_536 / 72
    expect(node.transport.counts.framesIn).toBeLessThan(100 + 1_000 * seconds + 2 * perChunk)
  })

  it('[TRANS-15] limits the byte rate of a flooding peer', async () => {
    const node = await nodes.open({ limits: { bytesInPerSecond: 200_000, bytesInBurst: 100_000 } })
    const hostile = await client(node)
    hostile.greet()
    const started = performance.now()
    const flood = encodeFrame('x'.repeat(60_000))
    const sendTimer = setInterval(() => {
      while (hostile.write(flood)) if (hostile.socket.destroyed) break
    }, 1)
    await eventually('the bytes arrive', () => node.transport.counts.bytesIn > 250_000)
    await expectServed(node)
    clearInterval(sendTimer)
    const seconds = (performance.now() - started) / 1000
    expect(node.transport.counts.bytesIn).toBeLessThan(100_000 + 200_000 * seconds + 3 * 65_536)
  })

  it('[TRANS-15] disconnects a peer that stops reading, and keeps its queue bounded', async () => {
    const node = await nodes.open({ limits: { writeStallMs: 200, maxQueuedBytes: 1_000_000 } })
    const hostile = await client(node)
    hostile.socket.pause()
    hostile.greet({ address: '10.0.0.7:7000' })
    const healthyPeer = await nodes.open()
    hostile.write(encodeFrame('I am here'))
    await node.waitFor('I am here')
    const bulk = 'x'.repeat(60_000)
    // Send more data than the kernel's socket buffers can hold.
    const sendTimer = setInterval(() => {
      for (let index = 0; index < 10; index++) node.send('10.0.0.7:7000', bulk)
    }, 1)
    node.send(healthyPeer, 'not delayed')
    await healthyPeer.waitFor('not delayed')
    await node.until(() => node.unreachable.includes('10.0.0.7:7000'))
    clearInterval(sendTimer)
    expect(node.reasons[0]).toBe('write_stalled')
    expect(node.transport.counts.queuedFrames).toBeLessThanOrEqual(Math.floor(1_000_000 / 60_000))
    expect(node.transport.counts.dropped['queue_full']).toBeGreaterThan(0)
  })

  it('[TRANS-1] sends a probe ahead of bulk frames queued for a slow reader', async () => {
    const node = await nodes.open()
    const slow = await client(node)
    slow.socket.pause()
    slow.greet({ address: '10.0.0.8:7000' })
    slow.write(encodeFrame('I am here'))
    await node.waitFor('I am here')
    const bulk = 'x'.repeat(60_000)
    // Fill the kernel's socket buffers so that further frames wait in the send queue.
    while (node.transport.counts.queuedFrames < 20) {
      node.send('10.0.0.8:7000', bulk)
      await new Promise((resolve) => setImmediate(resolve))
    }
    const sent = node.transport.counts.framesOut
    node.send('10.0.0.8:7000', 'PROBE', 'probe')
    const chunks: Buffer[] = []
    slow.socket.on('data', (chunk) => chunks.push(Buffer.from(chunk)))
    slow.socket.resume()
    await eventually('the probe arrives', () => Buffer.concat(chunks).includes('PROBE'))
    const before = Buffer.concat(chunks).indexOf('PROBE')
    // Only the frames already written to the socket, plus at most one more, can precede the probe.
    expect(before).toBeLessThan((sent + 1) * 60_012 + 300)
  })

  it('[TRANS-15] disconnects a peer that never responds to the hello', async () => {
    const healthyPeer = await nodes.open()
    const node = await nodes.open({ limits: { helloTimeoutMs: 100 } })
    const silent = createServer(() => {}).listen(0, '127.0.0.1')
    await new Promise((resolve) => silent.once('listening', resolve))
    const bound = silent.address()
    const address = `127.0.0.1:${typeof bound === 'object' ? bound?.port : 0}`
    node.send(address, 'x')
    await node.sendUntilReceived(healthyPeer, 'others are not delayed')
    await node.until(() => node.unreachable.includes(address))
    expect(node.reasons[node.unreachable.indexOf(address)]).toBe('hello_timeout')
    silent.close()
  })
})
