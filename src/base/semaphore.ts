/** Limits how many calls run at once. The caller must limit how many are waiting. */
export class Semaphore {
  readonly #urgent: (() => void)[] = []
  readonly #ordinary: (() => void)[] = []
  #free: number

  constructor(slots: number) {
    this.#free = slots
  }

  async run<T>(work: () => Promise<T>, { isUrgent = false } = {}): Promise<T> {
    if (this.#free > 0) this.#free -= 1
    else await new Promise<void>((start) => (isUrgent ? this.#urgent : this.#ordinary).push(start))

    try {
      return await work()
    } finally {
      const startNext = this.#urgent.shift() ?? this.#ordinary.shift()
      if (startNext) startNext()
      else this.#free += 1
    }
  }
}
