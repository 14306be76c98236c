/** The address that a node advertises, "host:port". The layers above identify a node by it. */
export type Address = string

/** Probes overtake bulk in every queue. */
export type Priority = 'probe' | 'bulk'

/** The reason for a link that was closed because of an exception in this process. */
export const INTERNAL_ERROR = 'internal_error'

export interface TransportHandler {
  /** A complete frame; `from` is the address that the peer advertises. */
  onFrame(from: Address, frame: Uint8Array): void
  /** Frames to this address are lost, or wait because the last attempt to connect has failed. */
  onUnreachable(address: Address, reason: string): void
  /** A peer violated the protocol and its link is closed. `address` is its IP address if it has not identified itself. */
  onFault(address: Address, reason: string): void
  /** An exception was caught while serving a connection. At most that connection is closed. */
  onError(error: unknown): void
}

/**
 * Delivers frames between nodes, at most once and in order within a priority, never in the turn of the event loop that sent
 * them. The sender must not modify a frame afterwards.
 */
export interface Transport {
  /** The address that this node advertises. Known when `listen` has resolved. */
  readonly address: Address
  /** Rejects if the address cannot be listened on. */
  listen(handler: TransportHandler): Promise<void>
  /** Never throws and never blocks. Frames that cannot be delivered are counted and reported by `onUnreachable`. */
  send(address: Address, frame: Uint8Array, priority: Priority): void
  /** Closes the link to a peer and discards its queue. */
  drop(address: Address, reason: string): void
  /** Sends queued frames for at most `deadlineMs`, then closes. The handler is not called any more. */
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
  /** Frames that were not sent, by reason. */
  readonly dropped: CountsByReason
  /** Links that were refused or closed because of a fault, by reason. */
  readonly refused: CountsByReason
}

/** Counts by reason. The reasons are constants of the source code, so their number is bounded. */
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
  readonly refused = new Counter()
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
      refused: this.refused.read(),
    }
  }
}
