import { RulesThrottledError } from '../errors.ts'
import type { MatchConfigs } from '../match-config.ts'
import type { Match } from '../match.ts'
import { currentMembers } from '../roster.ts'
import type { FailureLog } from './failure-log.ts'
import { type QueueRules, RulesFailedError, type Viewer } from './queue-rules.ts'
import type { Returned } from './rules-runner.ts'
import { ViewCache, type Views } from './view-cache.ts'

/** If this many views of a match have timed out, the others probably would too, and a match can have 100. */
const MAX_OVERRUN_VIEWS = 2
/** With more players, many events share one write, and only the views of the last one are needed. */
const MAX_VIEWERS = 4

/** Computes each player's view of a state once. A view that fails can delay the others, but not fail them. */
export class PlayerViews {
  readonly #cache: ViewCache
  readonly #failures: FailureLog
  readonly #runId: string | undefined

  constructor(queues: MatchConfigs, failures: FailureLog, runId: string | undefined) {
    this.#cache = new ViewCache(queues)
    this.#failures = failures
    this.#runId = runId
  }

  /** Returns undefined if the view has failed or has to wait. */
  get(rules: QueueRules, match: Match, userId: string, nowMs: number): string | undefined {
    const cached = this.#cache.get(match)
    if (cached.has(userId)) return cached.get(userId)

    const views = new Map(cached)
    this.#addView(views, match, userId, () => callView(rules, match, userId, nowMs))
    if (views.has(userId)) this.#cache.set(match, views)
    return views.get(userId)
  }

  /**
   * Runs `send`, and keeps the views that shared its event's round trip.
   * `get` computes any others when they are needed.
   */
  computeWithEvent(rules: QueueRules, match: Match, send: (viewers: readonly Viewer[]) => Match): Match {
    const viewers = this.#chooseViewers(rules, match)
    const next = send(viewers)

    const views: Views = new Map()
    for (const { userId, caller, result } of viewers)
      if (result) this.#addView(views, next, userId, () => rules.unwrap(caller, result))
    if (views.size > 0) this.#cache.set(next, views)
    return next
  }

  #chooseViewers({ budget }: QueueRules, match: Match): Viewer[] {
    if (!budget.canAffordTimeout) return []

    const localMembers = currentMembers(match).filter(
      ({ away, server = this.#runId }) => !away && server === this.#runId,
    )
    if (localMembers.length > MAX_VIEWERS) return []
    return localMembers
      .map(({ userId }) => ({ userId, caller: viewCaller(match, userId), result: undefined }))
      .filter(({ caller }) => !budget.hasOverrun(caller) && budget.admit(caller))
  }

  #addView(views: Views, match: Match, userId: string, call: () => Returned): void {
    try {
      views.set(userId, call().json)
    } catch (error) {
      this.#failures.record(match, { type: 'view', userId }, error)
      if (error instanceof RulesFailedError) views.set(userId, undefined)
    }
  }
}

function viewCaller({ matchId }: Match, userId: string): string {
  return `view ${matchId} ${userId}`
}

function callView(rules: QueueRules, match: Match, userId: string, nowMs: number): Returned {
  const { matchId, stateJson, maxStateBytes } = match
  const { budget } = rules
  const caller = viewCaller(match, userId)
  const countOverruns = () =>
    currentMembers(match).filter(
      (member) => member.userId !== userId && budget.hasOverrun(viewCaller(match, member.userId)),
    ).length

  const mustWait = !budget.canAffordTimeout && countOverruns() >= MAX_OVERRUN_VIEWS
  if (mustWait || budget.isSuspended(caller)) throw new RulesThrottledError()
  return rules.call(matchId, caller, { stateJson, userId, nowMs, maxStateBytes })
}
