import type { Runtime } from '../../base/runtime-port.ts'

/** A starting server cannot know whether the store has just been down, so it assumes an outage of this length. */
const ASSUMED_OUTAGE_MS = 30_000
/** A longer gap between two renewals means that the machine was suspended, or that the cluster's time has jumped. */
const MAX_GAP_MS = 6_000

/**
 * Keeps an outage of the store from counting against the session TTL. Keep-alives cannot be saved during an outage, so
 * a connected player's session looks abandoned. Expiry therefore pauses while this server's lease renewals fail or
 * stop, and afterward for just as long, up to one TTL.
 */
export class ExpiryPause {
  readonly #ttlMs: number
  readonly #runtime: Runtime
  #renewedAtMs: number
  #remainingMs: number
  #isFailing = false

  constructor(ttlMs: number, runtime: Runtime) {
    this.#ttlMs = ttlMs
    this.#runtime = runtime
    this.#renewedAtMs = runtime.wallNowMs()
    this.#remainingMs = Math.min(ttlMs, ASSUMED_OUTAGE_MS)
  }

  get isActive(): boolean {
    const gapMs = this.#gapMs
    return this.#isFailing || gapMs > MAX_GAP_MS || gapMs < this.#remainingMs
  }

  recordRenewal(hasSucceeded: boolean): void {
    if (hasSucceeded) {
      // If an outage interrupted an earlier pause, players still need the rest of that pause.
      const changeMs = this.#isFailing || this.#gapMs > MAX_GAP_MS ? this.#gapMs : -this.#gapMs
      this.#remainingMs = Math.max(0, Math.min(this.#ttlMs, this.#remainingMs + changeMs))
      this.#renewedAtMs = this.#runtime.wallNowMs()
    }
    this.#isFailing = !hasSucceeded
  }

  /** Uses wall time, because the monotonic clock stands still while a machine is suspended. */
  get #gapMs(): number {
    return Math.abs(this.#runtime.wallNowMs() - this.#renewedAtMs)
  }
}
