import { SeededRandom } from '../../../base/rng.ts'
import { Arrivals } from './arrivals.ts'
import { Cells, NEVER } from './cells.ts'
import { Population } from './faults.ts'
import { REQUEST, EXCHANGE } from './in-flight.ts'
import { meanMs, ticks } from './latency.ts'
import { Network } from './network.ts'
import type { EpidemicObserver } from './observer.ts'
import { type EpidemicOptions, TICKS_PER_MS } from './options.ts'
import { type EpidemicReport, buildReport } from './report.ts'
import { Rounds } from './rounds.ts'
import { Sender } from './sender.ts'
import { type EpidemicSettings, resolveSettings } from './settings.ts'
import { type Behavior, createBehavior } from './strategies.ts'
import { type Links, linksFor } from './topologies.ts'

const NO_TICK = Infinity
const { floor, max, min, round } = Math

/**
 * In these strategies, nodes send only once per interval. The report therefore uses the interval as the round length.
 */
const CYCLIC = new Set(['pull', 'push-pull', 'rumor'])

/**
 * An epidemic simulation that runs in steps. Between calls to `advance`, you can read a report, cut a link or kill a
 * node. Such changes take effect at the current virtual time.
 *
 * Each tick runs in this order: partition changes, node churn, message arrivals, new broadcasts, periodic rounds.
 */
export class Epidemic {
  readonly settings: EpidemicSettings
  readonly roundTicks: number
  readonly #cells: Cells
  readonly #links: Links
  readonly #network: Network
  readonly #sender: Sender
  readonly #behavior: Behavior
  readonly #arrivals: Arrivals
  readonly #population: Population
  readonly #rounds: Rounds
  readonly #repairs: Rounds | undefined
  readonly #durationTicks: number
  readonly #lossCheckAfter: number
  readonly #observer: EpidemicObserver | undefined
  #nextStart = 0
  #isOver = false
  /** The last tick that had any activity. */
  #lastTick = 0
  /** The earliest tick that has not been processed. */
  #tick = 0
  /** The tick of the next check for lost broadcasts. A broadcast is lost if no live node has it. */
  #lossCheckTick = NO_TICK
  #wasDecided = false

  constructor(options: EpidemicOptions = {}, observer?: EpidemicObserver) {
    const settings = resolveSettings(options)
    const { seed, nodes, messages, strategy, antiEntropyMs } = settings
    this.settings = settings
    this.#observer = observer
    this.#durationTicks = ticks(settings.durationMs)
    const intervalTicks = ticks(settings.intervalMs)
    this.roundTicks = roundTicksFor(settings)
    this.#cells = new Cells(nodes, messages)
    this.#links = linksFor(settings, new SeededRandom(seed, 'epidemic topology'))
    this.#network = new Network(settings, this.roundTicks, observer)
    this.#lossCheckAfter = this.#network.longestTicks + 1
    this.#sender = new Sender(settings, this.#cells, this.#network, this.#links)
    this.#behavior = createBehavior(settings, this.#sender, intervalTicks)
    this.#arrivals = new Arrivals(settings, this.#sender, this.#behavior, observer)
    this.#population = new Population(settings, this.#cells)
    const phases = new SeededRandom(seed, 'epidemic phases')
    const spread = settings.topology === 'full' ? 'by-number' : 'scattered'
    const order = settings.aligned ? 'at-once' : spread
    this.#rounds = new Rounds(nodes, intervalTicks, order, phases)
    if (antiEntropyMs > 0 && strategy !== 'relay-once') {
      this.#repairs = new Rounds(nodes, ticks(antiEntropyMs), order, phases)
    }
  }

  /** True once the run has converged, died out or reached its time limit. */
  get isOver(): boolean {
    return this.#isOver
  }

  get nowMs(): number {
    return this.#network.nowTick / TICKS_PER_MS
  }

