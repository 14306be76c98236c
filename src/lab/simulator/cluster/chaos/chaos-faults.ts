import { between, integerBelow, type RandomStream } from '../../../../base/rng.ts'
import { sample } from '../../../../mesh/membership/sample.ts'
import type { ClusterWorld } from '../cluster-world.ts'
import { joinBySeeds, SEED_NODES } from '../supervisor.ts'
import type { SimNode } from '../sim-node.ts'
import type { ChaosPlan, ExtraFault } from './chaos-plan.ts'

const MAX_STALL_MS = 4_000
const MAX_DOWN_MS = 4_000
const MAX_BLOCK_MS = 6_000
const MAX_SLOW_MS = 6_000
const MAX_SLOW_BY_MS = 400
const LEAVING_MS = 500
/** The probability that a stopped process never restarts. */
const PERMANENT_STOP_SHARE = 0.2

export interface ChaosDeps {
  readonly world: ClusterWorld
  readonly random: RandomStream
  readonly plan: Pick<ChaosPlan, 'pace' | 'extras'>
  /**
   * Called when a fault gives a node a duplicate name or a stale generation. The mesh may then reject or displace that
   * node.
   */
  readonly onContested: (name: string) => void
}

/** The faults that every plan includes. The report uses these names. */
export const CHAOS_FAULTS = [
  'crash',
  'restart',
  'leave',
  'stall',
  'split',
  'one-way split',
  'blocked link',
] as const

