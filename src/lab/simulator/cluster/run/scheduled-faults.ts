import { between, integerBelow, type RandomStream } from '../../../../base/rng.ts'
import {
  type Churn,
  nodeName,
  type NodeSet,
  iterateNodes,
  type Restart,
  type Span,
} from '../../world/schedule.ts'
import type { FaultSchedule } from '../cluster-options.ts'
import type { ClusterWorld } from '../cluster-world.ts'
import type { SimNode } from '../sim-node.ts'
import { isolate, cutBetween, partitionBetween, type Separates } from './separations.ts'
import type { TimelineKind } from './views.ts'

const SHORTEST_DOWN_INTERVALS = 1
const LONGEST_DOWN_INTERVALS = 30

export interface FaultDeps {
  readonly world: ClusterWorld
  readonly schedule: FaultSchedule
  readonly random: RandomStream
  readonly intervalMs: number
  readonly leaveMs: number
  readonly join: (node: SimNode) => void
  readonly note: (kind: TimelineKind, subject: string) => void
  /** Called before a fault kills a process. */
  readonly onKill: (node: SimNode) => void
  /** Called when a partition begins. Returns a function to call just before it ends. */
  readonly onPartition: (groups: readonly NodeSet[], sides: readonly string[]) => () => void
}

/** Injects the scheduled faults. `heal` ends any faults that are still active. */
export class ScheduledFaults {
  readonly #deps: FaultDeps
  /** Current and past outages. Declaring a node dead during an outage does not count as a false positive. */
  readonly #separations: Array<{ readonly separates: Separates; untilMs: number }> = []
  /** The partitions and link cuts that currently block frames. */
  readonly #blocks = new Set<Separates>()
  readonly #paused = new Map<number, number>()
  readonly #slowed = new Set<number>()
  readonly #down = new Set<number>()
  readonly #indexOf = new Map<string, number>()
  #isHealed = false

  constructor(deps: FaultDeps) {
    this.#deps = deps
    for (const [index, { address }] of deps.world.nodes.entries()) this.#indexOf.set(address, index)
  }

