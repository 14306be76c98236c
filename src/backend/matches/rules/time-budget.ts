import type { Runtime } from '../../../base/runtime-port.ts'
import type { Run } from './rules-runner.ts'

export const TIMEOUT_MS = 250
export const SUSPENSION_MS = 10_000

/** Longer calls add to the queue's debt. This is also the time limit while that debt is high. */
const SLOW_MS = 20
/** The shares of the server's time that a queue's slow calls, and all calls of one caller, can take. */
const QUEUE_SHARE = 0.25
const CALLER_SHARE = 0.05
const MAX_CALLER_DEBT_MS = 500
/**
 * The debt of the queue at which each kind of caller is rejected. The first two are a timeout apart, so that callers who
 * are known to time out cannot affect the others, however many they are.
 */
const MAX_DEBT_MS = { timedOut: 10, slow: 300, fast: 800 }

/** A shorter call costs less than the request that caused it. */
const NEGLIGIBLE_MS = 2
const RETRY_WINDOW_MS = 3_000
const MEMORY_MS = 60_000
const MAX_CALLERS = 10_000

/** Time that was used, and that is paid off at a fixed share of the elapsed time. */
class Debt {
  readonly #share: number
  #paidOffAtMs = -Infinity

  constructor(share: number) {
    this.#share = share
  }

  at(nowMs: number): number {
    return Math.max(0, this.#paidOffAtMs - nowMs) * this.#share
  }

  add(ms: number, nowMs: number): void {
    this.#paidOffAtMs = Math.max(this.#paidOffAtMs, nowMs) + ms / this.#share
  }
}

interface CallerHistory {
  readonly debt: Debt
  slowAtMs: number
  timedOutAtMs: number
  /** The CPU time of consecutive interrupted calls. On a busy machine, an endless loop gets only a little per call. */
  interruptedCpuMs: number
}

/**
 * Limits the time that one queue's rules take from this server. A caller is whoever is responsible for a call, such as
 * the player who moves or the match whose timer fires.
 */
export class TimeBudget {
  busyMs = 0
  readonly #clock: Pick<Runtime, 'monotonicNowMs'>
  readonly #debt = new Debt(QUEUE_SHARE)
  readonly #callers = new Map<string, CallerHistory>()
  #overloadedAtMs = -Infinity

  constructor(clock: Pick<Runtime, 'monotonicNowMs'>) {
    this.#clock = clock
  }

  /** The time limit of the next call. A short limit finds new offenders cheaply, while ordinary calls still succeed. */
  get limitMs(): number {
    return this.#debt.at(this.#clock.monotonicNowMs()) < MAX_DEBT_MS.slow ? TIMEOUT_MS : SLOW_MS
  }

  isSuspended(caller: string): boolean {
    const timedOutAtMs = this.#callers.get(caller)?.timedOutAtMs ?? -Infinity
    return this.#clock.monotonicNowMs() - timedOutAtMs < SUSPENSION_MS
  }

  /** True if a caller who did nothing wrong was rejected, and may not have retried yet. */
  get isOverloaded(): boolean {
    return this.#clock.monotonicNowMs() - this.#overloadedAtMs < RETRY_WINDOW_MS
  }

  /** Returns false if the call has to wait. */
  admit(caller: string): boolean {
    const nowMs = this.#clock.monotonicNowMs()
    const debtMs = this.#debt.at(nowMs)

    const history = this.#callers.get(caller)
    if (history) {
      if (this.isSuspended(caller) || history.debt.at(nowMs) >= MAX_CALLER_DEBT_MS) return false
      if (nowMs - history.timedOutAtMs < MEMORY_MS) return debtMs < MAX_DEBT_MS.timedOut
      if (nowMs - history.slowAtMs < MEMORY_MS) return debtMs < MAX_DEBT_MS.slow
    }

    if (debtMs < MAX_DEBT_MS.fast) return true
    this.#overloadedAtMs = nowMs
    return false
  }

  /** Suspends the caller if the run timed out, unless the cause may be a shortened limit or a busy machine. */
  charge(caller: string, { results, cpuMs, reloadMs }: Run, limitMs: number): void {
    const isInterrupted = results.some((result) => 'isInterrupted' in result)
    const spentMs = (isInterrupted ? Math.max(cpuMs, limitMs) : cpuMs) + reloadMs
    this.busyMs += spentMs
    if (spentMs < NEGLIGIBLE_MS && !this.#callers.has(caller)) return

    const nowMs = this.#clock.monotonicNowMs()
    const history = this.#remember(caller)
    history.debt.add(spentMs, nowMs)
    history.interruptedCpuMs = isInterrupted ? history.interruptedCpuMs + cpuMs : 0

    // A busy machine also interrupts fast calls. If they added to the debt, the short limit would never be lifted.
    const isSlow = isInterrupted ? history.interruptedCpuMs >= SLOW_MS / 2 : spentMs >= SLOW_MS
    if (isSlow) {
      this.#debt.add(spentMs, nowMs)
      history.slowAtMs = nowMs
    }

    if (limitMs === TIMEOUT_MS && history.interruptedCpuMs >= TIMEOUT_MS / 2) {
      history.interruptedCpuMs = 0
      history.timedOutAtMs = nowMs
    }
  }

  /** Forgets the least recent caller if there are too many. */
  #remember(caller: string): CallerHistory {
    const history = this.#callers.get(caller) ?? {
      debt: new Debt(CALLER_SHARE),
      slowAtMs: -Infinity,
      timedOutAtMs: -Infinity,
      interruptedCpuMs: 0,
    }
    this.#callers.delete(caller)
    this.#callers.set(caller, history)

    if (this.#callers.size > MAX_CALLERS) this.#callers.delete(this.#callers.keys().next().value ?? '')
    return history
  }
}
