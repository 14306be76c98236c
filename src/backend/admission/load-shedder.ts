import type { Request, RequestHandler, Response } from 'express'
import { OverloadedError } from '../../base/errors.ts'
import type { Runtime } from '../../base/runtime-port.ts'
import type { RequestLocals } from '../../platform/http/locals.ts'
import { LimitError } from './admission.ts'
import { MAX_DOWNLOAD_WAIT_MS, MAX_IDLE_WAIT_RATIO, MAX_WAIT_RATIO } from './deadlines.ts'

/** Matches the server's default connection limit, so that every connection can queue one request. */
export const MAX_QUEUE_LENGTH = 10_000
/** The number of queued requests to start per event loop turn. Starting this many takes a few milliseconds. */
export const REQUESTS_PER_TURN = 16
/**
 * When the queue is long, this fraction of the queued requests starts in each event loop turn. Requests that start
 * together share one write to the store, and larger writes are more efficient.
 */
const QUEUE_RATIO_PER_TURN = 1 / 100
/** A long queue of sockets gets a larger share of each turn, or the players who are back would delay the rest. */
const SOCKET_RATIO_PER_TURN = 1 / 12
/** Admitting a socket takes a millisecond or two, and clients reconnect if a long turn makes their pongs late. */
export const MAX_SOCKETS_PER_TURN = 96
/**
 * Between two batches of requests, the server accepts connections for at most this many event loop turns. The value is
 * less than `REQUESTS_PER_TURN`, so that the queue shrinks even if every turn adds a request.
 */
const MAX_ACCEPT_TURNS = REQUESTS_PER_TURN - 1
/** A download sends at most 64 KiB per event loop turn, however large its file is. */
export const MAX_DOWNLOADS_UNDER_LOAD = 16

const REQUEST_SHED = new LimitError('overloaded', 'request_queue')
const DOWNLOAD_SHED = new LimitError('overloaded', 'download_queue')
const SENDER_LEFT = new OverloadedError('the sender disconnected before the request could run')

export function hasDisconnected(req: Request, res: Response): boolean {
  return res.closed || !req.socket.writable
}

export interface LoadShedderDeps {
  readonly runtime: Runtime
  readonly requestTimeoutMs: number
}

interface WaitingDownload {
  readonly res: Response
  readonly shedAtMs: number
  readonly resume: () => void
}

/**
 * Protects the event loop from a flood of requests. Requests that cannot finish in time get 503 with `Retry-After`.
 *
 * Requests wait in a bounded queue, and only a few start per event loop turn. Node accepts only a few connections per
 * turn, so long turns would lock out new clients and health probes.
 */
export class LoadShedder {
  readonly #deps: LoadShedderDeps
  readonly #queue: (() => void)[] = []
  readonly #highPriorityQueue: (() => void)[] = []
  readonly #lowPriorityQueue: { readonly shedAtMs: number; readonly resume: () => void }[] = []
  /** `MAX_WEBSOCKETS` bounds this queue, because a socket leaves it when it closes. */
  readonly #socketQueue = new Map<object, () => void>()
  readonly #downloadQueue: WaitingDownload[] = []
  /** The downloads that have started, until their responses close. */
  readonly #downloads = new Set<Response>()
  #isDraining = false
  #newConnections = 0

  constructor(deps: LoadShedderDeps) {
    this.#deps = deps
  }

  /** Mount this after the body parser, so that requests enter the queue only when they are ready to run. */
  readonly middleware: RequestHandler = async (req, res, next) => {
    await this.admit(res.locals, () => hasDisconnected(req, res))
    next()
  }

