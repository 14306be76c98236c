import { GamemeshError } from './errors.ts'

export const MAX_QUEUED_WRITES = 100

/** Runs writes one at a time in call order, so that they cannot overtake or conflict with each other. */
export class WriteQueue {
  readonly #noun: string
  #last: Promise<unknown> = Promise.resolve()
  #length = 0

  /** @param noun What the error for a full queue calls the writes. */
  constructor(noun: string) {
    this.#noun = noun
  }

  add(write: () => Promise<void>): Promise<void> {
    if (this.#length >= MAX_QUEUED_WRITES)
      throw new GamemeshError(
        'rate_limited',
        `${MAX_QUEUED_WRITES} ${this.#noun} are already pending. Wait for them to finish.`,
      )
    this.#length += 1
    const result = this.#last.then(write).finally(() => (this.#length -= 1))
    this.#last = result.catch(() => {})
    return result
  }
}
