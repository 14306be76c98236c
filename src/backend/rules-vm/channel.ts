/** For each direction, and several times the size of the largest message. Pages that are never written use no memory. */
const CAPACITY_BYTES = 4 * 1024 * 1024
const HEADER_BYTES = 12
/** The header names the side whose turn it is, followed by the length of each side's incoming message. */
const TURN = 0
const SIDES = { server: 1, worker: 2 }

/**
 * Passes JSON messages between two threads that take turns. Unlike a message port, it lets a thread block until its turn.
 * A message stays available until its recipient has responded, so a timeout can interrupt either method anywhere.
 */
export class Channel<Sent, Received> {
  readonly buffer: SharedArrayBuffer
  readonly #self: number
  readonly #other: number
  readonly #header: Int32Array
  readonly #incoming: Buffer
  readonly #outgoing: Buffer

  constructor(side: keyof typeof SIDES, buffer = new SharedArrayBuffer(HEADER_BYTES + 2 * CAPACITY_BYTES)) {
    const inboxOf = (recipient: number) =>
      Buffer.from(buffer, HEADER_BYTES + (recipient - 1) * CAPACITY_BYTES, CAPACITY_BYTES)

    this.buffer = buffer
    this.#self = SIDES[side]
    this.#other = side === 'server' ? SIDES.worker : SIDES.server
    this.#header = new Int32Array(buffer, 0, 3)
    this.#incoming = inboxOf(this.#self)
    this.#outgoing = inboxOf(this.#other)
  }

  send(message: Sent): void {
    this.#header[this.#other] = this.#outgoing.write(JSON.stringify(message))
    Atomics.store(this.#header, TURN, this.#other)
    Atomics.notify(this.#header, TURN)
  }

  /** Returns undefined after the timeout. */
  receive(timeoutMs: number): Received | undefined {
    for (let isLate = false; ;) {
      const turn = Atomics.load(this.#header, TURN)
      if (turn === this.#self) return JSON.parse(this.#incoming.toString('utf8', 0, this.#header[turn]))
      if (isLate) return undefined

      // The notification of the previous message can arrive late, and end one wait early.
      isLate = Atomics.wait(this.#header, TURN, turn, timeoutMs) === 'timed-out'
    }
  }
}
