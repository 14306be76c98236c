import { BoundedMap } from './bounded-map.ts'
import type { Runtime } from './runtime-port.ts'

const SWEEP_INTERVAL_MS = 1_000

export interface BucketLimits {
  readonly burstUnits: number
  readonly msPerUnit: number
  /** Set this for buckets that take minutes to refill. Others are deleted before they can accumulate. */
  readonly maxKeys?: number
}

/** Allows `units` in each second, all at once if need be. */
export function perSecond(units: number): BucketLimits {
  return { burstUnits: units, msPerUnit: 1_000 / units }
}

/** Starts with `burstUnits`, and regains one unit every `msPerUnit`. All times are monotonic. */
export class TokenBucket {
  readonly #limits: BucketLimits
  #fullAtMs = -Infinity

  constructor(limits: BucketLimits) {
    this.#limits = limits
  }

  /** Returns how many units are missing from a full bucket. */
  usedUnits(nowMs: number): number {
    return Math.max(0, this.#fullAtMs - nowMs) / this.#limits.msPerUnit
  }

  /** Returns the time until the bucket has `units`. For 0 units, that is the time for which it stays overdrawn. */
  waitMs(units: number, nowMs: number): number {
    const { burstUnits, msPerUnit } = this.#limits
    return Math.max(0, Math.max(0, this.#fullAtMs - nowMs) - (burstUnits - units) * msPerUnit)
  }

  /** Deducts `units` even if that overdraws the bucket. A negative number returns units. */
  charge(units: number, nowMs: number): void {
    this.#fullAtMs = Math.max(this.#fullAtMs, nowMs) + units * this.#limits.msPerUnit
  }

  /** Deducts `units`. Returns false without deducting if the bucket has too few. */
  tryCharge(units: number, nowMs: number): boolean {
    if (this.waitMs(units, nowMs) > 0) return false
    this.charge(units, nowMs)
    return true
  }

  /** Deducts all remaining units. An overdrawn bucket stays overdrawn. */
  drain(nowMs: number): void {
    this.charge(Math.max(0, this.#limits.burstUnits - this.usedUnits(nowMs)), nowMs)
  }
}

/** One `TokenBucket` per key. Full buckets are deleted, so only active keys use memory. */
export class TokenBuckets {
  readonly #clock: Pick<Runtime, 'monotonicNowMs'>
  readonly #limits: BucketLimits
  readonly #buckets: BoundedMap<string, TokenBucket>
  #sweepAtMs = -Infinity

  constructor(clock: Pick<Runtime, 'monotonicNowMs'>, limits: BucketLimits) {
    this.#clock = clock
    this.#limits = limits
    // Evicts old keys, because rejecting new ones would let an attacker with many keys lock everyone out.
    this.#buckets = new BoundedMap(limits.maxKeys ?? Infinity)
  }

  waitMs(key: string, units: number): number {
    const bucket = this.#buckets.get(key) ?? new TokenBucket(this.#limits)
    return bucket.waitMs(units, this.#clock.monotonicNowMs())
  }

  charge(key: string, units: number): void {
    this.#open(key).charge(units, this.#clock.monotonicNowMs())
  }

  tryCharge(key: string, units: number): boolean {
    return this.#open(key).tryCharge(units, this.#clock.monotonicNowMs())
  }

  drain(key: string): void {
    this.#open(key).drain(this.#clock.monotonicNowMs())
  }

  #open(key: string): TokenBucket {
    const nowMs = this.#clock.monotonicNowMs()
    if (nowMs >= this.#sweepAtMs) this.#removeFullBuckets(nowMs)

    const bucket = this.#buckets.get(key) ?? new TokenBucket(this.#limits)
    this.#buckets.set(key, bucket)
    return bucket
  }

  #removeFullBuckets(nowMs: number): void {
    this.#sweepAtMs = nowMs + SWEEP_INTERVAL_MS
    for (const [key, bucket] of this.#buckets) if (bucket.usedUnits(nowMs) === 0) this.#buckets.delete(key)
  }
}