  /** Starts the schedule. Faults at or after `endMs` are skipped. */
  begin(endMs: number): void {
    const { schedule, world, onPartition } = this.#deps
    for (const partition of schedule.partitions)
      this.#span(partition, endMs, () => {
        const sides = partition.groups.map(formatNodeSet)
        const ends = onPartition(partition.groups, sides)
        const heal = this.#block('partition', sides.join('|'), partitionBetween(partition))
        return () => {
          ends()
          heal()
        }
      })
    for (const cut of schedule.cuts) {
      const arrow = cut.bothWays ? '<>' : '>'
      const shown = `${formatNodeSet(cut.from)}${arrow}${formatNodeSet(cut.to)}`
      this.#span(cut, endMs, () => this.#block('cut', shown, cutBetween(cut)))
    }
    for (const { nodes, ...span } of schedule.pauses)
      this.#span(span, endMs, () => this.#each(nodes, (node) => this.#pause(node)))
    for (const { nodes, byMs, ...span } of schedule.slowness)
      this.#span(span, endMs, () => this.#each(nodes, (node) => this.#slow(node, byMs)))
    for (const { nodes, atMs } of schedule.kills)
      this.#moment(atMs, endMs, () => void this.#each(nodes, (node) => this.#kill(node)))
    for (const { nodes, atMs } of schedule.leaves)
      this.#moment(atMs, endMs, () => void this.#each(nodes, (node) => this.#leave(node)))
    for (const restart of schedule.restarts)
      this.#moment(
        restart.atMs,
        endMs,
        () => void this.#each(restart.nodes, (node) => this.#restart(node, restart)),
      )
    if (schedule.churn) this.#nextChurn(schedule.churn, world.nowMs, endMs)
    world.links.cutOff = (from, to) => this.#isBlocked(from, to)
  }

  /** Ends all active faults. Returns whether there were any. */
  heal(): boolean {
    const { world } = this.#deps
    const wasWrong = this.#blocks.size + this.#paused.size + this.#slowed.size + this.#down.size > 0
    this.#isHealed = true
    for (const one of this.#separations) one.untilMs = Math.min(one.untilMs, world.nowMs)
    this.#blocks.clear()
    world.links.cutOff = undefined
    for (const [index, node] of world.nodes.entries()) {
      world.links.slow(node.address, 0)
      if (this.#paused.has(index) && node.isAlive) node.resume()
    }
    this.#paused.clear()
    for (const index of this.#down) this.#rejoin(index)
    return wasWrong
  }

  /** Whether the two nodes were disconnected, in either direction, at any time since `sinceMs`. */
  separated(one: SimNode, other: SimNode, sinceMs: number): boolean {
    const [a = -1, b = -1] = [one, other].map(({ address }) => this.#indexOf.get(address))
    return this.#separations.some(
      ({ separates, untilMs }) => untilMs >= sinceMs && (separates(a, b) || separates(b, a)),
    )
  }

  #moment(atMs: number, endMs: number, act: () => void): void {
    const { scheduler } = this.#deps.world
    if (atMs >= endMs) return
    scheduler.after(atMs, () => {
      if (!this.#isHealed) act()
    })
  }

  /** Schedules a fault for a time range. `act` injects the fault and returns a function that ends it. */
  #span({ fromMs, toMs }: Span, endMs: number, act: () => () => void): void {
    this.#moment(fromMs, endMs, () => {
      const undo = act()
      this.#moment(toMs - fromMs, Number.POSITIVE_INFINITY, undo)
    })
  }

  #each(nodes: NodeSet, act: (index: number) => (() => void) | void): () => void {
    const undos = [...iterateNodes(nodes)].map((index) => act(index))
    return () => {
      for (const undo of undos) undo?.()
    }
  }

  #separate(separates: Separates): () => void {
    const separation = { separates, untilMs: Number.POSITIVE_INFINITY }
    this.#separations.push(separation)
    return () => (separation.untilMs = this.#deps.world.nowMs)
  }

  #block(kind: 'partition' | 'cut', shown: string, separates: Separates): () => void {
    const end = this.#separate(separates)
    this.#blocks.add(separates)
    this.#record(kind, shown)
    return () => {
      end()
      this.#blocks.delete(separates)
      this.#deps.note('heal', shown)
    }
  }

  #isBlocked(from: string, to: string): boolean {
    if (this.#blocks.size === 0) return false
    const [one, other] = [this.#indexOf.get(from), this.#indexOf.get(to)]
    if (one === undefined || other === undefined) return false
    for (const separates of this.#blocks) if (separates(one, other)) return true
    return false
  }

  /** Pauses a node. If pauses overlap, the node resumes when the last one ends. */
  #pause(index: number): (() => void) | undefined {
    const { world, note } = this.#deps
    const node = world.node(index)
    if (!node.isAlive) return undefined
    this.#record('pause', node.name)
    node.stall()
    this.#paused.set(index, (this.#paused.get(index) ?? 0) + 1)
    const end = this.#separate(isolate(index))
    return () => {
      const left = (this.#paused.get(index) ?? 1) - 1
      end()
      if (left > 0) this.#paused.set(index, left)
      else this.#paused.delete(index)
      if (left > 0 || !node.isAlive) return
      note('resume', node.name)
      node.resume()
    }
  }

  #slow(index: number, byMs: number): () => void {
    const { world, note } = this.#deps
    const { address, name } = world.node(index)
    this.#record('slow', name)
    world.links.slow(address, byMs)
    this.#slowed.add(index)
    return () => {
      world.links.slow(address, 0)
      this.#slowed.delete(index)
      note('heal', `slow ${name}`)
    }
  }

  #kill(index: number): void {
    const { world, onKill } = this.#deps
    const node = world.node(index)
    if (!node.isAlive) return
    this.#record('kill', node.name)
    onKill(node)
    node.kill()
  }

  #leave(index: number): void {
    const { world, leaveMs } = this.#deps
    const node = world.node(index)
    if (!node.isAlive || node.isStalled) return
    this.#record('leave', node.name)
    node.command({ kind: 'leave' })
    world.scheduler.after(leaveMs, () => node.kill())
  }

  #restart(index: number, { state }: Pick<Restart, 'state'>): void {
    const { world, onKill } = this.#deps
    const before = world.node(index)
    if (before.isAlive) onKill(before)
    const old = state === 'lost' ? world.findStaleGeneration(before) : undefined
    world.injectedFaults.add(old === undefined ? 'restart' : 'restart with stale generation')
    this.#start(index, old)
  }

  #start(index: number, generation?: number): void {
    const { world, join, note } = this.#deps
    const { name, address } = world.node(index)
    this.#down.delete(index)
    note('start', name)
    join(world.start(name, address, generation === undefined ? {} : { generation }))
  }

  #nextChurn(churn: Churn, startedMs: number, endMs: number): void {
    const { world, random } = this.#deps
    const { perSecond, fromMs, toMs } = churn
    const pauseMs = between(random, 0, 2_000 / perSecond)
    const atMs = Math.max(fromMs, world.nowMs - startedMs) + pauseMs
    if (atMs >= Math.min(toMs, endMs)) return
    this.#moment(startedMs + atMs - world.nowMs, Number.POSITIVE_INFINITY, () => {
      this.#churnOne()
      this.#nextChurn(churn, startedMs, endMs)
    })
  }

  /**
   * Kills a random node and restarts it later. The first node is never killed, because the other nodes join through it.
   */
  #churnOne(): void {
    const { world, random, intervalMs } = this.#deps
    if (world.nodes.length < 2) return
    const index = 1 + integerBelow(random, world.nodes.length - 1)
    const downMs = between(random, SHORTEST_DOWN_INTERVALS, LONGEST_DOWN_INTERVALS) * intervalMs
    if (!world.node(index).isAlive) return
    this.#kill(index)
    this.#down.add(index)
    this.#moment(downMs, Number.POSITIVE_INFINITY, () => this.#rejoin(index))
  }

  #rejoin(index: number): void {
    if (this.#down.has(index) && !this.#deps.world.node(index).isAlive) this.#start(index)
  }

  #record(kind: TimelineKind, subject: string): void {
    this.#deps.world.injectedFaults.add(kind)
    this.#deps.note(kind, subject)
  }
}

function formatNodeSet(set: NodeSet): string {
  return set
    .map(({ from, to }) => (from === to ? nodeName(from) : `${nodeName(from)}..${nodeName(to)}`))
    .join(',')
}
