import { BoundedMap } from '../../../base/bounded-map.ts'
import { backoffMs } from '../../../base/rng.ts'
import type { Runtime } from '../../../base/runtime-port.ts'
import type { Match } from '../match.ts'
import { MAX_ROUND_BACKOFF_MS } from './epochs.ts'

/**
 * Even with jitter, new matches back off for longer than running matches, so that running matches get capacity first.
 */
const FIRST_BACKOFF_MS = 2 * MAX_ROUND_BACKOFF_MS
const MAX_BACKOFF_MS = 30_000
const MAX_POOLS = 10_000

/**
 * The pools in which no region had capacity. Each pool backs off separately, because players choose their pool and
 * could otherwise pause the whole queue.
 */
export class FullPools {
  readonly #runtime: Runtime
  readonly #pools = new BoundedMap<string, { readonly untilMs: number; readonly failures: number }>(MAX_POOLS)

  constructor(runtime: Runtime) {
    this.#runtime = runtime
  }

  has(queue: string, pool: string): boolean {
    const full = this.#pools.size > 0 ? this.#pools.get(`${queue} ${pool}`) : undefined
    return full !== undefined && this.#runtime.monotonicNowMs() < full.untilMs
  }

  add({ queue, pool }: Match, retryAfterMs: number): void {
    if (this.has(queue, pool)) return
    const key = `${queue} ${pool}`
    const failures = (this.#pools.get(key)?.failures ?? 0) + 1
    const delayMs = backoffMs(this.#runtime.random('allocation'), failures, FIRST_BACKOFF_MS, MAX_BACKOFF_MS)
    this.#pools.set(key, { untilMs: this.#runtime.monotonicNowMs() + retryAfterMs + delayMs, failures })
  }

  /**
   * Resets the backoff after an allocation. A pause in progress continues, because other matches may still be waiting.
   */
  reset({ queue, pool }: Match): void {
    if (!this.has(queue, pool)) this.#pools.delete(`${queue} ${pool}`)
  }
}
