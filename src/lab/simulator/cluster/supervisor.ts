import type { RandomStream } from '../../../base/rng.ts'
import { sample } from '../../../mesh/membership/sample.ts'
import { newerGeneration } from '../../../mesh/sdk/engine-runner.ts'
import type { ClusterWorld } from './cluster-world.ts'
import type { SimNode } from './sim-node.ts'

/**
 * Mimics the restart policy of `createNode`. If a process has a stale generation, it restarts with a higher generation.
 * If another process has taken its name, it stops permanently.
 */
export function supervise(world: ClusterWorld, join: (node: SimNode) => void): void {
  // Defer each action, because the engine is still processing the current event.
  const later = (node: SimNode, act: () => void) =>
    world.scheduler.after(0, () => {
      if (node.isAlive) act()
    })
  world.onEvent((node, event) => {
    const known = newerGeneration(event, node.address)
    if (known !== undefined) {
      const generation = Math.max(known, node.generation) + 1
      later(node, () => join(world.start(node.name, node.address, { generation })))
    } else if (
      event.kind === 'displaced' ||
      (event.kind === 'join-rejected' && event.code === 'name_taken')
    ) {
      later(node, () => node.kill())
    }
  })
}

/** The number of seed nodes. Seed nodes always restart, and every other node knows their addresses. */
export const SEED_NODES = 2

/** Joins the mesh through the seed nodes and one random node, any of which may be down. Returns their addresses. */
export function joinBySeeds(world: ClusterWorld, random: RandomStream, node: SimNode): string[] {
  const addresses = world.nodes.map(({ address }) => address).filter((address) => address !== node.address)
  const some = sample(random, addresses.slice(SEED_NODES), 1)
  const seeds = [...addresses.slice(0, SEED_NODES), ...some]
  node.command({ kind: 'join', addresses: seeds })
  return seeds
}
