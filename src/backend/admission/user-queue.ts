import { LimitError } from './admission.ts'

/** The maximum number of queued calls per user on this server. Additional calls are rejected. */
export const MAX_QUEUED_CALLS_PER_USER = 1_000

interface Queue {
  last: Promise<unknown>
  length: number
}

/**
 * Runs each user's operations one at a time on this server, to avoid contention in the store. In Cassandra, a
 * conditional write costs about 100 times as much under contention.
 */
export class UserQueue {
  readonly #queues = new Map<string, Queue>()

  async run<T>(userId: string, work: () => Promise<T>): Promise<T> {
    const queue = this.#queues.get(userId) ?? { last: Promise.resolve(), length: 0 }
    if (queue.length >= MAX_QUEUED_CALLS_PER_USER) throw new LimitError('overloaded', 'user_queue')
    this.#queues.set(userId, queue)
    queue.length += 1
    const result = queue.last.then(work)
    queue.last = result.catch(() => {})
    try {
      return await result
    } finally {
      queue.length -= 1
      if (queue.length === 0) this.#queues.delete(userId)
    }
  }
}