  /** Runs up to and including `untilMs`. Pass Infinity to run to the end. */
  advance(untilMs: number): void {
    const limit = min(floor(untilMs * TICKS_PER_MS), this.#durationTicks)
    while (!this.#isOver) {
      this.#tick = this.#nextBusyTick(limit)
      if (this.#tick > limit) break
      this.#step(this.#tick)
    }
    if (this.#isOver) return
    if (this.#tick === NO_TICK) {
      this.#finish()
      return
    }
    this.#network.setTick(limit)
    // Advance only to the limit, even if the next event is later. The caller may change the network before that event.
    this.#tick = limit + 1
    if (limit < this.#durationTicks) return
    this.#lastTick = limit
    this.#finish()
  }

  /**
   * Returns the tick at which each node received the broadcast. The value is negative for nodes that lack the
   * broadcast. Do not modify the returned array.
   */
  informedAt(broadcast = 0): Int32Array {
    const { nodes, informedAt } = this.#cells
    return informedAt.subarray(broadcast * nodes, (broadcast + 1) * nodes)
  }

  /** Returns the number of hops that the broadcast took to first reach each node. Do not modify the returned array. */
  hops(broadcast = 0): Uint16Array {
    const { nodes, hops } = this.#cells
    return hops.subarray(broadcast * nodes, (broadcast + 1) * nodes)
  }

  getOrigin(broadcast: number): number {
    const { origins } = this.settings
    return origins[broadcast % origins.length] ?? 0
  }

  /** Returns the tick at which the broadcast started, or a negative value if it has not started. */
  startedAt(broadcast: number): number {
    return this.#cells.startedAt[broadcast] ?? NEVER
  }

  broadcastsKnownTo(node: number): number[] {
    return this.#cells.broadcastsKnownTo(node)
  }

  isUp(node: number): boolean {
    return this.#cells.up[node] === 1
  }

  kill(node: number): void {
    if (!this.isUp(node)) return
    const { nowTick } = this.#network
    this.#cells.kill(node, nowTick)
    this.#behavior.onDown(node)
    this.#observer?.membership?.(this.nowMs, node, false)
    this.#scheduleLossCheck(nowTick)
  }

  /** Restarts a node with empty state. The node then requests the missing broadcasts from a random peer. */
  revive(node: number): void {
    if (this.isUp(node)) return
    this.#cells.revive(node, this.#network.nowTick)
    this.#arrivals.forget(node)
    this.#observer?.membership?.(this.nowMs, node, true)
    if (this.settings.strategy !== 'relay-once') this.#sender.sendDigest(REQUEST, node, 1)
  }

  /** Cuts the link in both directions. */
  cutLink(a: number, b: number): void {
    this.#network.connectivity.cut(a, b)
  }

  healLink(a: number, b: number): void {
    this.#network.connectivity.heal(a, b)
  }

  /** Returns up to `limit` neighbors of a node, for drawing the topology. */
  getNeighbors(node: number, limit = Infinity): number[] {
    const length = Math.min(limit, this.#links.degree(node))
    return Array.from({ length }, (_, index) => this.#links.at(node, index))
  }

  /** A cheaper alternative to `report`. `reached` counts the live nodes that have every broadcast. */
  stats() {
    return {
      nowMs: this.nowMs,
      live: this.#cells.live,
      reached: this.#cells.complete(),
      inFlight: this.#network.inFlight.size,
      converged: this.#hasConverged(),
    }
  }

  report(): EpidemicReport {
    this.#network.flush()
    return buildReport(
      this.settings,
      { roundTicks: this.roundTicks, endedTick: this.#isOver ? this.#lastTick : this.#network.nowTick },
      this.#cells,
      this.#network,
      this.#population,
      this.#arrivals,
    )
  }

  #hasConverged(): boolean {
    return this.#cells.pending === 0 && this.#cells.live > 0
  }

  /** Returns the next tick that has any activity. If nothing happens by `limit`, the result is greater than `limit`. */
  #nextBusyTick(limit: number): number {
    const { inFlight, connectivity } = this.#network
    const nextRound = this.#nextRound()
    const nextRepair = this.#repairs?.nextFrom(this.#tick) ?? NO_TICK
    const nextSend = min(nextRound, nextRepair, this.#startTick())
    const nextChange = min(connectivity.nextChange, this.#population.nextChange, this.#lossCheckTick)
    const next = max(this.#tick, min(nextSend, nextChange))
    if (inFlight.size > 0) return inFlight.nextFrom(this.#tick, min(next, limit + 1))
    // The network stays silent if no messages are scheduled and no nodes can join.
    const isSilent = nextSend === NO_TICK && this.settings.churn.joinsPerSecond === 0
    return isSilent ? NO_TICK : next
  }

  #nextRound(): number {
    if (!this.#behavior.hasRounds) return NO_TICK
    const tick = this.#rounds.nextFrom(this.#tick)
    return this.#behavior.isQuiet(tick) ? NO_TICK : tick
  }

  #step(tick: number): void {
    this.#lastTick = tick
    const network = this.#network
    network.setTick(tick)
    if (network.connectivity.nextChange <= tick) network.connectivity.changeUntil(tick)
    if (this.#population.nextChange <= tick) this.#population.changeUntil(tick, this)
    this.#arrivals.deliver(tick)
    while (this.#startTick() <= tick) this.#start(tick)
    if (this.#hasConverged() || this.#isDecided(tick)) {
      this.#finish()
      return
    }
    if (this.#behavior.hasRounds) this.#runRounds(tick)
    if (this.#repairs) this.#runRepairs(this.#repairs, tick)
    this.#tick = tick + 1
  }

  #startTick(): number {
    if (this.#nextStart === this.settings.messages) return NO_TICK
    return round(this.#nextStart * this.settings.messageEveryMs * TICKS_PER_MS)
  }

  /** Starts the next broadcast, unless its origin is down. */
  #start(tick: number): void {
    const broadcast = this.#nextStart++
    const origin = this.getOrigin(broadcast)
    if (this.isUp(origin)) this.#arrivals.start(broadcast, origin, tick)
    this.#scheduleLossCheck(tick)
  }

  #runRounds(tick: number): void {
    if (this.#behavior.isQuiet(tick)) return
    const { nodes, up } = this.#cells
    const { stride } = this.#rounds
    const behavior = this.#behavior
    let count = this.#rounds.count(tick)
    if (count === 0) return
    behavior.beginRounds(tick)
    let node = this.#rounds.first(tick)
    for (; count > 0; count--) {
      if (up[node] === 1) behavior.round(node)
      node += stride
      if (node >= nodes) node -= nodes
    }
  }

  #runRepairs(repairs: Rounds, tick: number): void {
    const { nodes, up } = this.#cells
    let node = repairs.first(tick)
    for (let count = repairs.count(tick); count > 0; count--) {
      if (up[node] === 1) this.#sender.sendDigest(EXCHANGE, node, 1)
      node = (node + repairs.stride) % nodes
    }
  }

  /** The check is delayed by the maximum latency, because a message in flight may still restore a lost broadcast. */
  #scheduleLossCheck(tick: number): void {
    if (this.#nextStart === this.settings.messages)
      this.#lossCheckTick = min(this.#lossCheckTick, tick + this.#lossCheckAfter)
  }

  /**
   * Whether the outcome is final. It is final if two consecutive checks find that each broadcast has reached either all
   * live nodes or none.
   */
  #isDecided(tick: number): boolean {
    if (tick < this.#lossCheckTick) return false
    const isDecided = this.#cells.isDecided()
    if (isDecided && this.#wasDecided) return true
    this.#wasDecided = isDecided
    this.#lossCheckTick = this.#cells.holders.includes(0) ? tick + this.#lossCheckAfter : NO_TICK
    return false
  }

  #finish(): void {
    this.#isOver = true
    this.#arrivals.countRest(this.#network.nowTick)
  }
}

/**
 * Returns the round length. If nodes forward messages immediately, a round lasts the mean latency. Otherwise, it lasts
 * one gossip interval.
 */
function roundTicksFor(settings: EpidemicSettings): number {
  if (settings.strategy === 'anti-entropy') return ticks(settings.antiEntropyMs)
  return CYCLIC.has(settings.strategy) ? ticks(settings.intervalMs) : ticks(meanMs(settings.latency))
}

/** Runs a simulation to the end. Throws an `OptionError` for the first invalid option. */
export function runEpidemic(options: EpidemicOptions = {}, observer?: EpidemicObserver): EpidemicReport {
  const epidemic = new Epidemic(options, observer)
  epidemic.advance(Infinity)
  return epidemic.report()
}
