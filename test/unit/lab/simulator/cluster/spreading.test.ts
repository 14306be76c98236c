import { describe, expect, it } from '@jest/globals'
import { presetConfig } from '#src/mesh/engine/config.ts'
import { ClusterWorld, NO_DELAY } from '#src/lab/simulator/cluster/cluster-world.ts'
import { drawClock, type SimNode } from '#src/lab/simulator/cluster/sim-node.ts'

const NODES = 12
const LINKS = { ...NO_DELAY, fastestMs: 5, slowestMs: 20 }
const HELLO = new TextEncoder().encode('Hello, cluster!')

interface Deliveries {
  readonly world: ClusterWorld
  /** The time that the broadcast took to reach each node. */
  readonly deliveredMs: ReadonlyMap<string, number>
}

/** Forms a mesh and sends a broadcast from `origin`. */
function broadcastBy(origin: number, prepare: (world: ClusterWorld) => void = () => {}): Deliveries {
  const world = new ClusterWorld({ seed: 1, nodes: NODES, config: presetConfig('local'), links: LINKS })
  world.form(200, 3_000)
  prepare(world)
  const sentMs = world.nowMs
  const deliveredMs = new Map<string, number>()
  world.onEvent((node, event) => {
    if (event.kind === 'broadcast') deliveredMs.set(node.name, world.nowMs - sentMs)
  })
  world.node(origin).command({ kind: 'broadcast', id: 'b', name: 'b', bytes: HELLO })
  return { world, deliveredMs }
}

function names(nodes: readonly SimNode[]): string[] {
  return nodes.map(({ name }) => name).toSorted()
}

describe('a broadcast in a simulated mesh', () => {
  it.each([0, 1, 5, NODES - 1])(
    '[VAL-20] reaches all other nodes even if its origin, node-%i, dies after the first hop',
    (origin) => {
      const { world, deliveredMs } = broadcastBy(origin)
      expect(world.playUntil(() => deliveredMs.size > 0, 100, 1)).toBe(true)
      expect(deliveredMs.size).toBeLessThan(NODES - 1)
      world.node(origin).kill()
      world.play(3_000)
      expect([...deliveredMs.keys()].toSorted()).toEqual(names(world.live))
    },
  )

  it.each([0, 3, 7])(
    '[VAL-20] reaches all other nodes even if node-%i dies while the broadcast is being sent',
    (victim) => {
      const { world, deliveredMs } = broadcastBy(9)
      world.node(victim).kill()
      world.play(3_000)
      expect([...deliveredMs.keys()].toSorted()).toEqual(
        names(world.live.filter(({ name }) => name !== 'node-9')),
      )
    },
  )

  it('is not slowed down by a peer with 2 s of latency', () => {
    const [plain, slow] = [false, true].map((isSlow) => {
      const { world, deliveredMs } = broadcastBy(0, ({ links }) => links.slow('node-4:1', isSlow ? 2_000 : 0))
      world.play(5_000)
      const others = [...deliveredMs].filter(([name]) => name !== 'node-4').map(([, ms]) => ms)
      expect(deliveredMs.size).toBe(NODES - 1)
      expect(others).toHaveLength(NODES - 2)
      return { others: Math.max(...others), one: deliveredMs.get('node-4') ?? Number.NaN }
    })
    expect(plain?.one).toBeLessThan(300)
    expect(slow?.one).toBeGreaterThanOrEqual(2_000)
    // Nodes that depended on the slow peer receive the broadcast in their next exchange.
    expect(slow?.others).toBeLessThan(500)
  })

  it("runs each engine on its own machine's clock", () => {
    const driftShare = 0.2
    const world = new ClusterWorld({ seed: 3, nodes: 4, config: presetConfig('local'), driftShare })
    world.form(200, 3_000)
    const before = world.nodes.map((node) => ({ localMs: node.localMs(), nowMs: world.nowMs }))
    world.play(60_000)
    for (const [index, node] of world.nodes.entries()) {
      const { rate } = drawClock(3, node.address, driftShare)
      const passedMs = node.localMs() - (before[index]?.localMs ?? 0)
      expect(passedMs).toBeCloseTo(60_000 * rate, 3)
      expect(Math.abs(rate - 1)).toBeLessThanOrEqual(driftShare)
    }
    expect(new Set(world.nodes.map((node) => drawClock(3, node.address, driftShare).rate)).size).toBe(4)
    expect(world.nodes.every(({ engine }) => engine.liveCount() === 4)).toBe(true)
  })

  it("keeps a machine's clock across restarts, and uses exact clocks when drift is off", () => {
    expect(drawClock(1, 'a:1', 0.1)).toEqual(drawClock(1, 'a:1', 0.1))
    expect(drawClock(1, 'a:1', 0.1)).not.toEqual(drawClock(2, 'a:1', 0.1))
    expect(drawClock(1, 'a:1', 0)).toEqual({ offsetMs: 0, rate: 1 })
  })
})
