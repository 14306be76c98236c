// A byte budget allows a burst of 32 MiB, which takes almost three seconds on a link of 100 Mbit/s. If the server requested it all at
// once, it would queue up on the link, where a move cannot overtake it. Each account or address therefore has a window, as
// in TCP: only a few MiB of its calls are in flight, and the others wait here. A nearby store empties the window within
// milliseconds, so only a slow link makes anyone wait, and it is the burst's sender.
import type { TransferDeadline } from '../../base/byte-budget.ts'
import { OverloadedError } from '../../base/errors.ts'

const NOT_SENT = new OverloadedError(
  'earlier reads and writes from this player or address are still in flight; retry later',
)

interface Window {
  bytesInFlight: number
  /** Oldest first. The byte budgets and the deadlines bound this queue. */
  readonly waiting: Set<() => void>
}

export class TransferWindows {
  readonly #maxBytes: number
  readonly #windows = new Map<string, Window>()

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes
  }

  /** Starts `call` synchronously if the window has room. The last call to start may exceed the window. */
  async run<T>(
    key: string,
    expectedBytes: () => number,
    deadline: TransferDeadline,
    call: () => Promise<T>,
  ): Promise<T> {
    const window = this.#windows.get(key) ?? { bytesInFlight: 0, waiting: new Set() }
    this.#windows.set(key, window)

    let bytes = 0
    const enter = () => {
      bytes = Math.ceil(expectedBytes())
      window.bytesInFlight += bytes
    }
    if (window.bytesInFlight < this.#maxBytes) enter()
    else await waitForRoom(window, enter, deadline)

    try {
      return await call()
    } finally {
      window.bytesInFlight -= bytes
      for (const start of window.waiting) {
        if (window.bytesInFlight >= this.#maxBytes) break
        start()
      }
      if (window.bytesInFlight === 0 && this.#windows.get(key) === window) this.#windows.delete(key)
    }
  }
}

function waitForRoom(window: Window, enter: () => void, deadline: TransferDeadline): Promise<void> {
  return new Promise((resolve, reject) => {
    const start = () => {
      window.waiting.delete(start)
      enter()
      stopListening()
      resolve()
    }
    window.waiting.add(start)
    const stopListening = deadline.onAbort(() => {
      window.waiting.delete(start)
      reject(NOT_SENT)
    })
  })
}
