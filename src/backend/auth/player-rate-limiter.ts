import type { Runtime } from '../../base/runtime-port.ts'
import { RequestRejectedError } from '../../platform/http/problems.ts'

/** An ordinary request or WebSocket message costs one unit. A game client needs a few units per second. */
const UNITS_PER_SECOND = 50
const BURST_UNITS = 100
const MS_PER_UNIT = 1_000 / UNITS_PER_SECOND
const SWEEP_INTERVAL_MS = 1_000

export const RATE_LIMIT_EXCEEDED = `rate limit exceeded: each player is limited to ${UNITS_PER_SECOND} requests or messages per second; expensive requests count extra`

/** Returns the extra rate limit units charged for parsing a body or message of this length. */
export function parsingCost(length: number): number {
  return Math.floor(length / 1024)
}

/** Returns the extra rate limit units charged for reading this many players or sessions from the store. */
export function readingCost(rows: number): number {
  return Math.floor(rows / 5)
}

/** One token bucket per player, shared by the player's HTTP requests and socket messages on this server. */
export class PlayerRateLimiter {
  readonly #clock: Pick<Runtime, 'monotonicNowMs'>
  /**
   * The time at which each player's bucket will be full again. Full buckets are deleted, so only recently
   * active players use memory.
   */
  readonly #fullAtMs = new Map<string, number>()
  #sweepAtMs = Number.NEGATIVE_INFINITY

  constructor(clock: Pick<Runtime, 'monotonicNowMs'>) {
    this.#clock = clock
  }

  /**
   * Deducts `units` from the player's bucket. Returns false without deducting if the bucket has too few
   * units.
   */
  tryCharge(userId: string, units: number): boolean {
    const nowMs = this.#clock.monotonicNowMs()
    if (nowMs >= this.#sweepAtMs) this.#removeFullBuckets(nowMs)
    const debtMs = Math.max(0, (this.#fullAtMs.get(userId) ?? nowMs) - nowMs) + units * MS_PER_UNIT
    if (debtMs > BURST_UNITS * MS_PER_UNIT) return false
    this.#fullAtMs.set(userId, nowMs + debtMs)
    return true
  }

  /** Throws `rate_limited` if the bucket has too few units. */
  charge(userId: string, units: number): void {
    if (!this.tryCharge(userId, units)) throw new RequestRejectedError('rate_limited', RATE_LIMIT_EXCEEDED)
  }

  #removeFullBuckets(nowMs: number): void {
    this.#sweepAtMs = nowMs + SWEEP_INTERVAL_MS
    for (const [userId, fullAtMs] of this.#fullAtMs) if (fullAtMs <= nowMs) this.#fullAtMs.delete(userId)
  }
}
