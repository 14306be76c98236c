import type { Runtime } from '../base/runtime-port.ts'

/** One or two milliseconds of work. */
const REQUESTS_PER_TURN = 16
/** Of a long queue, if that is more: stores write larger groups at a lower cost. */
const SHARE_PER_TURN = 1 / 100
/** After a new connection, because more may wait. More than one, so that the queue shrinks if each connection brings a request. */
const REQUESTS_PER_ACCEPTING_TURN = 4
/** As many as a server has connections. */
export const MAX_WAITING_REQUESTS = 10_000

/**
 * Keeps the turns of the event loop short: each begins a few requests, and the others wait in the order of their arrival. Node
 * accepts one connection in each turn, so turns that begin thousands of requests lock out new clients and health probes.
 */
export class RequestPacer {
  readonly #runtime: Runtime
  readonly #waiting: (() => void)[] = []
  #begun = 0
  #hasAccepted = false

  constructor(runtime: Runtime) {
    this.#runtime = runtime
  }

  /** Call this for each new connection. */
  connected(): void {
    this.#hasAccepted = true
  }

  /** Whether a request may begin in this turn. */
  tryBegin(): boolean {
    if (this.#waiting.length > 0 || this.#begun >= REQUESTS_PER_TURN) return false
    this.#begun += 1
    if (this.#begun === 1) void this.#releaseEachTurn()
    return true
  }

  get isFull(): boolean {
    return this.#waiting.length >= MAX_WAITING_REQUESTS
  }

  /** Call this right after `tryBegin` has failed, unless the queue is full. */
  waitForTurn(): Promise<void> {
    return new Promise((resolve) => this.#waiting.push(resolve))
  }

  async #releaseEachTurn(): Promise<void> {
    while (this.#begun > 0) {
      await this.#runtime.sleep(0)
      const usual = Math.max(REQUESTS_PER_TURN, Math.floor(this.#waiting.length * SHARE_PER_TURN))
      const released = this.#waiting.splice(0, this.#hasAccepted ? REQUESTS_PER_ACCEPTING_TURN : usual)
      this.#hasAccepted = false
      this.#begun = released.length
      for (const begin of released) begin()
    }
  }
}
