import { DueQueue } from '../state/due-queue.ts'

/** Remembers message IDs so that a message is delivered only once, even if it arrives several times. */
export interface SeenIds {
  /** Records the ID. Returns true if it was already present. */
  testAndAdd(id: string, nowMs: number): boolean
}

/**
 * Checks that the retention period exceeds a message's maximum time in transit. With a shorter period, a late duplicate
 * would be broadcast again.
 */
export function checkRetention(retentionMs: number, maxLifetimeMs: number): void {
  if (retentionMs > maxLifetimeMs) return
  throw new RangeError(
    `the retention period of ${retentionMs} ms must be longer than the message lifetime of ${maxLifetimeMs} ms; ` +
      'increase the retention period or reduce the number of hops',
  )
}

interface SeenWindowOptions {
  readonly retentionMs: number
  readonly maxIds: number
  /** The maximum time between the arrival of the first and last copies of a message. */
  readonly maxLifetimeMs: number
}

/**
 * Remembers up to `maxIds` IDs, with no false positives. Each ID expires `retentionMs` after it first arrives. A
 * separate queue tracks the expiration order, because finding the first key of a `Map` becomes slow after many
 * deletions.
 */
export class SeenWindow implements SeenIds {
  readonly #maxIds: number
  readonly #ids = new Set<string>()
  readonly #queue: DueQueue<string>

  constructor({ retentionMs, maxIds, maxLifetimeMs }: SeenWindowOptions) {
    checkRetention(retentionMs, maxLifetimeMs)
    if (!Number.isInteger(maxIds) || maxIds < 1) {
      throw new RangeError(`maxIds must be a positive integer, got ${maxIds}`)
    }
    this.#queue = new DueQueue(retentionMs)
    this.#maxIds = maxIds
  }

  testAndAdd(id: string, nowMs: number): boolean {
    this.#expire(nowMs)
    if (this.#ids.has(id)) return true
    if (this.#ids.size === this.#maxIds) this.#expire(Infinity, 1)
    this.#ids.add(id)
    this.#queue.add(nowMs, id)
    return false
  }

  size(nowMs: number): number {
    this.#expire(nowMs)
    return this.#ids.size
  }

  #expire(nowMs: number, limit = Infinity): void {
    for (const id of this.#queue.takeDue(nowMs, limit)) this.#ids.delete(id)
  }
}
