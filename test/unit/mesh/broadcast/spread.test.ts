import { describe, expect, it } from '@jest/globals'
import { integerBelow, seededStream } from '#src/base/rng.ts'
import {
  arcMembers,
  compareRingNodes,
  split,
  wholeRing,
  type Child,
  type RingNode,
} from '#src/mesh/broadcast/spread.ts'
import { hash32 } from '#src/mesh/wire/hash32.ts'

function createRing(size: number, position: (name: string) => number = hash32): RingNode[] {
  const names = Array.from({ length: size }, (_, index) => `node-${index}`)
  return names.map((name) => ({ name, position: position(name) })).sort(compareRingNodes)
}

interface SpreadResult {
  readonly received: Map<string, number>
  readonly hops: number
  readonly frames: number
  readonly returnedToSender: number
}

/** Simulates one broadcast from `origin` through nodes that all agree on the ring. */
function simulate(
  ring: RingNode[],
  origin: RingNode,
  fanout: number,
  avoided = new Set<string>(),
): SpreadResult {
  const places = new Map(ring.map((place) => [place.name, place]))
  const received = new Map<string, number>()
  const avoid = (name: string) => avoided.has(name)
  let hops = 0
  let frames = 0
  let returnedToSender = 0
  let senders: Array<{ from: string; to: RingNode; children: Child[] }> = [
    { from: '', to: origin, children: split(wholeRing(ring, origin), fanout, avoid) },
  ]
  while (senders.some(({ children }) => children.length > 0)) {
    hops += 1
    senders = senders.flatMap(({ from, to, children }) =>
      children.flatMap(({ name, arcEnd, spread }) => {
        frames += 1
        if (name === from) returnedToSender += 1
        received.set(name, (received.get(name) ?? 0) + 1)
        const place = places.get(name)
        if (!spread || !place) return []
        const members = arcMembers(ring, place, arcEnd, to.name)
        return [{ from: to.name, to: place, children: split(members, fanout, avoid) }]
      }),
    )
  }
  return { received, hops, frames, returnedToSender }
}

function expectOnceEach(
  ring: RingNode[],
  origin: RingNode,
  { received, frames, returnedToSender }: SpreadResult,
): void {
  expect(received.has(origin.name)).toBe(false)
  expect([...received.values()].every((count) => count === 1)).toBe(true)
  expect(received.size).toBe(ring.length - 1)
  expect(frames).toBe(ring.length - 1)
  expect(returnedToSender).toBe(0)
}

describe('a broadcast over the ring', () => {
  for (const size of [1, 2, 3, 16, 64, 512])
    for (const fanout of [2, 3, 4, 8])
      it(`reaches each of ${size} nodes once with fanout ${fanout}, within the expected number of hops`, () => {
        const ring = createRing(size)
        for (const origin of ring.slice(0, 16)) {
          const taken = simulate(ring, origin, fanout)
          expectOnceEach(ring, origin, taken)
          const rounds = size === 1 ? 0 : Math.ceil(Math.log(size) / Math.log(fanout))
          expect(taken.hops).toBeLessThanOrEqual(rounds + 1)
        }
      })

  it('reaches every node when ring positions collide', () => {
    const random = seededStream(1, 'collisions')
    for (let round = 0; round < 200; round++) {
      const size = 1 + integerBelow(random, 20)
      const positions = 1 + integerBelow(random, 6)
      const ring = createRing(size, () => integerBelow(random, positions) * 0x2000_0000)
      for (const origin of ring)
        expectOnceEach(ring, origin, simulate(ring, origin, 1 + integerBelow(random, 4)))
    }
  })

  it('reaches suspected members but does not rely on them for forwarding', () => {
    const ring = createRing(64)
    const avoided = new Set(ring.filter((_, index) => index % 5 === 0).map(({ name }) => name))
    for (const origin of ring) {
      expectOnceEach(ring, origin, simulate(ring, origin, 3, avoided))
      const children = split(wholeRing(ring, origin), 3, (name) => avoided.has(name))
      expect(children.filter(({ name, spread }) => spread && avoided.has(name))).toEqual([])
    }
  })

  it('never returns to its sender', () => {
    const ring = createRing(16)
    const [self, from] = ring
    if (!self || !from) throw new Error('the ring is empty')
    const everyone = arcMembers(ring, self, (self.position - 1) >>> 0, from.name)
    expect(everyone.map(({ name }) => name)).not.toContain(from.name)
    expect(everyone).toHaveLength(14)
  })
})

describe('positions on the ring', () => {
  it('spread similar names over the whole ring', () => {
    const quarters = [0, 0, 0, 0]
    for (let index = 0; index < 1_000; index++) {
      const quarter = Math.floor(hash32(`node-${index}`) / 0x4000_0000)
      quarters[quarter] = (quarters[quarter] ?? 0) + 1
    }
    for (const count of quarters) expect(Math.abs(count - 250)).toBeLessThan(60)
  })
})
