import { OverloadedError } from '../../../base/errors.ts'

/** More waiting calls of one user at this server are refused. */
export const MAX_CALLS_OF_USER = 1_000

interface Queue {
  last: Promise<unknown>
  length: number
}

/**
 * Runs the operations of one user at this server one after another. In parallel they would only conflict in Cassandra,
 * where a contended conditional write costs a hundred times an uncontended one.
 */
export class UserQueue {
  readonly #queues = new Map<string, Queue>()

  async run<T>(userId: string, work: () => Promise<T>): Promise<T> {
    const queue = this.#queues.get(userId) ?? { last: Promise.resolve(), length: 0 }
    if (queue.length >= MAX_CALLS_OF_USER) {
      throw new OverloadedError(`${MAX_CALLS_OF_USER} requests of one user wait already`)
    }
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
