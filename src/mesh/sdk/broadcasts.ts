import { OverloadedError } from '../../base/errors.ts'

export const MAX_WAITING_BROADCASTS = 10_000

interface WaitingBroadcast {
  readonly isReliable: boolean
  resolve(): void
  reject(error: Error): void
}

/** Tracks this node's broadcasts until the engine has sent them. */
export class Broadcasts {
  readonly #waiting = new Map<string, WaitingBroadcast>()

  /** Registers the broadcast, then calls `send`. */
  wait(id: string, isReliable: boolean, send: () => void): Promise<void> {
    if (this.#waiting.size >= MAX_WAITING_BROADCASTS)
      throw new OverloadedError(
        `${MAX_WAITING_BROADCASTS} broadcasts are already queued; wait for some to be sent`,
      )
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    this.#waiting.set(id, { isReliable, resolve, reject })
    try {
      send()
    } catch (error) {
      this.#waiting.delete(id)
      throw error
    }
    return promise
  }

  /**
   * Settles a broadcast's promise. For a reliable broadcast, version 0 means that the engine could not store the
   * broadcast.
   */
  sent(id: string, version: number): void {
    const waiting = this.#waiting.get(id)
    this.#waiting.delete(id)
    if (!waiting?.isReliable || version > 0) return waiting?.resolve()
    waiting.reject(
      new OverloadedError(
        'the broadcast was not sent because this node has reached its storage limit; try again later',
      ),
    )
  }

  end(error: Error): void {
    for (const waiting of this.#waiting.values()) waiting.reject(error)
    this.#waiting.clear()
  }
}
