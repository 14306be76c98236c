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
    const refillMs = this.#refillMs(key, nowMs) + units * msPerUnit
    if (refillMs > burstUnits * msPerUnit) return false

    this.#fullAtMs.set(key, nowMs + refillMs)
    return true
  }

  /** Deducts `units` even if that overdraws the bucket. A negative number returns units. */
  adjust(key: string, units: number): void {
    const nowMs = this.#clock.monotonicNowMs()
    this.#fullAtMs.set(key, nowMs + this.#refillMs(key, nowMs) + units * this.#limits.msPerUnit)
  }

  /** Returns how long the bucket stays below zero. */
  overdrawnForMs(key: string): number {
    const { burstUnits, msPerUnit } = this.#limits
    return Math.max(0, this.#refillMs(key, this.#clock.monotonicNowMs()) - burstUnits * msPerUnit)
  }

  refund(key: string, units: number): void {
    if (this.#fullAtMs.has(key)) this.adjust(key, -units)
  }

  drain(key: string): void {
    const { burstUnits, msPerUnit } = this.#limits
    this.#fullAtMs.set(key, this.#clock.monotonicNowMs() + burstUnits * msPerUnit)
  }

  /** Returns the time until the bucket is full. */
  #refillMs(key: string, nowMs: number): number {
    if (nowMs >= this.#sweepAtMs) this.#removeFullBuckets(nowMs)
    return Math.max(0, (this.#fullAtMs.get(key) ?? nowMs) - nowMs)
  }

  #removeFullBuckets(nowMs: number): void {
    this.#sweepAtMs = nowMs + SWEEP_INTERVAL_MS
    for (const [key, fullAtMs] of this.#fullAtMs) if (fullAtMs <= nowMs) this.#fullAtMs.delete(key)
  }
}
