import { OverloadedError } from '../../../../base/errors.ts'

/** Runs at most `maxRunning` tasks at a time, in the order of arrival. */
export class WriteQueue {
  readonly #maxRunning: number
  readonly #maxWaiting: number
  readonly #waiting: (() => void)[] = []
  #running = 0

  constructor(maxRunning: number, maxWaiting: number) {
    this.#maxRunning = maxRunning
    this.#maxWaiting = maxWaiting
  }

  async run<T>(task: () => Promise<T>): Promise<T> {
    if (this.#waiting.length >= this.#maxWaiting)
      throw new OverloadedError(`${this.#maxWaiting} writes are already waiting for Cassandra; retry later`)
    if (this.#running < this.#maxRunning) this.#running += 1
    else await new Promise<void>((resolve) => this.#waiting.push(resolve))
    try {
      return await task()
    } finally {
      // Pass the slot directly to the next waiting task, so that a newly submitted task cannot jump the queue.
      const next = this.#waiting.shift()
      if (next) next()
      else this.#running -= 1
    }
  }
}
