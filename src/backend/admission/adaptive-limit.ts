/** So few calls do not queue up in the store, so their latency is that of the network. */
export const MIN_LIMIT = 8
/** A burst can always use this many calls, unless the store has recently been slow. */
export const INITIAL_LIMIT = 64
/** The number of requests that the Cassandra driver allows on one connection. */
export const MAX_LIMIT = 2_048
/** A call is late if it takes longer than `LATE_FACTOR` times its baseline, plus `LATE_MARGIN_MS`. */
const LATE_FACTOR = 2
const LATE_MARGIN_MS = 100
/**
 * A successful call during which the event loop was idle for less than this is never late. It waited for this server's
 * CPU, not for the store, and a lower limit would only allow fewer calls in each slow turn of the loop.
 */
const MIN_IDLE_MS = 25
/**
 * A saturated server can be waiting for the store too. A call that is this late never raises the limit above its
 * initial value.
 */
const MAX_CPU_DELAY_MS = 400
/**
 * A server that takes over players in a failover runs some operations for the first time while the store has a queue.
 * If that latency became the baseline, the server would keep the queue long for everyone. A first baseline is therefore
 * at most this time, or `MAX_ROUND_TRIPS` times the fastest probe of the store if that is longer.
 */
const MAX_FIRST_BASELINE_MS = 200
const MAX_ROUND_TRIPS = 4
/** The weight of one call in its operation's baseline. */
const BASELINE_WEIGHT = 0.1
/** The weight of one call in its operation's average. It is low, so that a few fast calls cannot lower the baseline. */
const AVERAGE_WEIGHT = 0.02
/**
 * In each round trip, the limit also grows by this constant. The constant matters more to a small limit than to a large
 * one, so servers that share a store converge to equal shares.
 */
const FAIRNESS_STEP = 2

export interface CallSample {
  /** Calls of the same operation need about the same number of round trips. */
  readonly operation: string
  readonly latencyMs: number
  /** How long the event loop was idle during the call. */
  readonly idleMs: number
  /** The number of calls that were in flight when this call started, including this call. */
  readonly inFlight: number
  readonly hasSucceeded: boolean
}

/**
 * Estimates how many concurrent calls keep the store busy without building a queue in it. Like TCP Vegas, it detects a
 * queue by comparing each call's latency with a baseline. Each operation has its own baseline, because a local read
 * takes a millisecond and a conditional write across sites takes hundreds.
 *
 * A call that is on time raises the limit by one, and a late call lowers it by a half. The limit therefore doubles or
 * halves in one round trip, and it falls only while more than two thirds of the calls are late. A queue delays every
 * call, whereas a frozen node or a contended row delays only some.
 */
export class AdaptiveLimit {
  #limit = INITIAL_LIMIT
  #fastestProbeMs = Infinity
  readonly #latencies = new Map<string, { baselineMs: number; averageMs: number }>()

  get current(): number {
    return Math.floor(this.#limit)
  }

  recordProbe(latencyMs: number): void {
    this.#fastestProbeMs = Math.min(this.#fastestProbeMs, latencyMs)
  }

  record({ operation, latencyMs, idleMs, inFlight, hasSucceeded }: CallSample): void {
    const maxFirstMs = Math.max(MAX_FIRST_BASELINE_MS, MAX_ROUND_TRIPS * this.#fastestProbeMs)
    const firstMs = hasSucceeded ? Math.min(latencyMs, maxFirstMs) : 0
    const known = this.#latencies.get(operation) ?? { baselineMs: firstMs, averageMs: firstMs }
    const lateAfterMs = LATE_FACTOR * known.baselineMs + LATE_MARGIN_MS
    const fairness = FAIRNESS_STEP / this.#limit
    const isLate = latencyMs > lateAfterMs && (idleMs >= MIN_IDLE_MS || !hasSucceeded)
    const isVeryLate = latencyMs > lateAfterMs + MAX_CPU_DELAY_MS
    const ceiling = isVeryLate ? INITIAL_LIMIT : Math.max(INITIAL_LIMIT, 2 * inFlight)
    if (isLate) this.#limit = Math.max(MIN_LIMIT, this.#limit - 0.5 + fairness)
    // A limit that is not in use must not grow, because nothing shows that the store could handle it.
    else if (hasSucceeded && this.#limit < ceiling)
      this.#limit = Math.min(MAX_LIMIT, this.#limit + 1 + fairness)

    if (!hasSucceeded) return
    this.#latencies.set(operation, known)
    const sampleMs = Math.min(latencyMs, lateAfterMs)
    known.averageMs += AVERAGE_WEIGHT * (sampleMs - known.averageMs)
    // The baseline rises only at the minimum concurrency, or a growing queue would be mistaken for latency.
    if (inFlight > MIN_LIMIT) known.baselineMs = Math.min(known.baselineMs, known.averageMs)
    else {
      known.baselineMs += BASELINE_WEIGHT * (sampleMs - known.baselineMs)
      known.averageMs = known.baselineMs
    }
  }
}
