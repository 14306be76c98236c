const TICK_MS = 20

/** Calls `act` for each item in turn, evenly spread over the interval, regardless of how long the calls take. */
export class Pacer<T> implements Disposable {
  /** Multiplies the rate. Zero pauses the calls. */
  speed = 1
  readonly #timer: NodeJS.Timeout

  /** `items` may grow after this call. `dueAtMs` is when the call would have been made without ticks or delays. */
  constructor(
    items: readonly T[],
    intervalMs: number,
    act: (item: T, dueAtMs: number) => void,
    tickMs = TICK_MS,
  ) {
    let tickedAtMs = performance.now()
    let due = 0
    let next = 0
    this.#timer = setInterval(() => {
      const nowMs = performance.now()
      const gapMs = intervalMs / (items.length * this.speed)
      due += (nowMs - tickedAtMs) / gapMs
      tickedAtMs = nowMs
      for (; due >= 1; due--) {
        next = (next + 1) % items.length
        act(items[next] as T, nowMs - (due - 1) * gapMs)
      }
    }, tickMs)
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer)
  }
}
