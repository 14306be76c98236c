const MAX_TOKENS = 10
/** The slow refill lets a client with an empty budget reconnect eventually. */
const MS_PER_TOKEN = 5_000
/** Optional work costs more, and leaves some tokens for retries and reconnects. */
const OPTIONAL_COST = 2
const RESERVED_TOKENS = 4
/**
 * How long a `busy` message stays valid. The client sends no pings meanwhile, so a longer time would keep a player on a
 * server that froze while it was busy.
 */
const BUSY_MS = 4_000

/**
 * A token bucket for all the work that a client creates on its own: connection attempts, retries, hedged requests and
 * polls. All of it costs tokens, so a slow store cannot make the client multiply its load. The first attempt of a call
 * that the game makes is free.
 */
export class RetryBudget {
  #tokens = MAX_TOKENS
  #refilledAtMs = Date.now()
  #busyAtMs = -Infinity

  /** True for 4 s after a `busy` message, which means that the server works, but that it or the store is overloaded. */
  get isBusy(): boolean {
    // The wall clock can jump backward.
    return Math.abs(Date.now() - this.#busyAtMs) < BUSY_MS
  }

  markBusy(): void {
    this.#busyAtMs = Date.now()
  }

  /** Takes `cost` tokens, unless that would leave fewer than `reserved`. */
  trySpend(cost = 1, reserved = 0): boolean {
    const nowMs = Date.now()
    this.add(Math.max(0, nowMs - this.#refilledAtMs) / MS_PER_TOKEN)
    this.#refilledAtMs = nowMs
    if (this.#tokens < reserved + cost) return false
    this.#tokens -= cost
    return true
  }

  /** Pays for work that would only make the client faster, such as a hedged request. */
  trySpendOnOptional(): boolean {
    return !this.isBusy && this.trySpend(OPTIONAL_COST, RESERVED_TOKENS)
  }

  add(tokens: number): void {
    this.#tokens = Math.min(MAX_TOKENS, this.#tokens + tokens)
  }
}
