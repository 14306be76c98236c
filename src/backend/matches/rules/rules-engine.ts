import { errorMessage, isError } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger-port.ts'
import { type MatchClock, matchTimeMs } from './match-clock.ts'
import { MatchRejectedError } from '../errors.ts'
import type { MatchConfigs } from '../match-config.ts'
import { hasRules, isRunningWithRules, type Match, type Member, type RulesMatch } from '../match.ts'
import { addMember, closeIfEmpty, isCurrentMember, leaveMatch } from '../roster.ts'
import { reduce, view } from './reduce.ts'
import type { MatchEvent, Rules } from './rules.ts'

const TIMER_RETRY_MS = 10_000
const MAX_REMEMBERED_FAILURES = 1_000

/** Returns the state as JSON, as the player may see it, or undefined if the player may see nothing. */
export type ViewState = (match: Match, userId: string | undefined) => string | undefined

/**
 * Sends a match's events to its queue's rules, and decides what happens if the rules fail. `join`, `leave` and `view`
 * also handle matches without rules. Every method takes wall time.
 */
export class RulesEngine {
  readonly #queues: MatchConfigs
  readonly #clock: MatchClock
  readonly #log: Logger
  readonly #loggedFailures = new Set<string>()

  constructor(queues: MatchConfigs, clock: MatchClock, log: Logger) {
    this.#queues = queues
    this.#clock = clock
    this.#log = log
  }

  /** Throws `illegal_move` if the rules return an error, and `rules_failed` if they fail. */
  apply(match: RulesMatch, event: MatchEvent, nowMs: number, updateId?: string): Match {
    const settled = this.#clock.settle(match, nowMs)
    const next = this.#run(match, event.type, (rules) => reduce(rules, settled, event, nowMs, updateId))
    return closeIfEmpty(next, nowMs)
  }

  /** Seats all of the group, or throws as `apply` does. */
  join(match: Match, group: readonly Member[]): Match {
    let next = group.reduce(addMember, match)
    for (const { userId, joinedAtMs } of group) {
      if (!isRunningWithRules(next) || !isCurrentMember(next, userId)) continue
      next = this.apply(next, { type: 'join', userId }, joinedAtMs)
    }
    return next
  }

  /** A player can leave even if the rules fail. */
  leave(match: Match, userId: string, nowMs: number, isRemoved = false): Match {
    const left = leaveMatch(match, userId, nowMs, isRemoved)
    if (left === match) return match
    if (!isRunningWithRules(left) || !isCurrentMember(match, userId)) return closeIfEmpty(left, nowMs)
    return this.#tryApply(left, { type: 'leave', userId }, nowMs) ?? closeIfEmpty(left, nowMs)
  }

  /** A timer that fails is postponed in the row, so that no server retries it in a busy loop. */
  fireTimer(match: Match, nowMs: number): Match {
    if (!isRunningWithRules(match) || !this.#queues.get(match.queue)?.rules) return match
    const settled = this.#clock.settle(match, nowMs)
    const { timerAtMs = Infinity, expiresAtMs, clock } = settled
    if (timerAtMs > Math.min(matchTimeMs(settled), expiresAtMs - clock.pausedMs)) return match

    const fired = this.#tryApply({ ...match, timerAtMs: undefined }, { type: 'timer' }, nowMs)
    return fired ?? { ...settled, timerAtMs: matchTimeMs(settled) + TIMER_RETRY_MS }
  }

  readonly view: ViewState = (match, userId) => {
    if (match.hosting || (userId !== undefined && !isCurrentMember(match, userId))) return undefined
    if (!hasRules(match)) return match.stateJson
    return userId === undefined
      ? undefined
      : ignoreRejection(() => this.#run(match, 'view', (rules) => view(rules, match, userId)))
  }

  #tryApply(match: RulesMatch, event: MatchEvent, nowMs: number): Match | undefined {
    return ignoreRejection(() => this.apply(match, event, nowMs))
  }

  #run<T>(match: Match, step: MatchEvent['type'] | 'view', call: (rules: Rules) => T): T {
    try {
      const rules = this.#queues.get(match.queue)?.rules
      if (!rules) throw new Error(`the queue has no rules in this server's MATCH_QUEUES file`)
      return call(rules)
    } catch (error) {
      // If the rules return an error for any other event, no player receives it, so it counts as a failure.
      const hasRecipient = step === 'move' || step === 'start' || step === 'join'
      if (error instanceof MatchRejectedError && hasRecipient) throw error
      this.#logFailure(match, step, error)
      throw new MatchRejectedError('rules_failed', 'The rules of this game failed, and nothing was changed.')
    }
  }

  /** Logs each failure once per state version, so that a player who repeats a move cannot flood the log. */
  #logFailure({ matchId, queue, stateVersion }: Match, step: string, error: unknown): void {
    const key = `${matchId} ${stateVersion} ${step}`
    if (this.#loggedFailures.has(key)) return
    if (this.#loggedFailures.size >= MAX_REMEMBERED_FAILURES) this.#loggedFailures.clear()
    this.#loggedFailures.add(key)
    const stack = isError(error) ? error.stack : undefined
    this.#log.error('the rules failed', { match_id: matchId, queue, step, error: errorMessage(error), stack })
  }
}

/** Returns undefined if the rules fail or return an error. */
function ignoreRejection<T>(call: () => T): T | undefined {
  try {
    return call()
  } catch (error) {
    if (error instanceof MatchRejectedError) return undefined
    throw error
  }
}
