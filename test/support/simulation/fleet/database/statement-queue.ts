import type { Scheduler } from '#src/lab/simulator/world/scheduler.ts'

/**
 * The finite capacity of the database. Statements from all servers run in arrival order, even if their senders have
 * given up or died.
 */
export class StatementQueue {
  readonly #scheduler: Scheduler
  readonly #statementMs: number
  readonly #waiting: (() => void)[] = []
  #freeAtMs = 0
  #stalls = 0
  #isScheduled = false

  constructor(scheduler: Scheduler, statementsPerSecond: number) {
    this.#scheduler = scheduler
    this.#statementMs = 1_000 / statementsPerSecond
  }

  add(statement: () => void): void {
    this.#waiting.push(statement)
    this.#runNext()
  }

  /** Stops running statements until the returned function is called. */
  stall(): () => void {
    this.#stalls += 1
    return () => {
      this.#stalls -= 1
      this.#runNext()
    }
  }

  #runNext(): void {
    if (this.#isScheduled || this.#stalls > 0 || this.#waiting.length === 0) return
    this.#isScheduled = true
    this.#scheduler.after(Math.max(0, this.#freeAtMs - this.#scheduler.nowMs), () => {
      this.#isScheduled = false
      this.#freeAtMs = this.#scheduler.nowMs + this.#statementMs
      this.#waiting.shift()?.()
      this.#runNext()
    })
  }
}
