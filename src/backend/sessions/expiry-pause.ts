import type { Runtime } from '../../base/runtime-port.ts'

/** A starting server cannot know whether the store has just been down, so it assumes an outage of this length. */
const ASSUMED_OUTAGE_MS = 30_000

/**
 * Keeps an outage of the store from counting against the session TTL. Keep-alives cannot be saved during an outage, so
 * a connected player's session looks abandoned. Expiry therefore pauses while this server's lease renewals fail, and
 * afterward for as long as they failed, up to one TTL.
 */
export class ExpiryPause {
  readonly #ttlMs: number
  readonly #runtime: Runtime
  #renewedAtMs: number
  #endsAtMs: number
  #isFailing = false

  constructor(ttlMs: number, runtime: Runtime) {
    this.#ttlMs = ttlMs
    this.#runtime = runtime
    this.#renewedAtMs = runtime.monotonicNowMs()
    this.#endsAtMs = this.#renewedAtMs + Math.min(ttlMs, ASSUMED_OUTAGE_MS)
  }

  get isActive(): boolean {
    return this.#isFailing || this.#runtime.monotonicNowMs() < this.#endsAtMs
  }

  recordRenewal(hasSucceeded: boolean): void {
    const nowMs = this.#runtime.monotonicNowMs()
    if (hasSucceeded && this.#isFailing) {
      const outageMs = nowMs - this.#renewedAtMs
      // If this outage interrupted an earlier pause, players still need the rest of that pause.
      const remainingMs = Math.max(0, this.#endsAtMs - this.#renewedAtMs)
      this.#endsAtMs = nowMs + Math.min(this.#ttlMs, outageMs + remainingMs)
    }
    if (hasSucceeded) this.#renewedAtMs = nowMs
    this.#isFailing = !hasSucceeded
  }
}
