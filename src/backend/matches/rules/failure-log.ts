import { errorMessage } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger-port.ts'
import { RulesThrottledError } from '../errors.ts'
import { isRunningWithRules, type Match } from '../match.ts'
import type { MatchMetrics } from '../ports.ts'
import { RulesFailedError } from './queue-rules.ts'
import type { RulesEvent } from './rules.ts'

const MAX_REMEMBERED_FAILURES = 1_000

/** Logs and counts each failure once per state version, so that a player who repeats a move cannot flood the log. */
export class FailureLog {
  readonly #log: Logger
  readonly #metrics: Pick<MatchMetrics, 'rulesFailed'> | undefined
  readonly #recorded = new Set<string>()

  constructor(log: Logger, metrics: Pick<MatchMetrics, 'rulesFailed'> | undefined) {
    this.#log = log
    this.#metrics = metrics
  }

  /** Lets every failure be logged again. */
  clear(): void {
    this.#recorded.clear()
  }

  record(
    match: Match,
    step: RulesEvent['type'] | 'view' | 'spectate',
    error: unknown,
    userId?: string,
  ): void {
    const { matchId, queue, stateVersion } = match
    const failure = error instanceof RulesFailedError ? error : undefined
    const reason = error instanceof RulesThrottledError ? 'throttled' : (failure?.reason ?? 'error')

    const failedTimers = isRunningWithRules(match) && match.failedTimers
    const key = `${matchId} ${stateVersion} ${failedTimers} ${step} ${reason}`
    if (this.#recorded.has(key)) return
    if (this.#recorded.size >= MAX_REMEMBERED_FAILURES) this.#recorded.clear()
    this.#recorded.add(key)

    this.#metrics?.rulesFailed(queue, reason)
    const fields = { match_id: matchId, queue, step, user_id: userId }
    if (reason === 'throttled') this.#log.warn('the rules were throttled', fields)
    else
      this.#log.error('the rules failed', {
        ...fields,
        error: errorMessage(error),
        stack: failure?.rulesStack,
      })
  }
}
