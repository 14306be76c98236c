interface RunOptions {
  readonly isUrgent?: boolean
  /** Rejects the call if it has not started yet. */
  readonly signal?: AbortSignal
}

/** Limits how many calls run at once. The caller must limit how many are waiting. */
export class Semaphore {
  readonly #urgent: (() => void)[] = []
  readonly #ordinary: (() => void)[] = []
  #free: number

  constructor(slots: number) {
    this.#free = slots
  }

  async run<T>(work: () => Promise<T>, { isUrgent = false, signal }: RunOptions = {}): Promise<T> {
    signal?.throwIfAborted()
    if (this.#free > 0) this.#free -= 1
    else await waitInQueue(isUrgent ? this.#urgent : this.#ordinary, signal)

    try {
      return await work()
    } finally {
      const startNext = this.#urgent.shift() ?? this.#ordinary.shift()
      if (startNext) startNext()
      else this.#free += 1
    }
  }
}

function waitInQueue(queue: (() => void)[], signal: AbortSignal | undefined): Promise<void> {
  return new Promise((start, reject) => {
    queue.push(start)
    signal?.addEventListener('abort', () => {
      const index = queue.indexOf(start)
      if (index >= 0) queue.splice(index, 1)
      reject(signal.reason)
    })
  })
}
