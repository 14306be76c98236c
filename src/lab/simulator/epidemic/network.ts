import { SeededRandom, thresholdFor } from '../../../base/rng.ts'
import { Connectivity } from './faults.ts'
import { markAsCopy, DIGESTS, InFlight, KINDS, TYPE_OF_KIND } from './in-flight.ts'
import { LatencyTable, QUANTILE_SHIFT } from './latency.ts'
import { TICKS_PER_MS } from './options.ts'
import type { EpidemicObserver } from './observer.ts'
import type { EpidemicSettings } from './settings.ts'

/** The approximate overhead of a mesh frame: sender, receiver, type and ID. */
const HEADER_BYTES = 32
/** Each digest entry has an ID and a version. */
const DIGEST_ENTRY_BYTES = 16
const LOSS_MASK = (1 << QUANTILE_SHIFT) - 1
const NOTHING: readonly number[] = []

const { ceil, floor, max } = Math

/** Delays, drops, duplicates and counts messages. */
export class Network {
  readonly inFlight: InFlight
  readonly connectivity: Connectivity
  readonly longestTicks: number
  /**
   * Counts by message kind: the messages that were sent, and the messages that arrived while their receiver was down.
   */
  readonly sends = new Float64Array(KINDS)
  readonly unreceived = new Float64Array(KINDS)
  dropped = 0
  copies = 0
  duplicates = 0
  readonly sentByRound = new RoundCounts()
  readonly duplicatesByRound = new RoundCounts()
  nowTick = 0
  readonly #roundTicks: number
  #round = 0
  #sentInRound = 0
  #arrivalRound = 0
  #knownInRound = 0
  #items = 0
  readonly #latency: LatencyTable
  /**
   * Each message uses one random number. The high bits select the latency, and the low bits decide whether the message
   * is lost.
   */
  readonly #lossDraws: SeededRandom
  readonly #needsDraw: boolean
  readonly #lossBelow: number
  readonly #copyDraws: SeededRandom
  readonly #copyThreshold: number
  readonly #payloadBytes: number
  readonly #digestBytes: number
  readonly #onMessage: EpidemicObserver['message']

  constructor(settings: EpidemicSettings, roundTicks: number, observer: EpidemicObserver | undefined) {
    const { seed, nodes, messages, drop, duplicate, payloadBytes } = settings
    this.#roundTicks = roundTicks
    this.#latency = new LatencyTable(settings.latency)
    this.longestTicks = this.#latency.longestTicks
    this.inFlight = new InFlight(this.longestTicks, nodes, messages)
    this.connectivity = new Connectivity(nodes, settings.partitions)
    this.#lossDraws = new SeededRandom(seed, 'epidemic fates')
    this.#needsDraw = drop > 0 || !this.#latency.isConstant
    this.#lossBelow = Math.round(drop * (LOSS_MASK + 1))
    this.#copyDraws = new SeededRandom(seed, 'epidemic copies')
    this.#copyThreshold = thresholdFor(duplicate)
    this.#payloadBytes = payloadBytes
    this.#digestBytes = messages * DIGEST_ENTRY_BYTES
    this.#onMessage = observer?.message?.bind(observer)
  }

