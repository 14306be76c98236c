import type { Runtime } from '../../base/runtime-port.ts'
import type { ClientConnection } from './messages.ts'

/** One or two milliseconds of work. */
const REQUESTS_PER_TURN = 16
/** Of a long queue, if that is more: stores write larger groups at a lower cost. */
const SHARE_PER_TURN = 1 / 100
/** A group waits for at most so many new connections. Fewer than it has requests, so that the queue shrinks if each brings one. */
const ACCEPTING_TURNS = REQUESTS_PER_TURN - 1
/** As many as a server has connections. */
export const MAX_WAITING_REQUESTS = 10_000
/** A pipelined request joins only a shorter queue than this, so that one connection cannot fill it. */
export const MAX_AHEAD_OF_PIPELINED = 1_000
/** The requests of a longer queue outlive V8's young generation, so connections are paused from here on. */
export const LONG_QUEUE = 256
/** Of the request timeout. Requests of other connections may keep the queue long. */
const LONGEST_PAUSE_SHARE = 1 / 4

interface Pause {
  readonly connection: ClientConnection
  readonly sinceMs: number
}

/**
 * Begins requests in groups, one in each turn of the event loop, in the order of their arrival. A group passes each step of the
 * pipeline together, which takes less processor time. Small groups keep the turns short: Node accepts one connection in each,
 * so long turns lock out new clients and health probes. New connections go before a group, because no deadline counts their
 * wait in the kernel.
 *
 * A long queue causes backpressure: answered connections are paused, and their next requests wait unread in the kernel.
 */
export class RequestPacer {
  readonly #runtime: Runtime
  readonly #longestPauseMs: number
  readonly #waiting: (() => void)[] = []
  readonly #paused: Pause[] = []
  /** The connections that the last turn resumed, and since when they had been paused. */
  #resumed: ReadonlyMap<ClientConnection, number> | undefined
  #isReleasing = false
  #hasAccepted = false
  #isStopping = false

  constructor(runtime: Runtime, requestTimeoutMs: number) {
    this.#runtime = runtime
    this.#longestPauseMs = requestTimeoutMs * LONGEST_PAUSE_SHARE
  }

  /** Call this for each new connection. */
  connected(): void {
    this.#hasAccepted = true
  }

  hasRoom(isPipelined: boolean): boolean {
    return this.#waiting.length < (isPipelined ? MAX_AHEAD_OF_PIPELINED : MAX_WAITING_REQUESTS)
  }

  /** Call this only if the queue has room. */
  waitForTurn(): Promise<void> {
    if (!this.#isReleasing) void this.#releaseEachTurn()
    return new Promise((resolve) => this.#waiting.push(resolve))
  }

  /** Call this when a request that has waited for its turn is answered. */
  answered(connection: ClientConnection): void {
    if (this.length < LONG_QUEUE || this.#isStopping) return
    if (this.#paused.length >= MAX_WAITING_REQUESTS || connection.isPaused?.()) return
    connection.pause?.()
    this.#paused.push({ connection, sinceMs: this.#runtime.monotonicNowMs() })
  }

  /** Since when a request that is read now may have waited on its paused connection. */
  pausedSinceMs(connection: ClientConnection): number | undefined {
    return this.#resumed?.get(connection)
  }

  /** Reads the paused connections. A server that closes would cut them as idle, with their unread requests. */
  async stopPausing(): Promise<void> {
    this.#isStopping = true
    while (this.#paused.length > 0 || this.#resumed) await this.#runtime.sleep(0)
  }

  /** Waiting requests and paused connections. */
  get length(): number {
    return this.#waiting.length + this.#paused.length
  }

  async #releaseEachTurn(): Promise<void> {
    this.#isReleasing = true
    do {
      await this.#runtime.sleep(0)
      for (let turns = 1; this.#hasAccepted && turns < ACCEPTING_TURNS; turns++) {
        this.#hasAccepted = false
        await this.#runtime.sleep(0)
      }
      const usual = Math.max(REQUESTS_PER_TURN, Math.floor(this.length * SHARE_PER_TURN))
      const released = this.#waiting.splice(0, this.#hasAccepted ? REQUESTS_PER_TURN : usual)
      this.#hasAccepted = false
      for (const begin of released) begin()
      this.#resume(this.#isStopping ? Infinity : usual - this.#waiting.length)
    } while (this.length > 0 || this.#resumed)
    this.#isReleasing = false
  }

  /** Resumes the `wanted` oldest connections, and all whose pause is over. */
  #resume(wanted: number): void {
    this.#resumed = undefined
    if (this.#paused.length === 0) return
    const overMs = this.#runtime.monotonicNowMs() - this.#longestPauseMs
    const firstKept = this.#paused.findIndex(({ sinceMs }, index) => index >= wanted && sinceMs > overMs)
    const ended = this.#paused.splice(0, firstKept < 0 ? Infinity : firstKept)
    this.#resumed = new Map(ended.map(({ connection, sinceMs }) => [connection, sinceMs]))
    for (const { connection } of ended) connection.resume?.()
  }
}
