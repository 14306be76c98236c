import type { SetTimer } from '#src/base/runtime-port.ts'

/** Timers that fire only when the test triggers them. */
export class ManualTimers {
  readonly #armed = new Set<{ readonly ms: number; readonly fire: () => void }>()

  readonly arm: SetTimer = (ms, fire) => {
    const timer = { ms, fire }
    this.#armed.add(timer)
    return () => void this.#armed.delete(timer)
  }

  get waits(): number[] {
    return [...this.#armed].map(({ ms }) => ms)
  }

  /** Fires all pending timers in deadline order. */
  fireAll(): void {
    for (const timer of [...this.#armed].toSorted((a, b) => a.ms - b.ms))
      if (this.#armed.delete(timer)) timer.fire()
  }
}
