/**
 * Limits how fast a node may change its own keys, so that the mesh can follow: the flow control of van Renesse, Dumitriu, Gough
 * and Thomas, "Efficient Reconciliation and Flow Control for Anti-Entropy Protocols" (2008). Digests of peers show how many
 * changes they still miss. Additive increase while they keep up, multiplicative decrease when the backlog exceeds its limit and
 * does not shrink. Changes above the rate are queued, one value per key.
 */
export interface UpdateRateOptions {
  /** Changes per second, also at the start. */
  readonly maxPerSecond: number
  readonly minPerSecond: number
  /** Added per interval while peers keep up. */
  readonly stepPerSecond: number
  /** Capacity of the token bucket. */
  readonly burst: number
  /** A peer that misses more changes has fallen behind. */
  readonly backlogLimit: number
  readonly intervalMs: number
}

const DECREASE_FACTOR = 0.5
/** One token minus rounding errors. Otherwise a difference below the clock's resolution would cause endless wake-ups. */
const WHOLE_TOKEN = 1 - 1e-6

export class UpdateRate {
  readonly #options: UpdateRateOptions
  #perSecond: number
  #tokens: number
  #refilledMs: number
  #adaptedMs: number
  /** The worst backlog in this interval and in the previous one. */
  #worst = 0
  #previousWorst = 0

  constructor(options: UpdateRateOptions, nowMs: number) {
    this.#options = options
    this.#perSecond = options.maxPerSecond
    this.#tokens = options.burst
    this.#refilledMs = nowMs
    this.#adaptedMs = nowMs
  }

  get perSecond(): number {
    return this.#perSecond
  }

  /** Takes a token. Returns false if there is none. */
  take(nowMs: number): boolean {
    this.#refill(nowMs)
    if (this.#tokens < WHOLE_TOKEN) return false
    this.#tokens--
    return true
  }

  nextMs(nowMs: number): number {
    this.#refill(nowMs)
    return this.#tokens >= WHOLE_TOKEN ? nowMs : nowMs + ((1 - this.#tokens) / this.#perSecond) * 1000
  }

  /** A peer's digest shows that it misses so many changes. */
  recordBacklog(changes: number): void {
    this.#worst = Math.max(this.#worst, changes)
  }

  /** Adapts the rate once per interval. */
  adapt(nowMs: number): void {
    if (nowMs - this.#adaptedMs < this.#options.intervalMs) return
    this.#refill(nowMs)
    this.#adaptedMs = nowMs
    const { minPerSecond, maxPerSecond, stepPerSecond, backlogLimit } = this.#options
    if (this.#worst <= backlogLimit) {
      this.#perSecond = Math.min(maxPerSecond, this.#perSecond + stepPerSecond)
    } else if (this.#worst >= this.#previousWorst) {
      this.#perSecond = Math.max(minPerSecond, this.#perSecond * DECREASE_FACTOR)
    }
    this.#previousWorst = this.#worst
    this.#worst = 0
  }

  #refill(nowMs: number): void {
    const elapsedMs = Math.max(0, nowMs - this.#refilledMs)
    this.#refilledMs = nowMs
    this.#tokens = Math.min(this.#options.burst, this.#tokens + (elapsedMs / 1000) * this.#perSecond)
  }
}

/** A change of the own key space that waits for a token. */
export type QueuedWrite =
  | { readonly kind: 'set'; readonly key: string; readonly type: number; readonly bytes: Uint8Array }
  | { readonly kind: 'delete'; readonly key: string }

/** Queued changes: the latest per key, in the order of the keys' first change, for at most `limit` keys. */
export class QueuedWrites {
  readonly #limit: number
  readonly #byKey = new Map<string, QueuedWrite>()

  constructor(limit: number) {
    this.#limit = limit
  }

  get size(): number {
    return this.#byKey.size
  }

  /** Returns false if the queue is full. */
  add(write: QueuedWrite): boolean {
    if (this.#byKey.size >= this.#limit && !this.#byKey.has(write.key)) return false
    this.#byKey.set(write.key, write)
    return true
  }

  take(): QueuedWrite | undefined {
    for (const [key, write] of this.#byKey) {
      this.#byKey.delete(key)
      return write
    }
    return undefined
  }
}
