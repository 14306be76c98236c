/** A server without much load accepts this many requests at once. */
const LEAST_LIMIT = 1_000
/** The longest wait for the store, as a share of the request timeout. */
const WAITING_SHARE = 1 / 4
/** A request that has waited longer to begin is refused: the store may not answer it in the rest of its time. */
export const LATEST_BEGIN_SHARE = 1 / 2
/** How long a client that insists waits at most: its refusal still comes within the request timeout. */
const PENALTY_SHARE = 4 / 5
const PERIOD_MS = 1_000
export const LONGEST_RETRY_SECONDS = 10

/**
 * Limits the requests that use the session store at once, to those that it can answer well within the request timeout. Without
 * a limit an overloaded server works on requests whose time is up, and hardly any is answered in time.
 */
export class StoreLimit {
  readonly #longestWaitMs: number
  readonly #longestPenaltyMs: number
  #limit = LEAST_LIMIT
  #perSecond = LEAST_LIMIT
  #underWay = 0
  #periodBeganAtMs = -Infinity
  #answered = 0
  #refused = 0
  /** When the client that was refused last should ask again. */
  #lastTurnAtMs = -Infinity
  /** By connection: until when a client that does not wait by itself is made to wait. */
  readonly #heldUntilMs = new WeakMap<object, number>()

  constructor(requestTimeoutMs: number) {
    this.#longestWaitMs = requestTimeoutMs * WAITING_SHARE
    this.#longestPenaltyMs = requestTimeoutMs * PENALTY_SHARE
  }

  isFull(nowMs: number): boolean {
    const periodMs = nowMs - this.#periodBeganAtMs
    if (periodMs >= PERIOD_MS) {
      const answeredPerMs = this.#answered / periodMs
      this.#limit = Math.max(LEAST_LIMIT, answeredPerMs * this.#longestWaitMs)
      this.#perSecond = Math.max(LEAST_LIMIT, answeredPerMs * 1000)
      this.#periodBeganAtMs = nowMs
      this.#answered = this.#refused = 0
    }
    return this.#underWay >= this.#limit
  }

  /** Whether the request may use the store. If so, `leave` has to follow. */
  tryEnter(nowMs: number): boolean {
    if (this.isFull(nowMs)) return false
    this.#underWay += 1
    return true
  }

  leave(isAnswered: boolean): void {
    this.#underWay -= 1
    if (isAnswered) this.#answered += 1
  }

  /**
   * Counts a refusal. Returns after how many seconds the client should ask again: each gets a turn of its own, as the server
   * can answer them. If they all came back at once, most would be refused again.
   */
  reject(nowMs: number, connection?: object): number {
    this.#refused += 1
    const turnInMs = Math.max(0, this.#lastTurnAtMs - nowMs) + 1000 / this.#perSecond
    const seconds = Math.min(LONGEST_RETRY_SECONDS, Math.ceil(turnInMs / 1000))
    this.#lastTurnAtMs = nowMs + Math.min(LONGEST_RETRY_SECONDS * 1000, turnInMs)
    if (connection)
      this.#heldUntilMs.set(connection, nowMs + Math.min(seconds * 1000, this.#longestPenaltyMs))
    return seconds
  }

  /** True for one refusal per second: a log line for each would add to the load. */
  get isFirstRejection(): boolean {
    return this.#refused === 1
  }

  /**
   * How long a client that comes too early has to wait on its connection: to refuse it again would take the time of others.
   * It does not wait if the store has room for it and for the `queued` requests before it.
   */
  penaltyMs(nowMs: number, connection: object, queued = 0): number {
    if (this.#underWay + queued < this.#limit) return 0
    return Math.max(0, (this.#heldUntilMs.get(connection) ?? 0) - nowMs)
  }
}
