import { DueQueue } from '../state/due-queue.ts'

/** Remembers message ids, so that a repeated message is delivered once. */
export interface SeenIds {
  /** Remembers the id and returns whether it was known before. */
  testAndAdd(id: string, nowMs: number): boolean
  /** The number of remembered ids, or an upper bound of it. */
  size(nowMs: number): number
}

export const DEFAULT_RETENTION_MS = 3_600_000

/** An id must outlive all copies of its message: a late copy would count as new and infect the whole mesh again. */
export function checkRetention(retentionMs: number, maxLifetimeMs: number): void {
  if (retentionMs > maxLifetimeMs) return
  throw new RangeError(
    `ids would be forgotten after ${retentionMs} ms, but a message can travel for ${maxLifetimeMs} ms and would be ` +
      'taken for a new one: remember ids for longer, or let messages travel fewer hops',
  )
}

const DEFAULT_MAX_IDS = 100_000

interface SeenWindowOptions {
  readonly retentionMs?: number
  readonly maxIds?: number
  /** The longest time between the first and the last copy of a message. */
  readonly maxLifetimeMs: number
}

/**
 * Remembers each id exactly, for `retentionMs` from its first arrival and at most `maxIds` of them. Repeated ids are not renewed
 * and expire in order of arrival. The queue beside the set is faster than a Map in insertion order, whose first key is found only
 * by walking over the holes of deleted ones.
 */
export class SeenWindow implements SeenIds {
  readonly #maxIds: number
  readonly #ids = new Set<string>()
  readonly #queue: DueQueue<string>
  #droppedEarly = 0

  constructor({
    retentionMs = DEFAULT_RETENTION_MS,
    maxIds = DEFAULT_MAX_IDS,
    maxLifetimeMs,
  }: SeenWindowOptions) {
    checkRetention(retentionMs, maxLifetimeMs)
    if (!Number.isInteger(maxIds) || maxIds < 1) {
      throw new RangeError(`a window remembers at least one id, not ${maxIds}`)
    }
    this.#queue = new DueQueue(retentionMs)
    this.#maxIds = maxIds
  }

  testAndAdd(id: string, nowMs: number): boolean {
    this.#expire(nowMs)
    if (this.#ids.has(id)) return true
    if (this.#ids.size === this.#maxIds) {
      this.#expire(Infinity, 1)
      this.#droppedEarly += 1
    }
    this.#ids.add(id)
    this.#queue.add(nowMs, id)
    return false
  }

  size(nowMs: number): number {
    this.#expire(nowMs)
    return this.#ids.size
  }

  /** Ids dropped before their retention was over. If this grows, `maxIds` is too small for the traffic. */
  get droppedEarly(): number {
    return this.#droppedEarly
  }

  #expire(nowMs: number, limit = Infinity): void {
    for (const id of this.#queue.takeDue(nowMs, limit)) this.#ids.delete(id)
  }
}
