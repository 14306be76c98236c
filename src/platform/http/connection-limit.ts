import type { IncomingMessage } from 'node:http'
import { hasBody } from './headers.ts'

interface Connection {
  /** The number of bytes that are queued for the client. */
  readonly writableLength: number
  on(event: 'close', listener: () => void): unknown
  destroy(): unknown
}

interface Request<C> extends Pick<IncomingMessage, 'headers'> {
  readonly socket: C
  on(event: 'end', listener: () => void): unknown
}

interface Response {
  readonly closed: boolean
  on(event: 'close', listener: () => void): unknown
}

/** A node in a circular doubly linked list. Each list starts with a sentinel node, which has no connection. */
class ListNode<C> {
  readonly connection: C | undefined
  /** The unfinished response to the last request that was fully received. Undefined if the connection is idle. */
  response: Response | undefined
  next: ListNode<C> = this
  #previous: ListNode<C> = this

  constructor(connection?: C) {
    this.connection = connection
  }

  unlink(): void {
    this.#previous.next = this.next
    this.next.#previous = this.#previous
  }

  moveToEnd(list: ListNode<C>): void {
    this.unlink()
    this.#previous = list.#previous
    this.next = list
    list.#previous.next = this
    list.#previous = this
  }
}

/**
 * Limits the number of connections to an HTTP server, so that one client cannot lock out other clients by holding
 * connections open (Slowloris). Every operation takes constant time.
 *
 * A connection is busy from the time a request is fully received until the response is sent. At all other times, the
 * connection is idle.
 *
 * When a new connection exceeds the limit, one connection is closed. The order of preference is:
 * 1. The connection that has been idle the longest.
 * 2. The oldest busy connection, if its client is not reading.
 * 3. The new connection.
 */
export class ConnectionLimit<C extends Connection> {
  readonly #max: number
  readonly #onEvicted: () => void
  readonly #nodes = new Map<C, ListNode<C>>()
  // Both lists are ordered oldest first. A Set would be too slow, because reading its first element takes longer after
  // each deletion.
  readonly #idle = new ListNode<C>()
  readonly #busy = new ListNode<C>()

  constructor(max: number, onEvicted: () => void = () => {}) {
    this.#max = max
    this.#onEvicted = onEvicted
  }

  /**
   * Call this for each new connection.
   * If the process is low on open files, a connection is evicted even below the limit.
   */
  connected(connection: C, isLowOnFiles = false): void {
    const node = new ListNode(connection)
    this.#nodes.set(connection, node)
    node.moveToEnd(this.#idle)
    connection.on('close', () => this.release(connection))
    if (this.#nodes.size > this.#max || isLowOnFiles) this.#evictConnection(node)
  }

  /** Call this when a request's headers have arrived. */
  requested(request: Request<C>, response: Response): void {
    const { socket } = request
    if (hasBody(request)) request.on('end', () => this.#markBusy(socket, response))
    else this.#markBusy(socket, response)
  }

  /** Stops counting a connection, for example because it became a WebSocket. WebSockets have their own limit. */
  release(connection: C): void {
    this.#nodes.get(connection)?.unlink()
    this.#nodes.delete(connection)
  }

  #markBusy(connection: C, response: Response): void {
    const node = this.#nodes.get(connection)
    // If the request was rejected early, the response can close before the request body has fully arrived.
    if (!node || response.closed) return
    if (!node.response) node.moveToEnd(this.#busy)
    node.response = response
    response.on('close', () => {
      // With pipelining, the connection stays busy until its last response is sent.
      if (node.response !== response) return
      node.response = undefined
      if (this.#nodes.has(connection)) node.moveToEnd(this.#idle)
    })
  }

  #evictConnection(newest: ListNode<C>): void {
    const oldestBusy = this.#busy.next.connection
    const isStalled = this.#idle.next === newest && oldestBusy !== undefined && oldestBusy.writableLength > 0
    const evictedConnection = isStalled ? oldestBusy : this.#idle.next.connection
    if (!evictedConnection) return
    this.release(evictedConnection)
    evictedConnection.destroy()
    this.#onEvicted()
  }
}