  setTick(tick: number): void {
    this.nowTick = tick
    const round = this.#roundOf(tick)
    const arrivalRound = this.toArrivalRound(tick)
    if (round === this.#round && arrivalRound === this.#arrivalRound) return
    this.flush()
    this.#round = round
    this.#arrivalRound = arrivalRound
  }

  /** Adds the current round's counts to the per-round totals. */
  flush(): void {
    if (this.#sentInRound > 0) this.sentByRound.add(this.#round, this.#sentInRound)
    if (this.#knownInRound > 0) this.duplicatesByRound.add(this.#arrivalRound, this.#knownInRound)
    this.#sentInRound = 0
    this.#knownInRound = 0
  }

  /** Returns the zero-based round in which a message is sent. A tick on a round boundary belongs to the later round. */
  #roundOf(tick: number): number {
    return floor(tick / this.#roundTicks)
  }

  /**
   * Returns the zero-based round in which a message arrives. A tick on a round boundary belongs to the earlier round. A
   * message that takes exactly one round is therefore sent and received in the same round.
   */
  toArrivalRound(tick: number): number {
    return max(0, ceil(tick / this.#roundTicks) - 1)
  }

  get isWatched(): boolean {
    return this.#onMessage !== undefined
  }

  /** Sends a message that carries `items` broadcasts. `hops` and `carried` are used only by the observer. */
  send(
    from: number,
    to: number,
    kind: number,
    broadcast: number,
    items: number,
    hops: number,
    carried = NOTHING,
  ): void {
    this.sends[kind] = (this.sends[kind] ?? 0) + 1
    this.#sentInRound += 1
    this.#items += items
    const draw = this.#needsDraw ? this.#lossDraws.next32() : LOSS_MASK
    const cut = this.connectivity.isLimited && !this.connectivity.canReach(from, to)
    const lost = cut || (draw & LOSS_MASK) < this.#lossBelow
    const delay = this.#latency.between(from, to, draw)
    if (this.#onMessage) this.#notify(from, to, kind, broadcast, hops, lost, delay, carried)
    if (lost) {
      this.dropped += 1
      return
    }
    this.inFlight.add(this.nowTick, delay, to, from, kind, broadcast)
    if (this.#copyThreshold > 0 && this.#copyDraws.next32() < this.#copyThreshold) {
      this.copies += 1
      const copyDelay = this.#latency.between(from, to, this.#copyDraws.next32())
      this.inFlight.add(this.nowTick, copyDelay, to, from, markAsCopy(kind), broadcast)
    }
  }

  /** Counts a message whose receiver was down when it arrived. */
  countUndeliverable(sentTick: number, kind: number): void {
    this.unreceived[kind] = (this.unreceived[kind] ?? 0) + 1
    this.sentByRound.add(this.#roundOf(sentTick), -1)
  }

  countDuplicate(): void {
    this.duplicates += 1
    this.#knownInRound += 1
  }

  get undeliverable(): number {
    return this.unreceived.reduce((sum, count) => sum + count, 0)
  }

  /** The number of messages that were delivered or dropped. */
  get total(): number {
    return this.sends.reduce((sum, count) => sum + count, 0) - this.undeliverable
  }

  get bytes(): number {
    let digests = 0
    for (const [kind, count] of this.sends.entries()) if (DIGESTS[kind] === true) digests += count
    const all = this.total + this.undeliverable
    return all * HEADER_BYTES + digests * this.#digestBytes + this.#items * this.#payloadBytes
  }

  #notify(
    from: number,
    to: number,
    kind: number,
    broadcast: number,
    hops: number,
    lost: boolean,
    delay: number,
    carried: readonly number[],
  ): void {
    const type = TYPE_OF_KIND[kind] ?? 'update'
    const [sentMs, arrivesMs] = [this.nowTick / TICKS_PER_MS, (this.nowTick + delay) / TICKS_PER_MS]
    this.#onMessage?.(sentMs, from, to, broadcast, type, hops, lost, arrivesMs, carried)
  }
}

/** Counts for rounds beyond this limit are added to the last round. */
const MAX_ROUNDS = 100_000

/** A growable array with one counter per round. */
export class RoundCounts {
  readonly #counts: number[] = []

  get length(): number {
    return this.#counts.length
  }

  /** Adds `count` to a round's counter. Rounds are numbered from 0. */
  add(round: number, count: number): void {
    const at = round < MAX_ROUNDS ? round : MAX_ROUNDS - 1
    while (this.#counts.length <= at) this.#counts.push(0)
    this.#counts[at] = (this.#counts[at] ?? 0) + count
  }

  toArray(length: number): number[] {
    return Array.from({ length }, (_, round) => this.#counts[round] ?? 0)
  }
}
