import { type EndedMatch, isActive, isRunningWithRules, type Match } from './match.ts'
import { currentTurn } from './roster.ts'
import type { MatchClock } from './rules/match-clock.ts'
import { taskRetryAtMs } from './tasks/task.ts'

/**
 * Lists the wall time at which each kind of a match's work is due, or Infinity if there is none. A server that follows
 * the match sets its alarm from this list (`next-action.ts`), and `reminders/` covers the work that no alarm does.
 *
 * A later pause postpones the work, and whoever wakes up early gets the new times from here.
 */
export function schedule(clock: MatchClock, match: Match, nowMs: number) {
  const game = isRunningWithRules(match) ? match : undefined
  const openTurn = game?.webhook === 'pending' && currentTurn(game)?.length ? game.openTurn : undefined

  return {
    /** Work that changes the row. `writes/catch-up.ts` does it. */
    deadlines: {
      timer: game ? clock.timerDueAtMs(game, nowMs) : Infinity,
      task: taskRetryAtMs(clock, match, nowMs),
      expiry: isActive(match) ? match.expiresAtMs : Infinity,
    },
    /** Work that calls the studio. `webhooks/webhook-sender.ts` does it. */
    webhooks: {
      notification: openTurn?.atMs ?? Infinity,
      result: isUndelivered(match) ? match.endedAtMs : Infinity,
    },
  }
}

export function earliest(timesMs: Readonly<Record<string, number>>): number {
  return Math.min(...Object.values(timesMs))
}

export function isUndelivered(match: Match): match is EndedMatch & { readonly webhook: 'pending' } {
  return match.status === 'ended' && match.webhook === 'pending'
}
