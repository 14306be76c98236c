import type { MembershipTiming } from './timing.ts'

/**
 * Three reasons for a node to distrust its own observations: missed answers (Lifeguard), complete silence, and a paused
 * process.
 */

/** Timeouts are at most this plus one times as long. */
export const MAX_HEALTH_SCORE = 8

/**
 * The local health multiplier (Lifeguard, section IV-A). Missed answers often have a local cause, so they make a node more
 * patient: the timeouts of its probes are multiplied by the score plus one. 0 is healthy.
 */
export class LocalHealth {
  readonly #enabled: boolean
  #score = 0

  constructor(enabled = true) {
    this.#enabled = enabled
  }

  get score(): number {
    return this.#score
  }

  /** Down with each answer, up with each missed one. */
  change(by: number): void {
    if (!this.#enabled) return
    this.#score = Math.min(MAX_HEALTH_SCORE, Math.max(0, this.#score + by))
  }
}

/** Silence of all members for this many intervals and a round trip is unusual if the mesh is larger than `SMALL_MESH`. */
const QUIET_INTERVALS = 3
const SMALL_MESH = 3

/**
 * A node that receives nothing from any member has probably failed itself. It declares no member dead until it receives something
 * again, or until `isolationIntervals` have passed, because the others may really be gone.
 */
export class IsolationCheck {
  readonly #enabled: boolean
  readonly #timing: MembershipTiming
  #lastContactMs: number

  constructor(timing: MembershipTiming, enabled: boolean, nowMs: number) {
    this.#timing = timing
    this.#enabled = enabled
    this.#lastContactMs = nowMs
  }

  /** Returns the duration of an isolation that has just ended, otherwise 0. */
  recordContact(liveMembers: number, roundTripMs: number | undefined, nowMs: number): number {
    const lostMs = this.isIsolated(liveMembers, roundTripMs, nowMs) ? nowMs - this.#lastContactMs : 0
    this.#lastContactMs = nowMs
    return lostMs
  }

  isIsolated(liveMembers: number, roundTripMs: number | undefined, nowMs: number): boolean {
    if (!this.#enabled || liveMembers <= SMALL_MESH) return false
    const { isolationIntervals, probeIntervalMs, firstRoundTripMs } = this.#timing
    const quietMs = nowMs - this.#lastContactMs
    if (quietMs <= QUIET_INTERVALS * probeIntervalMs + (roundTripMs ?? firstRoundTripMs)) return false
    return quietMs < isolationIntervals * probeIntervalMs
  }

  shift(byMs: number): void {
    this.#lastContactMs += byMs
  }
}

/** Detects that this process was paused: it runs much later than requested. All deadlines are then shifted by the pause. */
export class StallDetector {
  readonly #toleranceMs: number
  #expectedMs = Infinity

  /** @param toleranceMs smaller delays are normal */
  constructor(toleranceMs: number) {
    this.#toleranceMs = toleranceMs
  }

  expectWake(wakeAtMs: number): void {
    this.#expectedMs = wakeAtMs
  }

  /** Returns the length of the pause, or 0. */
  detectStall(nowMs: number): number {
    const lateMs = nowMs - this.#expectedMs
    if (!(lateMs > this.#toleranceMs)) return 0
    this.#expectedMs = nowMs
    return lateMs
  }
}
