import { FAULTY_DRIFT_RATE } from '../../world/sim-clock.ts'
import { type QueueName, TURN_MS } from './liveness-rules.ts'
import { isClusterFault, lastChangeMs, type PlannedFault } from './planned-server.ts'

/** Every server's time is right this long after the last clock has changed. */
const CORRECTION_MS = 60_000
/** By then, the servers have stepped to a new time, and live matches have resumed. */
const ADOPTION_MS = 35_000
/** Servers follow a smaller jump gradually, and pause no match for it. */
const MAX_SLEWED_MS = 5_000
/** The clock of an asynchronous match omits only a longer jump or suspension. */
const MAX_COUNTED_MS = 300_000
/** It then also omits the time since the cluster last recorded that it was up. */
const UPTIME_RECORD_MS = 75_000

/**
 * What the guarantees allow when the store's clock changes, and the cluster's time with it.
 * A fault that spares the store's machine allows nothing.
 */
export class ClusterTime {
  readonly #storeFault: PlannedFault | undefined
  /** The interval in which the clocks of the cluster jump, or in which it is suspended. It is empty in other runs. */
  readonly #startMs: number
  readonly #endMs: number

  constructor(faults: readonly PlannedFault[]) {
    const shared = faults.filter(({ name }) => isClusterFault(name))
    this.#storeFault = faults.find(({ isClockShared }) => isClockShared)
    this.#startMs = Math.min(
      ...shared.map((fault) => (fault.onset === 'from boot' ? lastChangeMs(fault) : fault.atMs)),
    )
    this.#endMs = Math.max(...shared.map(lastChangeMs))
  }

  get rightAgainAtMs(): number {
    return this.#endMs + CORRECTION_MS
  }

  /** Returns true if a healthy server must have the store's time. */
  mustBeRight(atMs: number, ownFault: PlannedFault | undefined): boolean {
    if (ownFault?.stopsTimers && atMs < lastChangeMs(ownFault) + CORRECTION_MS) return false

    const fault = this.#storeFault
    if (!fault || fault.name === 'clock drift' || atMs < fault.atMs) return true
    // The servers keep their time while their clocks contradict the store's.
    if (fault.name === 'clock ahead' || fault.name === 'clock behind') return false
    return atMs >= Math.max(this.#endMs, lastChangeMs(fault)) + CORRECTION_MS
  }

  isSuspended(fromMs: number, toMs = fromMs): boolean {
    return this.#storeFault?.name === 'cluster suspended' && this.#startMs <= toMs && fromMs <= this.#endMs
  }

  /**
   * Returns the time from `fromMs` until the servers have adopted a new time, or zero if they adopt none
   * in the interval.
   */
  adoptionDelayMs(fromMs: number, toMs: number): number {
    return toMs < this.#startMs ? 0 : Math.max(0, this.#endMs + ADOPTION_MS - fromMs)
  }

  /**
   * Returns how much longer than `limitMs` a sweep may take. Its work must be done a minute after all clocks are right.
   */
  sweepDelayMs(fromMs: number, toMs: number, limitMs: number): number {
    const remainingMs = Math.max(0, this.rightAgainAtMs - fromMs - limitMs)
    return Math.min(this.adoptionDelayMs(fromMs, toMs), remainingMs)
  }

  /** Returns the least true time that a turn in this interval gives its player. */
  shortestTurnMs(queue: QueueName, fromMs: number, toMs: number): number {
    const turnMs = TURN_MS[queue]
    if (this.#storeFault?.name === 'clock drift') return turnMs * (1 - FAULTY_DRIFT_RATE)
    if (this.adoptionDelayMs(fromMs, toMs) === 0) return turnMs

    const isCounted = this.#jumpMs <= (queue === 'live' ? MAX_SLEWED_MS : MAX_COUNTED_MS)
    return isCounted ? turnMs - Math.max(0, this.#jumpMs) : turnMs
  }

  /** Returns the most true time after which the timer of a turn that begins at `fromMs` is due. */
  longestTurnMs(queue: QueueName, fromMs: number): number {
    const turnMs = TURN_MS[queue]
    const delayMs = this.adoptionDelayMs(fromMs, fromMs + turnMs)
    if (queue === 'live' || delayMs === 0) return turnMs + delayMs
    return turnMs + (Math.abs(this.#jumpMs) > MAX_COUNTED_MS ? UPTIME_RECORD_MS : Math.max(0, -this.#jumpMs))
  }

  /** How far the cluster's time moves ahead while nobody can play. */
  get #jumpMs(): number {
    const { name, offsetMs = 0, downMs = 0 } = this.#storeFault ?? {}
    if (name === 'cluster suspended') return downMs
    return name === 'all clocks jump' ? offsetMs : -offsetMs
  }
}
