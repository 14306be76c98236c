import { RulesThrottledError } from '../errors.ts'
import type { Match } from '../match.ts'
import { currentMembers } from '../roster.ts'
import type { FailureLog } from './failure-log.ts'
import { type QueueRules, RulesFailedError } from './queue-rules.ts'
import { ViewCache } from './view-cache.ts'

/** If this many views of a match have timed out, the others probably would too, and a match can have 100. */
const MAX_OVERRUN_VIEWS = 2

/** Computes each player's view of a state once. A view that fails can delay the others, but not fail them. */
export class PlayerViews {
  readonly #cache = new ViewCache()
  readonly #failures: FailureLog

  constructor(failures: FailureLog) {
    this.#failures = failures
  }

  /** Returns undefined if the view has failed or has to wait. */
  get(rules: QueueRules, match: Match, userId: string, nowMs: number): string | undefined {
    const cached = this.#cache.get(match)
    if (cached.has(userId)) return cached.get(userId)

    try {
      const view = computeView(rules, match, userId, nowMs)
      this.#cache.set(match, new Map(cached).set(userId, view))
      return view
    } catch (error) {
      this.#failures.record(match, 'view', error, userId)
      if (error instanceof RulesFailedError) this.#cache.set(match, new Map(cached).set(userId, undefined))
      return undefined
    }
  }
}

function computeView(rules: QueueRules, match: Match, userId: string, nowMs: number): string {
  const { matchId, stateJson } = match
  const { budget } = rules
  const callerOf = (id: string) => `view ${matchId} ${id}`
  const countOverruns = () =>
    currentMembers(match).filter(
      (member) => member.userId !== userId && budget.hasOverrun(callerOf(member.userId)),
    ).length

  const mustWait = !budget.canAffordTimeout && countOverruns() >= MAX_OVERRUN_VIEWS
  if (mustWait || budget.isSuspended(callerOf(userId))) throw new RulesThrottledError()
  return rules.call(matchId, callerOf(userId), { stateJson, userId, nowMs })
}
