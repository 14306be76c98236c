import type { Deadline, Runtime } from '../../../base/runtime-port.ts'
import type { PeerMonitor } from '../../regions/outages/peer-monitor.ts'
import type { BackgroundWork } from '../background-work.ts'
import type { MatchConfigs } from '../match-config.ts'
import type { LocalMatches } from '../local-matches.ts'
import { isRunningWithRules, type Match, type Member } from '../match.ts'
import { currentMembers } from '../roster.ts'
import type { MatchClock } from '../rules/match-clock.ts'
import { taskRetryAtMs } from '../tasks/task.ts'
import type { ReminderHandler } from './reminder-sweep.ts'
import type { ReminderWriter } from './reminder-writer.ts'
import type { DueReminder, Reminder } from './reminders.ts'

/** The lag can be short, because these reminders are written at least 10 s ahead. */
const LAG_MS = 5_000
/** Larger pages end so many matches at once that they delay other matches' moves and results. */
const PAGE_SIZE = 20
/**
 * The members' servers take over a task, so its reminder is needed only if they fail and no member returns. With this delay,
 * all of a match's tasks in a minute share one reminder, and a task still resumes within 90 seconds.
 */
const ATTENDED_TASK_DELAY_MS = 25_000

export interface TimerRemindersDeps {
  readonly discovery: { readonly runId: string; peerName(runId: string): string | undefined }
  readonly queues: MatchConfigs
  readonly localMatches: LocalMatches
  readonly writer: Pick<ReminderWriter, 'enqueue' | 'write'>
  readonly clock: MatchClock
  readonly peers: Pick<PeerMonitor, 'isGone'>
  readonly tasks: { readonly hasHook: boolean }
  readonly background: Pick<BackgroundWork, 'withTimeout' | 'stopped'>
  readonly runtime: Runtime
}

/**
 * Fires the timers of the live matches that no server follows. The last server to write a match is responsible for its timer, and either
 * follows the match or adds a reminder. While every member is connected, none is needed, because a disconnect is a write.
 * The same reminders make a server take over an overdue task.
 */
export class TimerReminders implements ReminderHandler {
  readonly topics: readonly string[]
  readonly lagMs = LAG_MS
  readonly pageSize = PAGE_SIZE
  readonly #deps: TimerRemindersDeps

  constructor(deps: TimerRemindersDeps) {
    this.#deps = deps
    this.topics = [...deps.queues.values()]
      .filter(({ rules, isAsync }) => rules && !isAsync)
      .map(({ name }) => timerTopic(name))
  }

  /** Adds a reminder in the background, if the match needs one. */
  add(match: Match): void {
    const reminder = this.#reminderFor(match)
    if (reminder) this.#deps.writer.enqueue(reminder)
  }

  /** Call this before the write that gives a task to a runner, so that no crash can leave the task without a reminder. */
  async addForTask(match: Match, deadline: Deadline): Promise<void> {
    const { clock, tasks, writer, runtime } = this.#deps
    if (!isRunningWithRules(match) || !match.task?.run) return

    const retryAtMs = match.timerFailure?.retryAtMs ?? taskRetryAtMs(clock, match, runtime.wallNowMs())
    const delayMs = tasks.hasHook && this.#isAttended(match) ? ATTENDED_TASK_DELAY_MS : 0
    await writer.write(timerReminder(match, Math.min(retryAtMs + delayMs, match.expiresAtMs)), deadline)
  }

  /** Reading the match fires its timer and takes over its task. The read is serial, because a stale row could end the reminders too early. */
  async check({ matchId }: DueReminder): Promise<void> {
    const { localMatches, writer, background } = this.#deps
    const match = await background.withTimeout('low', (deadline) =>
      localMatches.catchUpAndRead(matchId, 'serial', deadline),
    )

    const reminder = match && this.#reminderFor(match)
    if (reminder) await writer.write(reminder)
  }

  #reminderFor(match: Match): Reminder | undefined {
    if (!isRunningWithRules(match) || match.isAsync) return undefined
    if (match.timerAtMs === undefined && !match.task) return undefined

    // A paused match records no disconnects, so its members may only appear to be connected.
    if (match.timerFailure) return timerReminder(match, match.timerFailure.retryAtMs)

    // A later pause only makes the reminder early, and it is then renewed.
    const nowMs = this.#deps.runtime.wallNowMs()
    const { timerAtMs = Infinity, clock, expiresAtMs } = this.#deps.clock.settle(match, nowMs)
    const timerDueAtMs = this.#isAttended(match) ? Infinity : timerAtMs + clock.pausedMs
    const dueAtMs = Math.min(timerDueAtMs, taskRetryAtMs(this.#deps.clock, match, nowMs))
    return dueAtMs > expiresAtMs ? undefined : timerReminder(match, dueAtMs)
  }

  #isAttended(match: Match): boolean {
    return currentMembers(match).every((member) => this.#isConnected(member))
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

function timerReminder({ queue, matchId }: Match, dueAtMs: number): Reminder {
  return { topic: timerTopic(queue), matchId, dueAtMs }
}

export function timerTopic(queue: string): string {
  return `${queue} timers`
}
