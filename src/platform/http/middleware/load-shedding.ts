import type { RequestHandler } from 'express'
import type { Logger } from '../../../base/logger-port.ts'
import type { Runtime } from '../../../base/runtime-port.ts'
import type { RequestLocals } from '../locals.ts'
import { RequestRejectedError } from '../problems.ts'

/** One waiting request for each connection that a server accepts. */
export const MAX_QUEUE_LENGTH = 10_000
/** A few milliseconds of work. */
export const REQUESTS_PER_TURN = 16
/** From a long queue, each turn takes this share instead, because stores write larger batches more cheaply. */
const QUEUE_SHARE_PER_TURN = 1 / 100
/** Less than `REQUESTS_PER_TURN`, so that the queue shrinks even if every new connection adds a request. */
const MAX_ACCEPT_TURNS = REQUESTS_PER_TURN - 1
/** A request that has waited longer than this share of its timeout is unlikely to finish in time. */
const MAX_WAIT_SHARE = 1 / 2

export const MIN_IN_FLIGHT_LIMIT = 1_000
/** The in-flight limit is the number of requests that the store completes in this share of the timeout. */
const IN_FLIGHT_SHARE = 1 / 4
const WINDOW_MS = 1_000

/** Shared by all rejections: capturing a stack trace for each one would double its cost. */
const OVERLOADED = new RequestRejectedError(
  'overloaded',
  'The server is overloaded. Nothing was changed; try again.',
)

export interface LoadShedderDeps {
  readonly runtime: Runtime
  readonly log: Logger
  readonly requestTimeoutMs: number
}

/**
 * Admits the requests that use the store, and rejects those that could not finish in time with 503 and `Retry-After`.
 *
 * Requests wait in one bounded queue, and only a few start on each turn of the event loop. Node accepts one connection per turn,
 * so long turns would lock out new clients and health probes. A limit on the requests in flight protects the store.
 */
export class LoadShedder {
  readonly #deps: LoadShedderDeps
  readonly #queue: (() => void)[] = []
  #isDraining = false
  #hasNewConnection = false
  #inFlight = 0
  #inFlightLimit = MIN_IN_FLIGHT_LIMIT
  #window = { startedAtMs: -Infinity, completed: 0, hasWarned: false }

  constructor(deps: LoadShedderDeps) {
    this.#deps = deps
  }

  /** Goes after the body parser, so that slow uploads cannot take the slots of other clients. */
  readonly middleware: RequestHandler = async (req, res, next) => {
    // A forwarded request has already waited in main's queue.
    await (res.locals.isForwarded ? this.detectDisconnects() : this.#waitInQueue(res.locals))
    if (res.closed || !req.socket.writable) this.#shed(res.locals, false)
    const release = this.acquire(res.locals)
    // The slot is free as soon as the handler ends the response. Otherwise, clients that never read could hold all slots.
    const onDone = () => {
      res.off('prefinish', onDone).off('close', onDone)
      release(res.writableEnded && res.statusCode < 500)
    }
    res.on('prefinish', onDone).on('close', onDone)
    next()
  }

  /** Takes an in-flight slot or throws `overloaded`. Returns the function that releases the slot. */
  acquire(locals: RequestLocals): (succeeded: boolean) => void {
    if (this.#isFull()) this.#shed(locals)
    this.#inFlight += 1
    return (succeeded) => {
      this.#inFlight -= 1
      if (succeeded) this.#window.completed += 1
    }
  }

  /**
   * After a freeze, a server reads starts that main has long since sent elsewhere. Running one could create a second session. The
   * end of its connection is right behind it in the socket buffer, and Node has read that two turns later.
   */
  async detectDisconnects(): Promise<void> {
    await this.#nextTurn()
    await this.#nextTurn()
  }

  /** Call this for each new connection. */
  connectionAccepted(): void {
    this.#hasNewConnection = true
  }

  async #waitInQueue(locals: RequestLocals): Promise<void> {
    const { runtime, requestTimeoutMs } = this.#deps
    if (this.#queue.length >= MAX_QUEUE_LENGTH || this.#isFull()) this.#shed(locals)
    const queuedAtMs = runtime.monotonicNowMs()
    await new Promise<void>((resolve) => {
      this.#queue.push(resolve)
      if (!this.#isDraining) void this.#drain()
    })
    const waitedMs = runtime.monotonicNowMs() - queuedAtMs
    if (waitedMs > requestTimeoutMs * MAX_WAIT_SHARE) this.#shed(locals)
    locals.timeoutMs = requestTimeoutMs - waitedMs
  }

  async #drain(): Promise<void> {
    this.#isDraining = true
    while (this.#queue.length > 0) {
      await this.#nextTurn()
      // New connections go first, because no deadline limits their wait in the kernel's backlog.
      for (let turn = 1; this.#hasNewConnection && turn < MAX_ACCEPT_TURNS; turn++) {
        this.#hasNewConnection = false
        await this.#nextTurn()
      }
      const share = this.#hasNewConnection ? 0 : Math.floor(this.#queue.length * QUEUE_SHARE_PER_TURN)
      this.#hasNewConnection = false
      for (const start of this.#queue.splice(0, Math.max(REQUESTS_PER_TURN, share))) start()
    }
    this.#isDraining = false
  }

  #nextTurn(): Promise<void> {
    return this.#deps.runtime.sleep(0)
  }

  #isFull(): boolean {
    const { runtime, requestTimeoutMs } = this.#deps
    const nowMs = runtime.monotonicNowMs()
    const elapsedMs = nowMs - this.#window.startedAtMs
    if (elapsedMs >= WINDOW_MS) {
      const perMs = this.#window.completed / elapsedMs
      this.#inFlightLimit = Math.max(MIN_IN_FLIGHT_LIMIT, perMs * requestTimeoutMs * IN_FLIGHT_SHARE)
      this.#window = { startedAtMs: nowMs, completed: 0, hasWarned: false }
    }
    return this.#inFlight >= this.#inFlightLimit
  }

  #shed(locals: RequestLocals, isOverloaded = true): never {
    locals.wasShed = true
    if (isOverloaded && !this.#window.hasWarned) {
      this.#window.hasWarned = true
      this.#deps.log.warn('the server is overloaded and is rejecting some requests with 503')
    }
    throw OVERLOADED
  }
}