  /** Resolves when the request may run, and rejects if it is shed or its sender has disconnected. */
  async admit(locals: RequestLocals, isDisconnected: () => boolean): Promise<void> {
    // Forwarded requests skip the queue, because they have already waited in the main server's queue.
    await (locals.isForwarded ? this.#detectDisconnects() : this.#waitInQueue(locals))
    if (isDisconnected()) throw SENDER_LEFT
  }

  /**
   * Resolves when a move may run. This wait has no deadline of its own.
   *
   * It is rejected if its queue is full, or if its sender had left before it was read. That happens after a freeze,
   * when the player has long since sent the move to another server.
   */
  async admitMove(
    isDisconnected: () => boolean,
    { hasPriority }: { readonly hasPriority: boolean },
  ): Promise<void> {
    const queue = hasPriority ? this.#highPriorityQueue : this.#queue
    if (queue.length >= MAX_QUEUE_LENGTH) throw REQUEST_SHED

    const admitted = this.#wait((resume) => queue.push(resume))
    await this.#nextTurn()
    if (isDisconnected()) throw SENDER_LEFT
    await admitted
  }

  /**
   * Resolves when a match's timer may fire. After a long turn of the event loop, hundreds of timers can be due, and
   * firing them all at once would make the next turn even longer. Each match has only one, which bounds the queue.
   */
  admitTimer(): Promise<void> {
    return this.#wait((resume) => this.#highPriorityQueue.push(resume))
  }

  /** Resolves when a new socket may load its player. It has no deadline, because a rejected player would reconnect. */
  admitSocket(socket: object): Promise<void> {
    return this.#wait((resume) => this.#socketQueue.set(socket, resume))
  }

  /** Ends the socket's wait. */
  releaseSocket(socket: object): void {
    this.#socketQueue.get(socket)?.()
    this.#socketQueue.delete(socket)
  }

  readonly lowPriorityMiddleware: RequestHandler = async (_req, _res, next) => {
    await this.admitWhenIdle()
    next()
  }

  /** Resolves when no other request is waiting. Such a request is shed sooner than others. */
  async admitWhenIdle(): Promise<void> {
    const { runtime, requestTimeoutMs } = this.#deps
    if (this.#lowPriorityQueue.length >= MAX_QUEUE_LENGTH) throw REQUEST_SHED

    const shedAtMs = runtime.monotonicNowMs() + requestTimeoutMs * MAX_IDLE_WAIT_RATIO
    await this.#wait((resume) => this.#lowPriorityQueue.push({ shedAtMs, resume }))
    if (runtime.monotonicNowMs() >= shedAtMs) throw REQUEST_SHED
  }

  /**
   * Admits a request for a page or one of its files. A player who reloads needs these to return to their match, so they
   * cannot wait for an overloaded server to become idle. In the backlog, a flood of them would crowd out API requests
   * and make every turn long. They therefore have their own queue, and only a few run while other requests are waiting.
   */
  readonly downloadMiddleware: RequestHandler = async (req, res, next) => {
    // A game's file in /assets passes this middleware twice.
    if (this.#downloads.has(res)) return next()
    if (this.#downloadQueue.length >= MAX_QUEUE_LENGTH) throw DOWNLOAD_SHED

    const shedAtMs = this.#deps.runtime.monotonicNowMs() + MAX_DOWNLOAD_WAIT_MS
    // The connection would otherwise be closed for its silence while the download waits.
    const { timeout: stalledMs = 0 } = req.socket
    res.setTimeout(0)
    await this.#wait((resume) => this.#downloadQueue.push({ res, shedAtMs, resume }))
    res.setTimeout(stalledMs)

    if (!this.#downloads.has(res)) throw DOWNLOAD_SHED
    next()
  }

  /**
   * Waits two event loop turns. Node needs that long to notice that a request's sender has already disconnected.
   *
   * The wait prevents duplicate sessions. While this process is paused, the main server may abandon a start request and
   * retry it on another server. The abandoned request is still in the socket buffer when this process resumes.
   */
  async #detectDisconnects(): Promise<void> {
    await this.#nextTurn()
    await this.#nextTurn()
  }

  /** Call this for each new connection. */
  connectionAccepted(): void {
    this.#newConnections += 1
  }

  async #waitInQueue(locals: RequestLocals): Promise<void> {
    const { runtime, requestTimeoutMs } = this.#deps
    if (this.#queue.length >= MAX_QUEUE_LENGTH) throw REQUEST_SHED
    const queuedAtMs = runtime.monotonicNowMs()
    await this.#wait((resume) => this.#queue.push(resume))
    const waitedMs = runtime.monotonicNowMs() - queuedAtMs
    if (waitedMs > requestTimeoutMs * MAX_WAIT_RATIO) throw REQUEST_SHED
    locals.timeoutMs = requestTimeoutMs - waitedMs
  }

  #wait(enqueue: (resume: () => void) => void): Promise<void> {
    return new Promise((resolve) => {
      enqueue(resolve)
      if (!this.#isDraining) void this.#drainQueue()
    })
  }

  async #drainQueue(): Promise<void> {
    this.#isDraining = true
    while (this.#hasWork) {
      await this.#nextTurn()
      // Accept new connections before starting the backlog. No deadline applies to a connection while it waits in the
      // kernel's queue.
      for (let turn = 1; this.#newConnections > 0 && turn < MAX_ACCEPT_TURNS; turn++) {
        this.#startBatch(this.#highPriorityQueue)
        // Several listeners can add requests much faster than one.
        if (this.#newConnections > 1) this.#startBatch(this.#queue)
        // Otherwise, a steady stream of new connections would keep a page's files waiting.
        this.#startDownloads(true)
        this.#newConnections = 0
        await this.#nextTurn()
      }
      this.#startBatch(this.#highPriorityQueue)
      this.#startBatch(this.#queue)
      this.#admitSockets()
      this.#newConnections = 0
      this.#startDownloads(this.#waitingCount > 0)
      this.#resumeLowPriority()
    }
    this.#isDraining = false
  }

  #startBatch(queue: (() => void)[]): void {
    const size = this.#newConnections > 0 ? 0 : Math.floor(queue.length * QUEUE_RATIO_PER_TURN)
    for (const start of queue.splice(0, Math.max(REQUESTS_PER_TURN, size))) start()
  }

  #admitSockets(): void {
    const share = Math.min(MAX_SOCKETS_PER_TURN, this.#socketQueue.size * SOCKET_RATIO_PER_TURN)
    const batch = this.#socketQueue.keys().take(Math.max(REQUESTS_PER_TURN, share))
    for (const socket of batch) this.releaseSocket(socket)
  }

  #startDownloads(isUnderLoad: boolean): void {
    if (this.#downloadQueue.length === 0) return

    const nowMs = this.#deps.runtime.monotonicNowMs()
    // A download that waits for a slow client costs no time, and must not keep the others from starting. Node reports
    // no need to drain once a response has ended, even if the client never reads its last bytes.
    const sending = this.#downloads.values().filter((res) => !res.writableNeedDrain && !res.writableEnded)
    let room = isUnderLoad ? MAX_DOWNLOADS_UNDER_LOAD - sending.toArray().length : Infinity

    for (const { res, shedAtMs, resume } of this.#downloadQueue.slice(0, REQUESTS_PER_TURN)) {
      if (nowMs < shedAtMs && !res.closed) {
        if (room-- <= 0) return
        this.#downloads.add(res.once('close', () => this.#downloads.delete(res)))
      }
      this.#downloadQueue.shift()
      resume()
    }
  }

  get #hasWork(): boolean {
    const others = this.#socketQueue.size + this.#downloadQueue.length + this.#lowPriorityQueue.length
    return this.#waitingCount + others > 0
  }

  get #waitingCount(): number {
    return this.#highPriorityQueue.length + this.#queue.length
  }

  /** While other requests are waiting, resumes only the requests that will be rejected. */
  #resumeLowPriority(): void {
    const nowMs = this.#deps.runtime.monotonicNowMs()
    for (const { shedAtMs, resume } of this.#lowPriorityQueue.slice(0, REQUESTS_PER_TURN)) {
      if (this.#waitingCount > 0 && nowMs < shedAtMs) return
      this.#lowPriorityQueue.shift()
      resume()
    }
  }

  #nextTurn(): Promise<void> {
    return this.#deps.runtime.sleep(0)
  }
}
