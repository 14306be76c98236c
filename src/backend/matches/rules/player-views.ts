import { RulesThrottledError } from '../errors.ts'
import type { Match } from '../match.ts'
import { currentMembers } from '../roster.ts'
import type { FailureLog } from './failure-log.ts'
import type { QueueRules } from './queue-rules.ts'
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

    const { matchId, stateJson } = match
    const { budget } = rules
    const toCall = (id: string) => ({ caller: `view ${matchId} ${id}`, stateJson, userId: id, nowMs })
    const own = toCall(userId)
    const others = currentMembers(match)
      .filter((member) => member.userId !== userId)
      .map((member) => toCall(member.userId))

    const overrun = others.filter(({ caller }) => budget.hasOverrun(caller))
    const mustWait = overrun.length >= MAX_OVERRUN_VIEWS && !budget.canAffordTimeout
    if (mustWait || !budget.admit(own.caller)) {
      this.#failures.record(match, 'view', new RulesThrottledError(), userId)
      return undefined
    }

    // The other members' views are usually needed next, and cost less in the same run.
    const calls = [own, ...others.filter((call) => !cached.has(call.userId) && budget.admit(call.caller))]
    const results = rules.run(matchId, calls)

    const views = new Map(cached)
    for (const [index, result] of results.entries()) {
      const viewer = calls[index]?.userId ?? ''
      if (result instanceof Error) this.#failures.record(match, 'view', result, viewer)
      if (!(result instanceof RulesThrottledError))
        views.set(viewer, 'json' in result ? result.json : undefined)
    }
    this.#cache.set(match, views)
    return views.get(userId)
  }
}