/** Injects random faults. Each fault ends after a random delay, or when `heal` is called. */
export class ChaosFaults {
  readonly #world: ClusterWorld
  readonly #random: RandomStream
  readonly #deps: ChaosDeps
  readonly #pace: number
  readonly #undo = new Set<() => void>()
  #duplicateNames = 0
  /** Listing a fault twice doubles its probability. */
  readonly #kinds: Array<() => void> = [
    () => this.#crash(),
    () => this.#crash(),
    () => this.#restart(),
    () => this.#leave(),
    () => this.#stall(),
    () => this.#stall(),
    () => this.#split(),
    () => this.#blockLink(),
  ]

  constructor(deps: ChaosDeps) {
    this.#deps = deps
    this.#world = deps.world
    this.#random = deps.random
    this.#pace = deps.plan.pace
    const extras: Readonly<Record<ExtraFault, () => void>> = {
      'slow node': () => this.#slow(),
      'restart with stale generation': () => this.#restartWithoutGeneration(),
      'duplicate name': () => this.#startDuplicateName(),
      'clean restart of seeds': () => this.#restartSeeds(),
    }
    for (const kind of deps.plan.extras) this.#kinds.push(extras[kind])
  }

  injectRandomFault(): void {
    this.#kinds[integerBelow(this.#random, this.#kinds.length)]?.()
  }

  heal(): void {
    for (const undo of this.#undo) undo()
    this.#undo.clear()
  }

  join(node: SimNode): void {
    const addresses = joinBySeeds(this.#world, this.#random, node)
    // The other plans cover a mesh whose nodes forget their seeds, as the backend's nodes do.
    if (this.#deps.plan.extras.includes('clean restart of seeds'))
      node.command({ kind: 'set-routes', addresses })
  }

  #crash(): void {
    const node = this.#pick()
    if (!node?.isAlive) return
    this.#world.injectedFaults.add('crash')
    node.kill()
    this.#rejoin(node)
  }

  /** Restarts a node immediately, before any failure detector notices. */
  #restart(): void {
    const node = this.#pick()
    if (!node?.isAlive) return
    this.#world.injectedFaults.add('restart')
    this.#startAgain(node)
  }

  #leave(): void {
    const node = this.#pick()
    if (!node?.isAlive || node.isStalled) return
    this.#world.injectedFaults.add('leave')
    this.#stopCleanly(node, () => this.#rejoin(node))
  }

  /**
   * Stops the first seed node or all of them cleanly. Each one restarts with routes only to the seed nodes before it,
   * so the other members must find it.
   */
  #restartSeeds(): void {
    const seeds = this.#world.nodes.slice(0, 1 + integerBelow(this.#random, SEED_NODES))
    if (seeds.some((node) => !node.isAlive || node.isStalled)) return
    this.#world.injectedFaults.add('clean restart of seeds')
    for (const [index, node] of seeds.entries()) {
      const addresses = seeds.slice(0, index).map(({ address }) => address)
      const start = () => {
        const restarted = this.#world.start(node.name, node.address)
        if (addresses.length === 0) return
        restarted.command({ kind: 'join', addresses })
        restarted.command({ kind: 'set-routes', addresses })
      }
      this.#stopCleanly(node, () => this.#afterDowntime(node, start))
    }
  }

  #stopCleanly(node: SimNode, onStopped: () => void): void {
    node.command({ kind: 'leave' })
    this.#world.scheduler.after(LEAVING_MS * this.#pace, () => {
      if (!node.isAlive) return
      node.kill()
      onStopped()
    })
  }

  #stall(): void {
    const node = this.#pick()
    if (!node?.isAlive || node.isStalled) return
    this.#world.injectedFaults.add('stall')
    node.stall()
    this.#undoAfter(this.#random.next() * MAX_STALL_MS, () => node.resume())
  }

  #slow(): void {
    const node = this.#pick()
    if (!node) return
    this.#world.injectedFaults.add('slow node')
    const { links } = this.#world
    links.slow(node.address, this.#random.next() * MAX_SLOW_BY_MS * this.#pace)
    this.#undoAfter(this.#random.next() * MAX_SLOW_MS, () => links.slow(node.address, 0))
  }

  /**
   * Restarts a node with a stale generation. This simulates a node that has lost its data directory and has a slow
   * clock.
   */
  #restartWithoutGeneration(): void {
    const node = this.#pick()
    const generation = node && this.#world.findStaleGeneration(node)
    if (!node?.isAlive || generation === undefined) return
    this.#world.injectedFaults.add('restart with stale generation')
    this.#deps.onContested(node.name)
    this.join(this.#world.start(node.name, node.address, { generation }))
  }

  /** Starts a second process with the same name at a different address. */
  #startDuplicateName(): void {
    const node = this.#pick()
    if (!node || this.#world.nodes.indexOf(node) < SEED_NODES) return
    this.#world.injectedFaults.add('duplicate name')
    this.#deps.onContested(node.name)
    this.join(this.#world.start(node.name, `rival-${this.#duplicateNames++}:1`))
  }

  /** Partitions the nodes into two groups, in one or both directions. */
  #split(): void {
    const { nodes } = this.#world
    const group = sample(this.#random, nodes, 1 + integerBelow(this.#random, nodes.length - 1))
    const oneWay = this.#random.next() < 1 / 3
    this.#world.injectedFaults.add(oneWay ? 'one-way split' : 'split')
    const pairs = group.flatMap((a) =>
      nodes.filter((b) => !group.includes(b)).map((b) => [a.address, b.address] as const),
    )
    this.#block(oneWay ? pairs : [...pairs, ...pairs.map(([a, b]) => [b, a] as const)])
  }

  /** Blocks the link from one node to another, in one direction. */
  #blockLink(): void {
    const [from, to] = sample(this.#random, this.#world.nodes, 2)
    if (!from || !to) return
    this.#world.injectedFaults.add('blocked link')
    this.#block([[from.address, to.address]])
  }

  #block(pairs: ReadonlyArray<readonly [string, string]>): void {
    const { links } = this.#world
    for (const [from, to] of pairs) links.block(from, to)
    this.#undoAfter(between(this.#random, 0, MAX_BLOCK_MS), () => {
      for (const [from, to] of pairs) links.unblock(from, to)
    })
  }

  #rejoin(node: SimNode): void {
    const isSeed = this.#world.nodes.indexOf(node) < SEED_NODES
    if (!isSeed && this.#random.next() < PERMANENT_STOP_SHARE) return
    this.#afterDowntime(node, () => this.#startAgain(node))
  }

  #afterDowntime(node: SimNode, start: () => void): void {
    this.#undoAfter(this.#random.next() * MAX_DOWN_MS, () => {
      // Another fault may have restarted this node already.
      if (this.#world.nodes.includes(node)) start()
    })
  }

  #startAgain(node: SimNode): void {
    this.join(this.#world.start(node.name, node.address))
  }

  #undoAfter(ms: number, undo: () => void): void {
    const once = () => {
      if (this.#undo.delete(once)) undo()
    }
    this.#undo.add(once)
    this.#world.scheduler.after(ms * this.#pace, once)
  }

  #pick(): SimNode | undefined {
    return this.#world.nodes[integerBelow(this.#random, this.#world.nodes.length)]
  }
}
