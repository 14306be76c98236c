interface Connection {
  /** Bytes that the client has not read yet. */
  readonly writableLength: number
  on(event: 'close', listener: () => void): unknown
  destroy(): unknown
}

interface Request<C> {
  readonly socket: C
  readonly headers: Readonly<Record<string, unknown>>
  /** All of it has arrived, read or not. */
  readonly complete: boolean
  on(event: 'end', listener: () => void): unknown
}

interface Response {
  on(event: 'close', listener: () => void): unknown
}

/** A node of a doubly linked ring of connections. The head of the ring has no connection. */
class Place<C> {
  readonly connection: C | undefined
  /** To the last complete request, until it is finished. */
  response: Response | undefined
  /** The last request, until its body is read. */
  unread: { readonly request: Request<C>; readonly response: Response } | undefined
  next: Place<C> = this
  #previous: Place<C> = this

  constructor(connection?: C) {
    this.connection = connection
  }

  leave(): void {
    this.#previous.next = this.next
    this.next.#previous = this.#previous
  }

  moveToEndOf(ring: Place<C>): void {
    this.leave()
    this.#previous = ring.#previous
    this.next = ring
    ring.#previous.next = this
    ring.#previous = this
  }
}

/**
 * Bounds the connections of an HTTP server so that one client cannot lock out the others. Above the limit the connection
 * closes that has been without a complete request for longest. Connections with an unfinished response stay, unless all are
 * such: then the oldest response is cut if its client does not read it. Every event takes constant time.
 */
export class ConnectionLimit<C extends Connection> {
  readonly #max: number
  readonly #onClosed: () => void
  readonly #places = new Map<C, Place<C>>()
  /** Connections without a complete request, oldest first. Finding the first of a `Set` gets slower with deletions. */
  readonly #idle = new Place<C>()
  /** Connections with an unfinished response, oldest first. */
  readonly #answering = new Place<C>()

  constructor(max: number, onClosed: () => void = () => {}) {
    this.#max = max
    this.#onClosed = onClosed
  }

  /** Call this for each new connection. */
  connected(connection: C): void {
    const place = new Place(connection)
    this.#places.set(connection, place)
    place.moveToEndOf(this.#idle)
    connection.on('close', () => this.#forget(connection))
    if (this.#places.size > this.#max) this.#closeOne(place)
  }

  /** Call this for each request, when its headers have arrived. */
  requested(request: Request<C>, response: Response): void {
    const { socket, headers } = request
    const isWhole = headers['transfer-encoding'] === undefined && Number(headers['content-length'] ?? 0) === 0
    if (isWhole) return this.#answer(socket, response)
    const place = this.#places.get(socket)
    if (place) place.unread = { request, response }
    request.on('end', () => this.#answer(socket, response))
  }

  /** The connection no longer counts: it is a WebSocket, which has a limit of its own. */
  release(connection: C): void {
    this.#forget(connection)
  }

  #answer(connection: C, response: Response): void {
    const place = this.#places.get(connection)
    if (!place) return
    if (!place.response) place.moveToEndOf(this.#answering)
    place.response = response
    if (place.unread?.response === response) place.unread = undefined
    response.on('close', () => {
      // Of several pipelined requests the last response counts.
      if (place.response !== response) return
      place.response = undefined
      if (this.#places.has(connection)) place.moveToEndOf(this.#idle)
    })
  }

  #closeOne(newest: Place<C>): void {
    // A request that waits for its turn is complete, although its body is not read yet.
    for (let { unread } = this.#idle.next; unread?.request.complete; { unread } = this.#idle.next)
      this.#answer(unread.request.socket, unread.response)
    const answered = this.#answering.next.connection
    const isStuck = this.#idle.next === newest && answered !== undefined && answered.writableLength > 0
    const longest = isStuck ? answered : this.#idle.next.connection
    if (!longest) return
    this.#forget(longest)
    longest.destroy()
    this.#onClosed()
  }

  #forget(connection: C): void {
    this.#places.get(connection)?.leave()
    this.#places.delete(connection)
  }
}
