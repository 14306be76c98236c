import type { RandomStream } from '../../../base/rng.ts'
import type { MeshEvent } from '../../../mesh/engine/port.ts'
import { sample } from '../../../mesh/membership/sample.ts'
import { newerGeneration } from '../../../mesh/sdk/engine-runner.ts'
import type { ClusterWorld } from './cluster-world.ts'
import type { SimNode } from './sim-node.ts'

/**
 * Mimics the restart policy of `createNode`. If a process has a stale generation, it restarts with a higher generation.
 * If another process has taken its name, it stops permanently.
 */
export class Supervisor {
  readonly #world: ClusterWorld
  readonly #join: (node: SimNode) => void

  constructor(world: ClusterWorld, join: (node: SimNode) => void) {
    this.#world = world
    this.#join = join
  }

  see(node: SimNode, event: MeshEvent): void {
    const known = newerGeneration(event, node.address)
    // Defer the restart, because the engine is still processing the current event.
    if (known !== undefined) this.#later(node, () => this.#restartAbove(node, known))
    else if (event.kind === 'displaced' || (event.kind === 'join-rejected' && event.code === 'name_taken'))
      this.#later(node, () => node.kill())
  }

  #restartAbove(node: SimNode, known: number): void {
    const generation = Math.max(known, node.generation) + 1
    this.#join(this.#world.start(node.name, node.address, { generation }))
  }

  #later(node: SimNode, act: () => void): void {
    this.#world.scheduler.after(0, () => {
      if (node.isAlive) act()
    })
  }
}

/** Tracks each node's generations, so that a fault can restart the node with a stale but unused generation. */
export class UsedGenerations {
  readonly #byName = new Map<string, Set<number>>()

  add({ name, generation }: SimNode): void {
    const used = this.#byName.get(name) ?? new Set()
    this.#byName.set(name, used.add(generation))
  }

  /** Returns the highest unused generation below the process's current one, or undefined if there is none. */
  unusedBelow({ name, generation }: SimNode): number | undefined {
    const used = this.#byName.get(name)
    for (let number = generation - 1; number > 0; number--) if (!used?.has(number)) return number
    return undefined
  }
}

/** The number of seed nodes. Seed nodes always restart, and every other node knows their addresses. */
export const SEED_NODES = 2

/** Joins the mesh through the seed nodes and one random node. Any of those nodes may be down. */
export function joinBySeeds(world: ClusterWorld, random: RandomStream, node: SimNode): void {
  const addresses = world.nodes.map(({ address }) => address).filter((address) => address !== node.address)
  const some = sample(random, addresses.slice(SEED_NODES), 1)
  node.command({ kind: 'join', addresses: [...addresses.slice(0, SEED_NODES), ...some] })
}
