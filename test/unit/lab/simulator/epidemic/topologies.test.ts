import { describe, expect, it } from '@jest/globals'
import { SeededRandom } from '#src/base/rng.ts'
import { type EpidemicOptions, TOPOLOGIES, type Topology } from '#src/lab/simulator/epidemic/options.ts'
import { resolveSettings } from '#src/lab/simulator/epidemic/settings.ts'
import { type Links, linksFor } from '#src/lab/simulator/epidemic/topologies.ts'

const NODES = 101

function buildLinks(topology: Topology, more: EpidemicOptions = {}): Links {
  return linksFor(
    resolveSettings({ topology, nodes: NODES, ...more }),
    new SeededRandom(7, 'epidemic topology'),
  )
}

function neighbors(links: Links, node: number): number[] {
  return Array.from({ length: links.degree(node) }, (_, index) => links.at(node, index))
}

function reachable(links: Links): number {
  const seen = new Set([0])
  for (const node of seen) for (const other of neighbors(links, node)) seen.add(other)
  return seen.size
}

const degrees = (links: Links, nodes = NODES) =>
  Array.from({ length: nodes }, (_, node) => links.degree(node))

describe('topologies', () => {
  for (const topology of TOPOLOGIES)
    it(`have symmetric, unique links without self-loops, and are connected: ${topology}`, () => {
      const links = buildLinks(topology)
      for (let node = 0; node < NODES; node++) {
        const others = neighbors(links, node)
        expect(new Set(others).size).toBe(others.length)
        expect(others).not.toContain(node)
        expect(others.filter((other) => !neighbors(links, other).includes(node))).toEqual([])
      }
      expect(reachable(links)).toBe(NODES)
    })

  for (const topology of TOPOLOGIES.filter((name) => name !== 'random-regular'))
    it(`support one to four nodes: ${topology}`, () => {
      for (const nodes of [1, 2, 3, 4]) expect(reachable(buildLinks(topology, { nodes }))).toBe(nodes)
    })

  it('have the expected node degrees', () => {
    expect(new Set(degrees(buildLinks('full')))).toEqual(new Set([NODES - 1]))
    expect(new Set(degrees(buildLinks('ring', { degree: 6 })))).toEqual(new Set([6]))
    expect(new Set(degrees(buildLinks('random-regular', { degree: 6 })))).toEqual(new Set([6]))
    expect(new Set(degrees(buildLinks('grid', { nodes: 100 }), 100))).toEqual(new Set([2, 3, 4]))
    expect(degrees(buildLinks('small-world')).reduce((sum, degree) => sum + degree, 0)).toBe(4 * NODES)
    const regions = degrees(buildLinks('two-regions', { bridges: 3 }))
    expect(regions.filter((degree, node) => degree > (node < 51 ? 50 : 49))).toHaveLength(6)
  })

  it('have hubs if scale-free, and short paths if small-world', () => {
    expect(Math.max(...degrees(buildLinks('scale-free', { nodes: 1000 }), 1000))).toBeGreaterThan(40)
    const farthest = (links: Links) => {
      const distance = new Map([[0, 0]])
      for (const [node, hops] of distance) {
        for (const other of neighbors(links, node)) if (!distance.has(other)) distance.set(other, hops + 1)
      }
      return Math.max(...distance.values())
    }
    const ring = farthest(buildLinks('ring', { nodes: 1000 }))
    expect(ring).toBe(250)
    expect(farthest(buildLinks('small-world', { nodes: 1000 }))).toBeLessThan(ring / 5)
  })
})
