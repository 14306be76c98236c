import { assert } from '../../base/errors.ts'
import type { FailureDetector } from './failure-detector.ts'
import { MAX_MEMBERS } from './member-table.ts'

const PHI_DEFAULTS = {
  /**
   * A peer is suspected when its phi value reaches this threshold. A threshold of 8 means a false-positive probability
   * of 10^-8.
   */
  threshold: 8,
  /** The number of recent heartbeat intervals used for the estimate. */
  windowSize: 200,
  /** The minimum standard deviation. Without it, a very regular peer would be suspected after a tiny delay. */
  minDeviationMs: 100,
  /** The interval to assume until a peer has sent two heartbeats. */
  firstIntervalMs: 1_000,
}

type PhiAccrualOptions = Readonly<typeof PHI_DEFAULTS>

const INITIAL_DEVIATION_RATIO = 1 / 4

interface Peer {
  /** The most recent heartbeat intervals, oldest first. */
  readonly intervalsMs: number[]
  lastMs: number
  /** Cached until the next heartbeat, because every tick checks every peer. */
  estimate?: { readonly meanMs: number; readonly deviationMs: number } | undefined
}

/**
 * The phi accrual failure detector (Hayashibara et al. 2004). It reports a continuous suspicion level:
 * phi = -log10 P(the next heartbeat arrives later than now). Heartbeat intervals are assumed to be normally
 * distributed.
 */
export class PhiAccrual implements FailureDetector {
  readonly #options: PhiAccrualOptions
  readonly #peers = new Map<string, Peer>()

  constructor(options: Partial<PhiAccrualOptions> = {}) {
    this.#options = { ...PHI_DEFAULTS, ...options }
    assert(this.#options.threshold > 0, 'phiThreshold must be greater than 0')
  }

  recordHeartbeat(peer: string, nowMs: number): void {
    const known = this.#peers.get(peer)
    if (!known) return this.#watch(peer, nowMs)
    known.intervalsMs.push(Math.max(0, nowMs - known.lastMs))
    if (known.intervalsMs.length > this.#options.windowSize) known.intervalsMs.shift()
    known.lastMs = nowMs
    known.estimate = undefined
  }

  /** If the peer has never sent a heartbeat, starts tracking it. For all other peers, a missed probe has no effect. */
  recordMiss(peer: string, nowMs: number): void {
    if (!this.#peers.has(peer)) this.#watch(peer, nowMs)
  }

  /** Returns phi, or 0 for an unknown peer. */
  level(peer: string, nowMs: number): number {
    const known = this.#peers.get(peer)
    if (!known) return 0
    const { meanMs, deviationMs } = (known.estimate ??= this.#estimate(known.intervalsMs))
    return phi(Math.max(0, nowMs - known.lastMs), meanMs, deviationMs)
  }

  isSuspicious(peer: string, nowMs: number): boolean {
    return this.level(peer, nowMs) >= this.#options.threshold
  }

  /** Always false, because phi grows over time and can cross the threshold for any peer at any moment. */
  readonly hasNoSuspects = false

  shift(byMs: number): void {
    for (const peer of this.#peers.values()) peer.lastMs += byMs
  }

  forget(peer: string): void {
    this.#peers.delete(peer)
  }

  #estimate(intervalsMs: readonly number[]) {
    const meanMs = intervalsMs.reduce((sum, ms) => sum + ms, 0) / intervalsMs.length
    const variance = intervalsMs.reduce((sum, ms) => sum + (ms - meanMs) ** 2, 0) / intervalsMs.length
    return { meanMs, deviationMs: Math.max(this.#options.minDeviationMs, Math.sqrt(variance)) }
  }

  #watch(peer: string, nowMs: number): void {
    if (this.#peers.size >= MAX_MEMBERS) return
    // Two synthetic intervals set the initial mean and standard deviation.
    const meanMs = this.#options.firstIntervalMs
    const deviationMs = meanMs * INITIAL_DEVIATION_RATIO
    this.#peers.set(peer, { intervalsMs: [meanMs - deviationMs, meanMs + deviationMs], lastMs: nowMs })
  }
}

export function phi(elapsedMs: number, meanMs: number, deviationMs: number): number {
  return minusLog10Tail((elapsedMs - meanMs) / deviationMs)
}

// --- tail probability of the normal distribution

/**
 * The z-score at which the calculation switches from the power series to the continued fraction. The series is accurate
 * for smaller z, and the fraction converges quickly for larger z.
 */
const FRACTION_FROM = 3
const FRACTION_TERMS = 80
const SERIES_TERMS = 120
/** Caps z so that z squared does not overflow. */
const MAX_Z = 1e150
const SQRT_TWO_PI = Math.sqrt(2 * Math.PI)

/**
 * Returns -log10 P(Z > z) for a standard normal variable Z. The probability itself underflows above z = 38, so for
 * large z the logarithm is computed directly.
 */
export function minusLog10Tail(z: number): number {
  if (z < 0) return -Math.log1p(-tail(-z)) / Math.LN10
  if (z < FRACTION_FROM) return -Math.log10(tail(z))
  const far = Math.min(z, MAX_Z)
  return (far * far) / 2 / Math.LN10 + Math.log10(SQRT_TWO_PI * laplaceFraction(far))
}

/** Returns P(Z > z) for z >= 0. */
function tail(z: number): number {
  if (z >= FRACTION_FROM) return Math.exp((-z * z) / 2) / (SQRT_TWO_PI * laplaceFraction(z))
  let term = z
  let sum = z
  for (let n = 1; n < SERIES_TERMS && term > sum * Number.EPSILON; n++) {
    term *= (z * z) / (2 * n + 1)
    sum += term
  }
  return 0.5 - (sum * Math.exp((-z * z) / 2)) / SQRT_TWO_PI
}

/** Evaluates the continued fraction z + 1/(z + 2/(z + 3/(z + ...))), the reciprocal of the Mills ratio. */
function laplaceFraction(z: number): number {
  let fraction = z
  for (let n = FRACTION_TERMS; n >= 1; n--) fraction = z + n / fraction
  return fraction
}
