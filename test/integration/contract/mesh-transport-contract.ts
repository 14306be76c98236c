import { afterEach, describe, expect, it } from '@jest/globals'
import type { Transport } from '#src/mesh/transport/transport.ts'
import { TestNode, encodeFrame } from './mesh-transport/test-node.ts'

export interface TransportWorld {
  /** A transport of its own address, that does not listen yet. */
  readonly make: (bounds?: QueueBounds) => Transport
  /** An address without a listener. */
  readonly unusedAddress: () => Promise<string>
}

export interface QueueBounds {
  readonly maxQueuedFrames: number
  readonly maxQueuedBytes: number
}

const MAX_PAYLOAD_LENGTH = 65_536 - 12

/** What every transport does. `open` gives a world of its own to each test. */
export function describeTransport(name: string, open: () => TransportWorld): void {
  describe(`${name} transport`, () => {
    let nodes: TestNode[] = []
    let world = open()

    const node = async (bounds?: QueueBounds) => {
      const created = new TestNode(world.make(bounds))
      nodes.push(created)
      return created.listen()
    }
    const pair = async () => [await node(), await node()] as const

    afterEach(async () => {
      await Promise.all(nodes.map(({ transport }) => transport.close(1_000)))
      nodes = []
      world = open()
    })

    it('[TRANS-1] delivers whole frames in order, with the advertised address of the sender', async () => {
      const [a, b] = await pair()
      const texts = ['', 'x', 'y'.repeat(40_000), 'z'.repeat(MAX_PAYLOAD_LENGTH), 'end']
      for (const text of texts) a.send(b, text)
      await b.until(() => b.received.length === texts.length)
      expect(b.texts).toEqual(texts)
      expect(new Set(b.received.map(({ from }) => from))).toEqual(new Set([a.address]))
    })

    it("[TRANS-1] delivers replies to the address of a frame's sender", async () => {
      const [a, b] = await pair()
      b.onFrame = (from, text) => b.send(from, `re: ${text}`)
      for (let index = 0; index < 50; index++) a.send(b, `${index}`)
      await a.waitFor('re: 49')
      expect(a.texts).toEqual(Array.from({ length: 50 }, (_, index) => `re: ${index}`))
    })

    it('never delivers a frame synchronously', async () => {
      const [a, b] = await pair()
      a.send(b, 'one')
      await b.waitFor('one')
      a.send(b, 'two', 'probe')
      expect(b.texts).toEqual(['one'])
      await b.waitFor('two')
    })

    it('[TRANS-1] sends probes before queued bulk frames', async () => {
      const [a, b] = await pair()
      a.send(b, 'first')
      await b.waitFor('first')
      for (const text of ['bulk 1', 'bulk 2']) a.send(b, text)
      for (const text of ['probe 1', 'probe 2']) a.send(b, text, 'probe')
      await b.waitFor('bulk 2')
      expect(b.texts).toEqual(['first', 'probe 1', 'probe 2', 'bulk 1', 'bulk 2'])
    })

    it("[TRANS-1] drops and counts the oldest bulk frames when a peer's queue is full", async () => {
      const a = await node({ maxQueuedFrames: 3, maxQueuedBytes: 1_000_000 })
      const b = await node()
      for (const text of ['bulk 1', 'bulk 2']) a.send(b, text)
      for (const text of ['probe 1', 'probe 2']) a.send(b, text, 'probe')
      await b.waitFor('bulk 2')
      expect(b.texts).toEqual(['probe 1', 'probe 2', 'bulk 2'])
      expect(a.transport.counts.dropped).toEqual({ queue_full: 1 })
    })

    it('[TRANS-1] limits the number of queued bytes', async () => {
      const a = await node({ maxQueuedFrames: 100, maxQueuedBytes: 1_000 })
      const b = await node()
      for (let index = 0; index < 10; index++) a.send(b, `${index}`.padEnd(300))
      await b.until(() => b.received.length === 3)
      expect(b.texts.map((text) => text.trim())).toEqual(['7', '8', '9'])
      expect(a.transport.counts.dropped).toEqual({ queue_full: 7 })
    })

    it('reports an unreachable address immediately and keeps serving other peers', async () => {
      const [a, b] = await pair()
      const unused = await world.unusedAddress()
      a.send(unused, 'lost', 'probe')
      a.send(b, 'found')
      expect(a.unreachable).toEqual([])
      await Promise.all([a.until(() => a.unreachable.includes(unused)), b.waitFor('found')])
      expect(a.transport.counts.dropped).toEqual({ unreachable: 1 })
    })

    it('does not deliver frames that a node sends to itself', async () => {
      const [a] = await pair()
      a.send(a, 'me')
      await a.until(() => a.unreachable.length > 0)
      expect(a.unreachable).toEqual([a.address])
      expect(a.reasons).toEqual(['own_address'])
      expect(a.received).toEqual([])
    })

    it('rejects and counts a frame that exceeds the size limit', async () => {
      const [a, b] = await pair()
      a.transport.send(b.address, encodeFrame('x'.repeat(MAX_PAYLOAD_LENGTH + 1)), 'bulk')
      a.send(b, 'fits')
      await b.waitFor('fits')
      expect(b.texts).toEqual(['fits'])
      expect(a.transport.counts.dropped).toEqual({ too_large: 1 })
    })

    it('forgets a dropped peer, and reconnects when there is a new frame to send', async () => {
      const [a, b] = await pair()
      a.send(b, 'before')
      await b.waitFor('before')
      a.transport.drop(b.address, 'test')
      a.send(b, 'after')
      await b.waitFor('after')
      b.send(a, 'back')
      await a.waitFor('back')
    })

    it('delivers frames sent before it closed, and does not call its handler afterward', async () => {
      const [a, b] = await pair()
      a.send(b, 'hello')
      await b.waitFor('hello')
      a.send(b, 'last words')
      const closing = a.transport.close(5_000)
      a.send(b, 'too late')
      b.send(a, 'unheard')
      await Promise.all([closing, a.transport.close(5_000), b.waitFor('last words')])
      expect(b.texts).toEqual(['hello', 'last words'])
      expect(a.received).toEqual([])
      expect(a.transport.counts.dropped['closed']).toBe(1)
      b.send(a, 'nobody there')
      await b.until(() => b.unreachable.includes(a.address))
    })

    it('connects many nodes concurrently', async () => {
      const many = await Promise.all(Array.from({ length: 8 }, () => node()))
      for (const from of many) for (const to of many) if (from !== to) from.send(to, `from ${from.address}`)
      await Promise.all(many.map((one) => one.until(() => one.received.length === many.length - 1)))
      for (const { received } of many) {
        expect(received.every(({ from, text }) => text === `from ${from}`)).toBe(true)
        expect(new Set(received.map(({ from }) => from)).size).toBe(many.length - 1)
      }
    })

    it('counts its traffic', async () => {
      const [a, b] = await pair()
      for (const text of ['1', '2', '3']) a.send(b, text)
      await b.waitFor('3')
      expect(a.transport.counts).toMatchObject({ framesOut: 3, queuedFrames: 0, rejected: {} })
      expect(b.transport.counts.framesIn).toBe(3)
      expect(b.transport.counts.bytesIn).toBeGreaterThanOrEqual(39)
    })
  })
}
