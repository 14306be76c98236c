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
 * The members' servers take over a task, so its reminder is needed only if they fail and no member returns. With this delay,
 * all of a match's tasks in a minute share one reminder, and a task still resumes within 90 seconds.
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

/**
 * Turns a match's schedule into stored reminders, which `reminder-handler.ts` serves.
 *
 * A reminder is stored before the write that needs it, so that no crash can lose the work. The exception is a live
 * match's timer, which changes with every move. The last server to write the match either follows it or hands it over.
 */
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
      // The check copies the offer to the ended match, in case this server crashes before it has done so.
      if (previous && next.status === 'lobby' && next.lobby.rematch) remind('deadlines', soonMs)
    } else if (isRunningWithRules(next) && next.task?.run && next.task !== pendingTask(previous)) {
      writes.push(this.#remindOfTask(next, deadline))
    }

    if (this.isTurnOpenedBy(next, version)) remind('webhooks', soonMs)
    // A reminder that is too early is renewed when it is due, so only an earlier result needs a new one.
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
   * An asynchronous match's row names its pending reminder, so only a write can renew that. A move usually postpones the
   * deadline, and then needs no reminder, because the pending one is renewed when it is due.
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
    // The result's own reminder is lost if its writer's clock was far behind. A live match still has one for its expiry.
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

  /** While every member is connected, only a task needs a reminder, because a disconnect is a write. */
  #liveReminder(match: Match): Reminder | undefined {
    if (match.isAsync || !isRunningWithRules(match)) return undefined

    const { expiry, ...work } = this.#schedule(match).deadlines
    const dueAtMs = this.#isAttended(match) ? work.task : earliest(work)
    return dueAtMs < Infinity ? reminderOf(match, 'deadlines', Math.min(dueAtMs, expiry), 0) : undefined
  }

  /** Whoever reads a live match next can expire it, so only its result needs a reminder for the expiry. */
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

  /** A studio can add a webhook while its matches are running. A server that lacks it must not cancel the delivery. */
  #withCurrentWebhook(match: Match): Match {
    const hasWebhook = this.#deps.queues.get(match.queue)?.webhook !== undefined
    return hasWebhook && match.status !== 'lobby' && hasStarted(match)
      ? { ...match, webhook: 'pending' }
      : match
  }

  /** A paused match records no disconnects, so its members may only appear to be connected. */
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
