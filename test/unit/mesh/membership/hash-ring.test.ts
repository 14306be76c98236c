import { describe, expect, it } from '@jest/globals'
import { HashRing, MAX_VIRTUAL_NODES } from '#src/mesh/membership/hash-ring.ts'

const KEYS = Array.from({ length: 10_000 }, (_, index) => `player-${index}`)
const names = (count: number) => Array.from({ length: count }, (_, index) => `node-${index}`)

function owners(ring: HashRing): Map<string, string | undefined> {
  return new Map(KEYS.map((key) => [key, ring.nodeOf(key)]))
}

function moved(before: ReadonlyMap<string, string | undefined>, after: HashRing): string[] {
  return KEYS.filter((key) => before.get(key) !== after.nodeOf(key))
}

describe('the hash ring', () => {
  it.each([2, 5, 10, 50])(
    'moves about 1/n of the keys when one of %d nodes joins, and only to that node',
    (count) => {
      const ring = new HashRing(names(count - 1))
      const before = owners(ring)
      ring.add('joins')
      const changed = moved(before, ring)
      const share = changed.length / (KEYS.length / count)
      expect(share).toBeGreaterThan(0.75)
      expect(share).toBeLessThan(1.25)
      expect(new Set(changed.map((key) => ring.nodeOf(key)))).toEqual(new Set(['joins']))
    },
  )

  it("moves only a removed node's keys, and spreads them over several nodes", () => {
    const ring = new HashRing(names(10))
    const before = owners(ring)
    ring.remove('node-3')
    const changed = moved(before, ring)
    expect(new Set(changed.map((key) => before.get(key)))).toEqual(new Set(['node-3']))
    expect(new Set(changed.map((key) => ring.nodeOf(key))).size).toBe(9)
  })

  it('gives every node about the same share', () => {
    const counts = new Map<string, number>()
    for (const owner of owners(new HashRing(names(10))).values()) {
      counts.set(owner ?? '', (counts.get(owner ?? '') ?? 0) + 1)
    }
    const mean = KEYS.length / 10
    const relative = [...counts.values()].map((count) => count / mean)
    // With 256 points per node, the expected standard deviation is 1/16.
    const variance = relative.reduce((sum, share) => sum + (share - 1) ** 2, 0) / relative.length
    expect(counts.size).toBe(10)
    expect(Math.sqrt(variance)).toBeLessThan(1.5 / 16)
    expect(Math.max(...relative)).toBeLessThan(1.25)
  })

  it('returns one distinct node per replica, starting with the owner', () => {
    const ring = new HashRing(names(5))
    const keys = KEYS.slice(0, 1000)
    const wrong = keys.filter((key) => {
      const nodes = ring.nodesOf(key, 3)
      return new Set(nodes).size !== 3 || nodes[0] !== ring.nodeOf(key)
    })
    expect(wrong).toEqual([])
    expect(ring.nodesOf('key', 9).sort()).toEqual(names(5))
    expect(ring.nodesOf('key', 0)).toEqual([])
  })

  it("moves a removed node's replicas only to the next nodes on the ring", () => {
    const ring = new HashRing(names(6))
    const before = new Map(KEYS.slice(0, 1000).map((key) => [key, ring.nodesOf(key, 3)]))
    ring.remove('node-2')
    for (const [key, nodes] of before) {
      const kept = nodes.filter((node) => node !== 'node-2')
      expect(ring.nodesOf(key, 3).slice(0, kept.length)).toEqual(kept)
    }
  })

  it('does not depend on the order of joins', () => {
    const [one, two] = [new HashRing(names(7)), new HashRing()]
    for (const name of ['gone', ...names(7).toReversed()]) expect(two.add(name)).toBe(true)
    expect(two.remove('gone')).toBe(true)
    expect(two.nodes).toEqual(one.nodes)
    expect(owners(two)).toEqual(owners(one))
    // Pins the hash function, because changing it would move keys during a rolling upgrade.
    expect(KEYS.slice(0, 6).map((key) => one.nodeOf(key))).toMatchInlineSnapshot(`
[
  "node-2",
  "node-5",
  "node-2",
  "node-1",
  "node-0",
  "node-5",
]
`)
  })

  it('ignores duplicate nodes, and returns no node when it is empty', () => {
    const ring = new HashRing(['a', 'a'])
    expect(ring.add('a')).toBe(false)
    expect(ring.nodesOf('key', 2)).toEqual(['a'])
    expect([ring.remove('a'), ring.remove('a')]).toEqual([true, false])
    expect(ring.nodeOf('key')).toBeUndefined()
    expect(ring.nodesOf('key', 2)).toEqual([])
  })

  it.each([0, 1.5, MAX_VIRTUAL_NODES + 1])('rejects %d points per node', (points) => {
    expect(() => new HashRing([], points)).toThrow(RangeError)
  })
})
