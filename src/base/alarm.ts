import { type Deadline, runGuarded, type Runtime } from './runtime-port.ts'

/** One timer for an object that works out what is due each time it wakes up. Waking it early is therefore harmless. */
export class Alarm {
  readonly #runtime: Runtime
  readonly #wake: () => void
  #timer: Deadline | undefined

  constructor(runtime: Runtime, wake: () => void) {
    this.#runtime = runtime
    this.#wake = wake
  }

  /** Wakes the object at the monotonic time `atMs`, unless the alarm is already set for an earlier time. */
  wakeBy(atMs: number): void {
    if (atMs >= (this.#timer?.atMs ?? Infinity)) return

    this.cancel()
    this.#timer = this.#runtime.deadline(Math.ceil(atMs - this.#runtime.monotonicNowMs()))
    this.#timer.onAbort(() => {
      this.#timer = undefined
      runGuarded(this.#runtime, this.#wake)
    })
  }

  cancel(): void {
    this.#timer?.dispose()
    this.#timer = undefined
  }
}
