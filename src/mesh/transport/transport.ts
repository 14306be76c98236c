/** The "host:port" address that a node advertises. Higher layers use it to identify the node. */
export type Address = string

/** Probes are always sent ahead of bulk frames. */
export type Priority = 'probe' | 'bulk'

/** The reason that is reported when an exception in this process closes a link. */
export const INTERNAL_ERROR = 'internal_error'

export interface TransportHandler {
  /** Called with each complete frame. `from` is the peer's advertised address. */
  onFrame(from: Address, frame: Uint8Array): void
  /** Called when frames to this address are lost, or when a failed connection attempt delays them. */
  onUnreachable(address: Address, reason: string): void
  /** Called when a peer violates the protocol. If the peer has not sent a hello, `address` is its IP address. */
  onFault(address: Address, reason: string): void
  /** Called when an exception is caught on a connection. Other connections are not affected. */
  onError(error: unknown): void
}

/**
 * Delivers frames between nodes asynchronously and at most once. Frames of the same priority arrive in order. The
 * sender must not modify a frame after sending it.
 */
export interface Transport {
  /** The address that this node advertises. Available once `listen` has resolved. */
  readonly address: Address
  /** Rejects if the address cannot be bound. */
  listen(handler: TransportHandler): Promise<void>
  /** Never throws or blocks. Undeliverable frames are counted and reported through `onUnreachable`. */
  send(address: Address, frame: Uint8Array, priority: Priority): void
  /** Closes the link to a peer and discards its queue. */
  drop(address: Address, reason: string): void
  /** Flushes queued frames for up to `deadlineMs`, then closes. The handler receives no further calls. */
  close(deadlineMs: number): Promise<void>
  readonly counts: TransportCounts
}

export interface TransportCounts {
  readonly framesIn: number
  readonly framesOut: number
  readonly bytesIn: number
  readonly bytesOut: number
  readonly links: number
  readonly queuedFrames: number
  /** Counts the frames that were not sent, grouped by reason. */
  readonly dropped: CountsByReason
  /** Counts the links that were rejected, or were closed after a protocol violation. Grouped by reason. */
  readonly rejected: CountsByReason
}

/** Reasons come from a fixed set, so the number of keys is bounded. */
export type CountsByReason = Readonly<Record<string, number>>

export class Counter {
  readonly #counts = new Map<string, number>()

  add(reason: string, by = 1): void {
    if (by > 0) this.#counts.set(reason, (this.#counts.get(reason) ?? 0) + by)
  }

  read(): CountsByReason {
    return Object.fromEntries(this.#counts)
  }
}

export class Traffic {
  readonly dropped = new Counter()
  readonly rejected = new Counter()
  #framesIn = 0
  #framesOut = 0
  #bytesIn = 0
  #bytesOut = 0

  frameIn(): void {
    this.#framesIn++
  }

  add(read: number, written: number, frames: number): void {
    this.#bytesIn += read
    this.#bytesOut += written
    this.#framesOut += frames
  }

  snapshot(now: Pick<TransportCounts, 'links' | 'queuedFrames'>): TransportCounts {
    return {
      ...now,
      framesIn: this.#framesIn,
      framesOut: this.#framesOut,
      bytesIn: this.#bytesIn,
      bytesOut: this.#bytesOut,
      dropped: this.dropped.read(),
      rejected: this.rejected.read(),
    }
  }
}
