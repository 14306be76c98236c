import type { Runtime } from '../../../base/runtime-port.ts'
import { MatchRejectedError, RulesThrottledError } from '../errors.ts'
import type { Failure, Returned, RulesCall, RulesRunner } from './rules-runner.ts'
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

export type AttributedCall = RulesCall & { readonly caller: string }

/** Runs one queue's rules within the queue's time budget. */
export class QueueRules {
  readonly budget: TimeBudget
  readonly #runner: RulesRunner

  constructor(runner: RulesRunner, clock: Pick<Runtime, 'monotonicNowMs'>, timeShare?: number) {
    this.#runner = runner
    this.budget = new TimeBudget(clock, timeShare)
  }

  /** Returns the JSON that the rules returned. */
  call(matchId: string, call: AttributedCall): string {
    if (this.budget.isSuspended(call.caller))
      throw new MatchRejectedError(
        'rules_failed',
        `The rules of this game timed out, and nothing was changed. Wait ${SUSPENSION_MS / 1_000} seconds.`,
      )

    const [result = new RulesThrottledError()] = this.budget.admit(call.caller)
      ? this.run(matchId, [call])
      : []
    if (result instanceof Error) throw result
    return result.json
  }

  /** Makes at least the first of the calls, all of which the budget must have admitted. */
  run(
    matchId: string,
    calls: readonly AttributedCall[],
  ): (Returned | RulesFailedError | RulesThrottledError)[] {
    const { limitMs } = this.budget
    const run = this.#runner.run(matchId, calls, limitMs)
    const lastCaller = calls[run.results.length - 1]?.caller ?? ''
    this.budget.charge(lastCaller, run, limitMs)

    return run.results.map((result) => {
      if ('json' in result) return result
      if ('failure' in result) return new RulesFailedError('error', result)
      if (!this.budget.isSuspended(lastCaller)) return new RulesThrottledError()
      return new RulesFailedError('timeout', { failure: `the rules ran for more than ${TIMEOUT_MS} ms` })
    })
  }
}
