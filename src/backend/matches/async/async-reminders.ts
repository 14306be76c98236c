import { OverloadedError } from '../../../base/errors.ts'
import type { Deadline, Runtime } from '../../../base/runtime-port.ts'
import type { MatchConfigs } from '../match-config.ts'
import { hasStarted, isRunningWithRules, type Match, type RulesMatch } from '../match.ts'
import type { MatchStore } from '../ports.ts'
import { addReminder, type Reminder } from '../reminders/reminders.ts'
import { currentTurn } from '../roster.ts'
import type { MatchClock } from '../rules/match-clock.ts'
import { taskRetryAtMs } from '../tasks/task.ts'
import { nextVersion } from '../versioned-rows.ts'
import { nextRetryMs } from '../webhooks/result-schedule.ts'
import { ASYNC_MATCH_TTL_MS } from './async-match.ts'

/** Keeps a reminder ahead of the sweep, and limits the work that a repeating timer causes. */
export const MIN_AHEAD_MS = 10_000
/** How far the sweeps stay behind the clock. It covers the differences between the servers' clocks. */
export const SWEEP_LAG_MS = 5_000

export interface AsyncRemindersDeps {
  readonly queues: MatchConfigs
  readonly store: MatchStore
  readonly clock: MatchClock
  readonly runtime: Runtime
}

/**
 * Stores the reminders that a write to an asynchronous match needs. They are stored first, so that no crash can lose a
 * deadline or a notification. `deadlines.ts` and `notifications.ts` handle them when they are due.
 */
export class AsyncReminders {
  readonly #deps: AsyncRemindersDeps

  constructor(deps: AsyncRemindersDeps) {
    this.#deps = deps
  }

  /** Returns the row to write in place of `changed`. */
  async storeBefore(previous: Match | undefined, changed: Match, deadline: Deadline): Promise<Match> {
    const { queue, matchId } = changed
    const version = nextVersion(previous ?? changed)
    const soonMs = this.#deps.runtime.wallNowMs() + MIN_AHEAD_MS
    const writes: Promise<void>[] = []
    const remind = (topic: string, dueAtMs: number) =>
      writes.push(this.#add({ topic, matchId, version, dueAtMs }, deadline))

    let next = previous?.status === 'ended' ? changed : this.#withCurrentWebhook(changed)
    if (isRunningWithRules(next) && this.needsReminder(next)) {
      const remindAtMs = this.#dueAtMs(next)
      next = { ...next, remindAtMs }
      remind(deadlineTopic(queue), remindAtMs)
    }
    // The check copies the offer to the ended match, in case this server crashes before it has done so.
    if (previous && next.status === 'lobby' && next.lobby.rematch) remind(deadlineTopic(queue), soonMs)

    const hasEnded = next.status === 'ended' && previous?.status !== 'ended'
    if (next.webhook === 'pending' && (hasEnded || isTurnOpen(next, version)))
      remind(notificationTopic(queue), soonMs)

    await Promise.all(writes)
    return next
  }

  /** A move usually postpones the deadline. It then needs no reminder, because the pending one is renewed when it is due. */
  needsReminder(match: RulesMatch): boolean {
    const { remindAtMs = -Infinity } = match
    return remindAtMs <= this.#deps.runtime.wallNowMs() || remindAtMs > this.#dueAtMs(match)
  }

  /** `version` identifies a turn, and is 0 for a result. The retries of one event merge, because their schedule is fixed. */
  retryNotification(
    { matchId, queue }: Match,
    version: number,
    eventAtMs: number,
    deadline: Deadline,
  ): Promise<void> {
    const dueAtMs = nextRetryMs(matchId, eventAtMs, this.#deps.runtime.wallNowMs() + MIN_AHEAD_MS)
    return this.#add({ topic: notificationTopic(queue), matchId, version, dueAtMs }, deadline)
  }

  /** Rejects if the reminder was stored so late that the sweep may have passed it. */
  async #add(reminder: Reminder, deadline: Deadline): Promise<void> {
    const { store, runtime } = this.#deps
    const ttlMs = reminder.dueAtMs - runtime.wallNowMs() + ASYNC_MATCH_TTL_MS
    await addReminder(store, reminder, deadline, ttlMs)

    if (runtime.wallNowMs() >= reminder.dueAtMs)
      throw new OverloadedError('the store took too long to save a reminder')
  }

  /** The timer, the task and the expiry share one chain of reminders. */
  #dueAtMs(match: RulesMatch): number {
    const { clock, runtime } = this.#deps
    const nowMs = runtime.wallNowMs()
    const { expiresAtMs } = clock.settle(match, nowMs)
    const timerAtMs = match.timerFailure?.retryAtMs ?? clock.deadlineAtMs(match) ?? Infinity
    return Math.max(
      Math.min(timerAtMs, taskRetryAtMs(clock, match, nowMs), expiresAtMs),
      nowMs + MIN_AHEAD_MS,
    )
  }

  /** A studio can add a webhook while its matches are running. A server that lacks it must not cancel the delivery. */
  #withCurrentWebhook(match: Match): Match {
    const hasWebhook = this.#deps.queues.get(match.queue)?.webhook !== undefined
    return hasWebhook && match.status !== 'lobby' && hasStarted(match)
      ? { ...match, webhook: 'pending' }
      : match
  }
}

/** Returns true if the write of `version` opened the match's current turn, and someone still has to act. */
export function isTurnOpen(match: Match, version: number): boolean {
  return isRunningWithRules(match) && match.openTurn?.version === version && !!currentTurn(match)?.length
}

export function deadlineTopic(queue: string): string {
  return `${queue} deadlines`
}

/** Notifications have their own topic, so that a slow receiver delays no deadline. */
export function notificationTopic(queue: string): string {
  return `${queue} notifications`
}
