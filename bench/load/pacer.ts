const TICK_MS = 20

/** Calls `act` for each item in turn, evenly spread over the interval, regardless of how long the calls take. */
export class Pacer<T> implements Disposable {
  /** Multiplies the rate. Zero pauses the calls. */
  speed = 1
  readonly #timer: NodeJS.Timeout

  /** `items` may grow after this call. */
  constructor(items: readonly T[], intervalMs: number, act: (item: T) => void) {
    let tickedAtMs = performance.now()
    let due = 0
    let next = 0
    this.#timer = setInterval(() => {
      const nowMs = performance.now()
      due += ((nowMs - tickedAtMs) * items.length * this.speed) / intervalMs
      tickedAtMs = nowMs
      for (; due >= 1; due--) {
        next = (next + 1) % items.length
        act(items[next] as T)
      }
    }, TICK_MS)
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer)
  }
}
