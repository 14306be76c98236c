import { BoundedMap } from './bounded-map.ts'
import type { Runtime } from './runtime-port.ts'

const SWEEP_INTERVAL_MS = 1_000

export interface BucketLimits {
  readonly burstUnits: number
  readonly msPerUnit: number
  /** Set this for buckets that take minutes to refill. Others are deleted before they can accumulate. */
  readonly maxKeys?: number
}

/** One token bucket per key. */
export class TokenBuckets {
  readonly #clock: Pick<Runtime, 'monotonicNowMs'>
  readonly #limits: BucketLimits
  /** The time at which each bucket will be full again. Full buckets are deleted, so only active keys use memory. */
  readonly #fullAtMs: BoundedMap<string, number>
  #sweepAtMs = Number.NEGATIVE_INFINITY

  constructor(clock: Pick<Runtime, 'monotonicNowMs'>, limits: BucketLimits) {
    this.#clock = clock
    this.#limits = limits
    // Evicts old keys, because rejecting new ones would let an attacker with many keys lock everyone out.
    this.#fullAtMs = new BoundedMap(limits.maxKeys ?? Infinity)
  }

  /** Deducts `units` from the bucket. Returns false without deducting if the bucket has too few units. */
  tryCharge(key: string, units: number): boolean {
    const { burstUnits, msPerUnit } = this.#limits
    const nowMs = this.#clock.monotonicNowMs()
    if (nowMs >= this.#sweepAtMs) this.#removeFullBuckets(nowMs)

    const debtMs = Math.max(0, (this.#fullAtMs.get(key) ?? nowMs) - nowMs) + units * msPerUnit
    if (debtMs > burstUnits * msPerUnit) return false

    this.#fullAtMs.set(key, nowMs + debtMs)
    return true
  }

  refund(key: string, units: number): void {
    const fullAtMs = this.#fullAtMs.get(key)
    if (fullAtMs !== undefined) this.#fullAtMs.set(key, fullAtMs - units * this.#limits.msPerUnit)
  }

  drain(key: string): void {
    const { burstUnits, msPerUnit } = this.#limits
    this.#fullAtMs.set(key, this.#clock.monotonicNowMs() + burstUnits * msPerUnit)
  }

  #removeFullBuckets(nowMs: number): void {
    this.#sweepAtMs = nowMs + SWEEP_INTERVAL_MS
    for (const [key, fullAtMs] of this.#fullAtMs) if (fullAtMs <= nowMs) this.#fullAtMs.delete(key)
  }
}
