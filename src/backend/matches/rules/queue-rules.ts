import type { Runtime } from '../../../base/runtime-port.ts'
import { MatchRejectedError, RulesThrottledError } from '../errors.ts'
import type { Failure, RulesCall, RulesRunner } from './rules-runner.ts'
import { SUSPENSION_MS, TimeBudget, TIMEOUT_MS } from './time-budget.ts'

/** The rules threw an error, returned an invalid value, or timed out. */
export class RulesFailedError extends Error {
  readonly reason: 'error' | 'timeout'
  readonly rulesStack: string | undefined

  constructor(reason: 'error' | 'timeout', { failure, stack }: Failure) {
    super(failure)
    this.reason = reason
    this.rulesStack = stack
  }
}

/** Runs one queue's rules within the queue's time budget. */
export class QueueRules {
  readonly budget: TimeBudget
  readonly #runner: RulesRunner

  constructor(runner: RulesRunner, clock: Pick<Runtime, 'monotonicNowMs'>, timeShare?: number) {
    this.#runner = runner
    this.budget = new TimeBudget(clock, timeShare)
  }

  /** Returns the JSON that the rules returned. The call's time counts against the `caller`. */
  call(matchId: string, caller: string, call: RulesCall): string {
    if (this.budget.isSuspended(caller))
      throw new MatchRejectedError(
        'rules_failed',
        `The rules of this game timed out, and nothing was changed. Wait ${SUSPENSION_MS / 1_000} seconds.`,
      )

    if (!this.budget.admit(caller)) throw new RulesThrottledError()

    const { limitMs } = this.budget
    const run = this.#runner.run(matchId, call, limitMs)
    this.budget.charge(caller, run, limitMs)

    const { result } = run
    if ('json' in result) return result.json
    if ('failure' in result) throw new RulesFailedError('error', result)
    if (!this.budget.isSuspended(caller)) throw new RulesThrottledError()
    throw new RulesFailedError('timeout', { failure: `the rules ran for more than ${TIMEOUT_MS} ms` })
  }
}
