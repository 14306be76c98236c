import { errorMessage } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger-port.ts'
import type { Runtime } from '../../../base/runtime-port.ts'
import { MatchRejectedError, RulesRejectedError, RulesThrottledError } from '../errors.ts'
import { isRunningWithRules, type Match } from '../match.ts'
import type { MatchMetrics } from '../ports.ts'
import { RulesFailedError } from './queue-rules.ts'
import type { RecentFailures, RulesStep } from './recent-failures.ts'

const MAX_REMEMBERED_FAILURES = 1_000
/** A bad deployment fails in every match at once. The metric still counts the failures that are not logged. */
const MAX_LINES_PER_INTERVAL = 100
const INTERVAL_MS = 10_000

interface FailureLogDeps {
  readonly log: Logger
  readonly recentFailures?: RecentFailures
  readonly metrics?: Pick<MatchMetrics, 'rulesFailed'> | undefined
  readonly runtime: Pick<Runtime, 'monotonicNowMs'>
}

/** Logs and counts each failure once per state version, so that a player who repeats a move cannot flood the log. */
export class FailureLog {
  readonly #deps: FailureLogDeps
  readonly #recorded = new Set<string>()
  #interval = { endsAtMs: -Infinity, lines: 0 }

  constructor(deps: FailureLogDeps) {
    this.#deps = deps
  }

  /** Lets every failure be logged again. */
  clear(): void {
    this.#recorded.clear()
  }

  record(match: Match, call: RulesStep, error: unknown): void {
    const step = call.type
    const { matchId, queue, stateVersion } = match
    const failure = error instanceof RulesFailedError ? error : undefined
    const reason = error instanceof RulesThrottledError ? 'throttled' : (failure?.reason ?? 'error')

    // A call that the time budget has rejected did not run, so there is nothing to reproduce.
    if (error instanceof RulesRejectedError || !(error instanceof MatchRejectedError))
      this.#deps.recentFailures?.add(match, call, error)

    // Each retry of a timer counts, so that the alert lasts as long as the pause.
    const retryAtMs = step === 'timer' && isRunningWithRules(match) && match.timerFailure?.retryAtMs
    const key = `${matchId} ${stateVersion} ${retryAtMs} ${step} ${reason}`
    if (this.#recorded.has(key)) return
    if (this.#recorded.size >= MAX_REMEMBERED_FAILURES) this.#recorded.clear()
    this.#recorded.add(key)

    const { log, metrics } = this.#deps
    metrics?.rulesFailed(queue, reason)
    if (!this.#admitLine()) return

    const fields = { match_id: matchId, queue, step, user_id: 'userId' in call ? call.userId : undefined }
    if (reason === 'throttled') log.warn('the rules were throttled', fields)
    else
      log.error('the rules failed', {
        ...fields,
        error: errorMessage(error),
        stack: failure?.rulesStack,
        ...(error instanceof RulesRejectedError && { rejected: true }),
      })
  }

  #admitLine(): boolean {
    const nowMs = this.#deps.runtime.monotonicNowMs()
    if (nowMs >= this.#interval.endsAtMs) this.#interval = { endsAtMs: nowMs + INTERVAL_MS, lines: 0 }

    this.#interval.lines += 1
    return this.#interval.lines <= MAX_LINES_PER_INTERVAL
  }
}
