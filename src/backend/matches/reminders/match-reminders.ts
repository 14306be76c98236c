// Suppose that server A stores Ann's winning move, and crashes before it sends the result to the studio's webhook. The
// match has ended, so no server has a reason to read it again, and the result would be lost. A therefore stores a
// reminder first, and writes the match only afterward. `reminder-sweep.ts` later finds the reminder on any server, and
// `reminder-handler.ts` does whatever the match has due. If A crashes between the two writes, the reminder is merely
// unnecessary.
//
// A's write of the match could also be so slow that it lands after the sweep has handled the reminder and found nothing
// to do. The reminder therefore names the version that the write will create. If the handler finds an older row, it
// rewrites that row, so that the slow write conflicts. This is called fencing the write.
//
// A timer changes with almost every move, and a reminder for each would double the writes. Timers therefore have
// cheaper rules:
//
// - In a live match, the servers that follow the match fire the timer from memory. A server that has followed or
//   written the match stores a reminder once no member follows the match there, unless all members are connected to
//   other servers (see `handOver`).
// - A running asynchronous match always has a reminder, whose time is in the row as `remindAtMs`. A move that postpones
//   the deadline keeps that reminder (see `needsRewrite`).
import { OverloadedError } from '../../../base/errors.ts'
import type { Deadline, Runtime } from '../../../base/runtime-port.ts'
import type { PeerMonitor } from '../../regions/outages/peer-monitor.ts'
import type { BackgroundWork } from '../background-work.ts'
import type { MatchConfigs } from '../match-config.ts'
import { hasStarted, isRunningWithRules, type Match, type Member, type RulesMatch } from '../match.ts'
import { policyOf } from '../policy.ts'
import type { MatchStore } from '../ports.ts'
import { currentMembers } from '../roster.ts'
import type { MatchClock } from '../rules/match-clock.ts'
import { earliest, isUndelivered, schedule } from '../schedule.ts'
import { pendingTask } from '../tasks/task.ts'
import { nextVersion } from '../versioned-rows.ts'
import { nextRetryMs } from '../webhooks/retries.ts'
import type { ReminderWriter } from './reminder-writer.ts'
import { addReminder, MIN_AHEAD_MS, type Reminder, type TopicKind, topicName } from './reminders.ts'

/**
 * If a task's runner fails while all members are connected, their servers take the task over. Its reminder is needed
 * only if those servers fail too and no member returns, so it can be this much later. With this delay, all of a match's
 * tasks in a minute share one reminder, and a task still resumes within 90 seconds.
 */
const ATTENDED_TASK_DELAY_MS = 25_000

export interface MatchRemindersDeps {
  readonly discovery: { readonly runId: string; peerName(runId: string): string | undefined }
  readonly queues: MatchConfigs
  readonly store: MatchStore
  readonly writer: Pick<ReminderWriter, 'enqueue' | 'write'>
  readonly clock: MatchClock
  readonly peers: Pick<PeerMonitor, 'isGone'>
  readonly tasks: { readonly hasHook: boolean }
  readonly background: Pick<BackgroundWork, 'stopped'>
  readonly runtime: Runtime
}

/** Turns a match's schedule into stored reminders. */
export class MatchReminders {
  readonly #deps: MatchRemindersDeps

  constructor(deps: MatchRemindersDeps) {
    this.#deps = deps
  }

