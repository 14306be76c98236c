import type { Runtime } from '../../../base/runtime-port.ts'
import { TokenBucket } from '../../../base/token-buckets.ts'
import type { Run } from './rules-runner.ts'

export const TIMEOUT_MS = 250
export const SUSPENSION_MS = 10_000

/** Longer calls add to the queue's debt, as do all of a heavy caller's. This is the time limit while that is high. */
export const SLOW_MS = 20
/** The shares of the server's time that a queue's slow calls, and all calls of one caller, can take. */
export const QUEUE_SHARE = 0.25
export const CALLER_SHARE = 0.05
const MAX_CALLER_DEBT_MS = 500
/** A caller is heavy while it exceeds this share. The burst excuses one slow call, as in a garbage collection. */
const HEAVY_SHARE = 0.01
const HEAVY_BURST_MS = 50
/**
 * The debt of the queue at which each kind of caller is rejected. The gaps exceed one timeout, so that callers of one
 * kind cannot push the debt to the next kind's limit, however many they are.
 */
const MAX_DEBT_MS = { timedOut: 10, heavy: TIMEOUT_MS + 50, light: 3 * TIMEOUT_MS + 50 }

/** A shorter call costs less than the request that caused it. */
const NEGLIGIBLE_MS = 2
const RETRY_WINDOW_MS = 3_000
const MEMORY_MS = 60_000
const FORGET_AFTER_MS = 5 * 60_000
const MAX_CALLERS = 10_000

/** Counts the milliseconds that were used, and pays them off at a fixed share of the elapsed time. */
function createDebt(share: number): TokenBucket {
  return new TokenBucket({ burstUnits: 0, msPerUnit: 1 / share })
}

interface CallerHistory {
  readonly debt: TokenBucket
  readonly heavyDebt: TokenBucket
  timedOutAtMs: number
  calledAtMs: number
  /** The CPU time of consecutive interrupted calls. On a busy machine, an endless loop gets only a little per call. */
  interruptedCpuMs: number
}

/** A caller whose last call used up its limit is heavy until one of its calls finishes. */
function isHeavy({ heavyDebt, interruptedCpuMs }: CallerHistory, nowMs: number): boolean {
  return interruptedCpuMs >= SLOW_MS / 2 || heavyDebt.usedUnits(nowMs) >= HEAVY_BURST_MS
}

/**
 * Limits the time that one queue's rules take from this server. A caller is whoever is responsible for a call, such as
 * the player who moves or the match whose timer fires.
 */
export class TimeBudget {
  readonly #clock: Pick<Runtime, 'monotonicNowMs'>
  readonly #debt: TokenBucket
  readonly #callers = new Map<string, CallerHistory>()
  #throttledLightAtMs = -Infinity

  constructor(clock: Pick<Runtime, 'monotonicNowMs'>, queueShare = QUEUE_SHARE) {
    this.#clock = clock
    this.#debt = createDebt(queueShare)
  }

  /** The time limit of the next call. A short limit finds new offenders cheaply, while ordinary calls still succeed. */
  get limitMs(): number {
    return this.#debt.usedUnits(this.#clock.monotonicNowMs()) < MAX_DEBT_MS.heavy ? TIMEOUT_MS : SLOW_MS
  }

  /** True if one more timeout would affect no other caller. */
  get canAffordTimeout(): boolean {
    return this.#debt.usedUnits(this.#clock.monotonicNowMs()) < MAX_DEBT_MS.timedOut
  }

  isSuspended(caller: string): boolean {
    const timedOutAtMs = this.#callers.get(caller)?.timedOutAtMs ?? -Infinity
    return this.#clock.monotonicNowMs() - timedOutAtMs < SUSPENSION_MS
  }

  /** True if the caller's last call used up its time limit, even a shortened one. */
  hasOverrun(caller: string): boolean {
    return this.isSuspended(caller) || (this.#callers.get(caller)?.interruptedCpuMs ?? 0) >= SLOW_MS / 2
  }

  /** True if the caller's own calls use little CPU time. A busy machine can still interrupt them. */
  isLight(caller: string): boolean {
    const history = this.#callers.get(caller)
    if (!history) return true

    const nowMs = this.#clock.monotonicNowMs()
    const hasTimedOut = nowMs - history.timedOutAtMs < MEMORY_MS
    return !hasTimedOut && history.heavyDebt.usedUnits(nowMs) < HEAVY_BURST_MS
  }

  /** True if a caller who did nothing wrong was rejected, and may not have retried yet. */
  get hasThrottledLightCaller(): boolean {
    return this.#clock.monotonicNowMs() - this.#throttledLightAtMs < RETRY_WINDOW_MS
  }

  /** Returns false if the call is throttled. */
  admit(caller: string): boolean {
    const nowMs = this.#clock.monotonicNowMs()
    const debtMs = this.#debt.usedUnits(nowMs)

    const history = this.#callers.get(caller)
    if (history) {
      if (this.isSuspended(caller) || history.debt.usedUnits(nowMs) >= MAX_CALLER_DEBT_MS) return false
      if (nowMs - history.timedOutAtMs < MEMORY_MS) return this.canAffordTimeout
      if (isHeavy(history, nowMs)) return debtMs < MAX_DEBT_MS.heavy
    }

    if (debtMs < MAX_DEBT_MS.light) return true
    this.#throttledLightAtMs = nowMs
    return false
  }

  /** Suspends the caller if the run timed out, unless the cause may be a shortened limit or a busy machine. */
  charge(caller: string, { result, cpuMs, reloadMs, wasSkipped }: Run, limitMs: number): void {
    if (wasSkipped) {
      this.#throttledLightAtMs = this.#clock.monotonicNowMs()
      return
    }

    const isInterrupted = 'isInterrupted' in result
    const spentMs = (isInterrupted ? Math.max(cpuMs, limitMs) : cpuMs) + reloadMs
    if (spentMs < NEGLIGIBLE_MS && !this.#callers.has(caller)) return

    const nowMs = this.#clock.monotonicNowMs()
    const history = this.#remember(caller, nowMs)
    history.debt.charge(spentMs, nowMs)
    if (spentMs >= NEGLIGIBLE_MS) history.heavyDebt.charge(cpuMs + reloadMs, nowMs)
    history.interruptedCpuMs = isInterrupted ? history.interruptedCpuMs + cpuMs : 0

    // A busy machine also interrupts fast calls. If they added to the debt, the short limit would never be lifted.
    const isSlow = !isInterrupted && spentMs >= SLOW_MS
    if (isSlow || isHeavy(history, nowMs)) this.#debt.charge(spentMs, nowMs)

    if (limitMs === TIMEOUT_MS && history.interruptedCpuMs >= TIMEOUT_MS / 2) {
      history.interruptedCpuMs = 0
      history.timedOutAtMs = nowMs
    }
  }

  /** Also forgets the callers that have been idle for long, and the least recent one if there are too many. */
  #remember(caller: string, nowMs: number): CallerHistory {
    const history = this.#callers.get(caller) ?? {
      debt: createDebt(CALLER_SHARE),
      heavyDebt: createDebt(HEAVY_SHARE),
      timedOutAtMs: -Infinity,
      calledAtMs: nowMs,
      interruptedCpuMs: 0,
    }
    history.calledAtMs = nowMs
    this.#callers.delete(caller)
    this.#callers.set(caller, history)

    for (const [oldest, { calledAtMs }] of this.#callers) {
      if (this.#callers.size <= MAX_CALLERS && nowMs - calledAtMs < FORGET_AFTER_MS) break
      this.#callers.delete(oldest)
    }
    return history
  }
}
