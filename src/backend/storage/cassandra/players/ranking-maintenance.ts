import { errorMessage, OperatingError } from '../../../../base/errors.ts'
import { between } from '../../../../base/rng.ts'
import { every } from '../../../../base/runtime-port.ts'
import { LeaseLostError, RankingResize, type ResizeDeps } from './ranking-resize.ts'

const POLL_INTERVAL_MS = 5_000
/** A state that stays unchanged for this long means that the last resize has finished or crashed. */
const RESIZE_INTERVAL_MS = 30_000
/** Polling stops this long after the last use, which leaves time for one more resize. */
const IDLE_AFTER_MS = 4 * RESIZE_INTERVAL_MS

/**
 * Polls the ranking's state, and starts a resize when one is due. A server that neither changes scores nor reads the
 * leaderboard sends nothing.
 */
export class RankingMaintenance {
  readonly #deps: ResizeDeps
  #usedAtMs = -Infinity
  #seen: { readonly stamp: bigint; readonly sinceMs: number } | undefined

  constructor(deps: ResizeDeps) {
    this.#deps = deps
  }

  markUsed(): void {
    this.#usedAtMs = this.#deps.runtime.monotonicNowMs()
  }

  run(signal: AbortSignal): Promise<void> {
    const { runtime, log } = this.#deps
    const random = runtime.random('ranking-maintenance')
    const poll = () =>
      this.#poll(signal).catch((error: unknown) => {
        if (signal.aborted || error instanceof LeaseLostError) return
        if (!(error instanceof OperatingError)) throw error
        log.warn('leaderboard maintenance failed and will be retried', { error: errorMessage(error) })
      })
    return every(runtime, signal, poll, () => between(random, 0.8 * POLL_INTERVAL_MS, 1.2 * POLL_INTERVAL_MS))
  }

  async #poll(signal: AbortSignal): Promise<void> {
    const { runtime, stateCache } = this.#deps
    if (runtime.monotonicNowMs() - this.#usedAtMs > IDLE_AFTER_MS) return

    const state = await stateCache.refresh()
    const nowMs = runtime.monotonicNowMs()
    if (this.#seen?.stamp !== state.stamp) this.#seen = { stamp: state.stamp, sinceMs: nowMs }
    if (nowMs - this.#seen.sinceMs < RESIZE_INTERVAL_MS) return

    // A failed attempt also waits for a whole interval.
    this.#seen = undefined
    await new RankingResize(this.#deps, state, signal).run()
    // More players may have fallen during a long refill, so its duration does not count as idle time.
    this.#usedAtMs += runtime.monotonicNowMs() - nowMs
  }
}