  /** Stores the reminders that a write needs, and returns the row to write in place of `changed`. */
  async storeBefore(previous: Match | undefined, changed: Match, deadline: Deadline): Promise<Match> {
    if (previous?.status === 'ended') return changed

    const version = nextVersion(previous ?? changed)
    const soonMs = this.#deps.runtime.wallNowMs() + MIN_AHEAD_MS
    const writes: Promise<void>[] = []
    const remind = (kind: TopicKind, dueAtMs: number, fencedVersion = version) =>
      writes.push(this.#add(changed, reminderOf(changed, kind, dueAtMs, fencedVersion), deadline))

    let next = changed
    if (next.isAsync) {
      next = this.#withCurrentWebhook(next)
      if (isRunningWithRules(next) && this.needsRewrite(next)) {
        const remindAtMs = this.#asyncDueAtMs(next)
        next = { ...next, remindAtMs }
        remind('deadlines', remindAtMs)
      }
      // After this write to a rematch's lobby, this server copies the offer to the ended match, where the other players
      // see it. If the server crashes first, the reminder's handler does that.
      if (previous && next.status === 'lobby' && next.lobby.rematch) remind('deadlines', soonMs)
    } else if (isRunningWithRules(next) && next.task?.run && next.task !== pendingTask(previous)) {
      writes.push(this.#remindOfTask(next, deadline))
    }

    if (this.isTurnOpenedBy(next, version)) remind('webhooks', soonMs)
    // A live match gets a reminder for its result in advance, for the time at which it expires. If Ann wins before
    // then, the result is due earlier, and needs a new reminder. If a pause postpones the expiry, the old reminder is
    // enough, because its handler stores the next one.
    const resultAtMs = this.#resultDueAtMs(next)
    if (resultAtMs < this.#resultDueAtMs(previous))
      remind('webhooks', Math.max(resultAtMs + MIN_AHEAD_MS, soonMs), isUndelivered(next) ? version : 0)

    await Promise.all(writes)
    return next
  }

  /** Leaves a live match's deadlines to a reminder, which is stored in the background. */
  handOver(match: Match): void {
    const reminder = this.#liveReminder(match)
    if (reminder) this.#deps.writer.enqueue(reminder)
  }

  /**
   * Returns true if an asynchronous match needs a new reminder, because its current one has passed or is later than its
   * next deadline. The row records that reminder's time, so the row must be rewritten too.
   *
   * Suppose that the reminder is for Bob's deadline on Tuesday, and that his move on Monday gives Ann until Wednesday.
   * That move stores no reminder. On Tuesday, the handler finds nothing due, and stores one for Wednesday.
   */
  needsRewrite(match: Match): boolean {
    if (!match.isAsync || !isRunningWithRules(match)) return false

    const { remindAtMs = -Infinity } = match
    return remindAtMs <= this.#deps.runtime.wallNowMs() || remindAtMs > this.#asyncDueAtMs(match)
  }

  /** Returns true if the write of `version` opened a turn whose notification is still due. */
  isTurnOpenedBy(
    match: Match,
    version: number,
  ): match is RulesMatch & Required<Pick<RulesMatch, 'openTurn'>> {
    if (!isRunningWithRules(match) || match.openTurn?.version !== version) return false
    return this.#schedule(match).webhooks.notification < Infinity
  }

  async renewDeadlines(match: Match, deadline: Deadline): Promise<void> {
    const reminder = this.#liveReminder(match)
    if (reminder) await this.#deps.writer.write(reminder, deadline)
    // If the server that ended the match had a clock that was far behind, it stored the result's reminder behind the
    // sweep's cursor, where it is never found. This stores another. A live match does not need that, because it still
    // has the reminder for its expiry.
    if (match.isAsync && isUndelivered(match)) await this.renewWebhook(match, 0, deadline)
  }

  /** Stores the successor of a reminder whose webhook has failed or is not due yet. */
  async renewWebhook(match: Match, version: number, deadline: Deadline): Promise<void> {
    const isTurn = this.isTurnOpenedBy(match, version)
    const eventAtMs = isTurn ? this.#schedule(match).webhooks.notification : this.#resultDueAtMs(match)
    if (eventAtMs === Infinity) return

    const nowMs = this.#deps.runtime.wallNowMs()
    const isRetry = isTurn || isUndelivered(match) || eventAtMs <= nowMs
    const dueAtMs = isRetry
      ? nextRetryMs(match.matchId, eventAtMs, nowMs + MIN_AHEAD_MS)
      : eventAtMs + MIN_AHEAD_MS
    await this.#add(match, reminderOf(match, 'webhooks', dueAtMs, isTurn ? version : 0), deadline)
  }

  #schedule(match: Match) {
    return schedule(this.#deps.clock, match, this.#deps.runtime.wallNowMs())
  }

  #asyncDueAtMs(match: Match): number {
    return Math.max(earliest(this.#schedule(match).deadlines), this.#deps.runtime.wallNowMs() + MIN_AHEAD_MS)
  }

  #remindOfTask(match: RulesMatch, deadline: Deadline): Promise<void> {
    const { tasks, writer } = this.#deps
    const { timer, task, expiry } = this.#schedule(match).deadlines
    const delayMs = tasks.hasHook && this.#isAttended(match) ? ATTENDED_TASK_DELAY_MS : 0
    // A paused match's task is not due until the timer's retry has succeeded.
    const dueAtMs = Math.min(match.timerFailure ? timer : task + delayMs, expiry)
    return writer.write(reminderOf(match, 'deadlines', dueAtMs, 0), deadline)
  }

  /**
   * While every member is connected, their servers fire the timer, so only a task needs a reminder. If a member
   * disconnects later, a server writes that to the row, and then either follows the match or hands it over.
   */
  #liveReminder(match: Match): Reminder | undefined {
    if (match.isAsync || !isRunningWithRules(match)) return undefined

    const { expiry, ...work } = this.#schedule(match).deadlines
    const dueAtMs = this.#isAttended(match) ? work.task : earliest(work)
    return dueAtMs < Infinity ? reminderOf(match, 'deadlines', Math.min(dueAtMs, expiry), 0) : undefined
  }

  /**
   * Returns when the result must be sent, or Infinity if that needs no reminder yet. An abandoned live match normally
   * expires only when something reads it. If the studio is waiting for its result, a reminder must cause that read, so
   * the result counts as due at the expiry. An asynchronous match's reminder for deadlines already covers its expiry.
   */
  #resultDueAtMs(match: Match | undefined): number {
    if (match?.webhook !== 'pending') return Infinity

    const { deadlines, webhooks } = this.#schedule(match)
    return match.isAsync ? webhooks.result : Math.min(webhooks.result, deadlines.expiry)
  }

  /** Rejects if the write took so long that the sweep may have passed the reminder. */
  async #add(match: Match, reminder: Reminder, deadline: Deadline): Promise<void> {
    const { store, runtime } = this.#deps
    const { ttlMs } = policyOf(match)
    await addReminder(store, reminder, deadline, ttlMs && reminder.dueAtMs - runtime.wallNowMs() + ttlMs.row)

    if (runtime.wallNowMs() >= reminder.dueAtMs)
      throw new OverloadedError('the store took too long to save a reminder')
  }

