import { contain, type Runtime } from '../../base/runtime-port.ts'

/** Runs a task soon after it is asked for, but at most once in an interval. A lonely request does not wait. */
export class Paced {
  readonly #runtime: Runtime
  readonly #intervalMs: number
  readonly #task: () => void
  #ranAtMs = Number.NEGATIVE_INFINITY
  #isDue = false

  constructor(runtime: Runtime, intervalMs: number, task: () => void) {
    this.#runtime = runtime
    this.#intervalMs = intervalMs
    this.#task = task
  }

  soon(): void {
    if (this.#isDue) return
    this.#isDue = true
    const waitMs = Math.max(0, this.#ranAtMs + this.#intervalMs - this.#runtime.monotonicNowMs())
    void this.#runtime.sleep(waitMs).then(() => {
      this.#isDue = false
      this.#ranAtMs = this.#runtime.monotonicNowMs()
      contain(this.#runtime, this.#task)
    })
  }
}
