import { describe, expect, it } from '@jest/globals'
import { SeededRandom } from '#src/base/rng.ts'
import { NO_NODE, PeerPicker } from '#src/lab/simulator/epidemic/sender.ts'
import { FullLinks, ListedLinks, ringEnds } from '#src/lab/simulator/epidemic/topologies.ts'

function picks(picker: PeerPicker, node: number, except: number, count: number): number[] {
  const picked = picker.pick(node, except, count)
  return [...picker.picked.subarray(0, picked)]
}

describe('peer selection', () => {
  it('returns the requested number of distinct peers, excluding the node and the sender', () => {
    for (const nodes of [2, 3, 4, 5, 10, 100]) {
      const picker = new PeerPicker(new FullLinks(nodes), new SeededRandom(nodes, 'peers'), 3)
      for (const count of [1, 2, 3, nodes]) {
        for (let draw = 0; draw < 50; draw++) {
          const node = draw % nodes
          const except = (node + 1) % nodes
          const peers = picks(picker, node, except, count)
          expect(peers).toHaveLength(Math.min(count, nodes - 2))
          expect(new Set(peers).size).toBe(peers.length)
          expect(peers).not.toContain(node)
          expect(peers).not.toContain(except)
        }
      }
    }
  })

  it('finds a peer with a fanout of 1 for every sender', () => {
    const picker = new PeerPicker(new FullLinks(3), new SeededRandom(1, 'peers'), 1)
    for (let draw = 0; draw < 100; draw++) expect(picks(picker, 0, 1, 1)).toEqual([2])
    expect(picks(new PeerPicker(new FullLinks(2), new SeededRandom(1, 'peers'), 1), 0, 1, 1)).toEqual([])
  })

  for (const count of [1, 3, 8])
    it(`picks ${count} of 11 peers uniformly`, () => {
      const picker = new PeerPicker(new FullLinks(13), new SeededRandom(5, 'peers'), count)
      const counts = Array.from({ length: 13 }, () => 0)
      const draws = 22_000
      for (let draw = 0; draw < draws; draw++) {
        for (const peer of picks(picker, 4, 9, count)) counts[peer] = (counts[peer] ?? 0) + 1
      }
      const expected = (draws * count) / 11
      const others = counts.filter((_, node) => node !== 4 && node !== 9)
      // A chi-square statistic with 10 degrees of freedom exceeds 29.6 with probability 0.001.
      expect(others.reduce((sum, seen) => sum + (seen - expected) ** 2 / expected, 0)).toBeLessThan(29.6)
    })

  it('does not modify the list of neighbors', () => {
    const links = new ListedLinks(10, ringEnds(10, 4))
    const neighbors = () =>
      Array.from({ length: 10 }, (_, node) => [0, 1, 2, 3].map((index) => links.at(node, index)))
    const before = neighbors()
    const picker = new PeerPicker(links, new SeededRandom(6, 'peers'), 4)
    for (let draw = 0; draw < 100; draw++) {
      for (const count of [1, 3, 4, 9]) picks(picker, draw % 10, NO_NODE, count)
      picker.picked.fill(-5)
    }
    expect(neighbors()).toEqual(before)
  })
})