  /**
   * An asynchronous match lasts for weeks, so a studio can add a webhook while it is running. The match then gets the
   * webhook with its next write. This never removes one, because a server with the old queue file would cancel the
   * delivery during a rollout.
   */
  #withCurrentWebhook(match: Match): Match {
    const hasWebhook = this.#deps.queues.get(match.queue)?.webhook !== undefined
    return hasWebhook && match.status !== 'lobby' && hasStarted(match)
      ? { ...match, webhook: 'pending' }
      : match
  }

  /** A match that is paused for a failed timer records no disconnects, so its members may only seem connected. */
  #isAttended(match: RulesMatch): boolean {
    return !match.timerFailure && currentMembers(match).every((member) => this.#isConnected(member))
  }

  #isConnected({ server, isDisconnected }: Member): boolean {
    const { discovery, peers, background } = this.#deps
    if (server === undefined || isDisconnected) return false
    // A server that is shutting down records no more disconnects.
    if (server === discovery.runId) return !background.stopped.aborted
    // Right after an outage of the store, only the mesh shows that a server has shut down.
    return discovery.peerName(server) !== undefined && !peers.isGone(server)
  }
}

function reminderOf(match: Match, kind: TopicKind, dueAtMs: number, version: number): Reminder {
  return { topic: topicName(match.queue, policyOf(match), kind), matchId: match.matchId, dueAtMs, version }
}
