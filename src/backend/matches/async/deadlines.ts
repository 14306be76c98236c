import { OverloadedError } from '../../../base/errors.ts'
import type { Deadline } from '../../../base/runtime-port.ts'
import type { BackgroundWork } from '../background-work.ts'
import { voidMissingMatch } from '../life-cycle.ts'
import type { RematchNotifier } from '../lobbies/rematch-notifier.ts'
import type { LocalMatches } from '../local-matches.ts'
import type { MatchConfigs } from '../match-config.ts'
import { isRunningWithRules, type Match } from '../match.ts'
import type { ReminderHandler } from '../reminders/reminder-sweep.ts'
import type { DueReminder } from '../reminders/reminders.ts'
import { isUndelivered } from '../webhooks/result-sender.ts'
import { type AsyncReminders, deadlineTopic, SWEEP_LAG_MS } from './async-reminders.ts'
import { type Downtime, staleDowntime } from './downtime.ts'

/** Larger pages end so many matches at once that they delay other matches' moves. */
const PAGE_SIZE = 20

export interface DeadlinesDeps {
  readonly queues: MatchConfigs
  readonly localMatches: LocalMatches
  readonly reminders: AsyncReminders
  readonly downtime: Downtime
  readonly rematches: Pick<RematchNotifier, 'notify'>
  readonly background: BackgroundWork
}

/** Fires the timers of asynchronous matches, takes over their overdue tasks, and ends those that have expired. */
export class Deadlines implements ReminderHandler {
  readonly topics: readonly string[]
  readonly lagMs = SWEEP_LAG_MS
  readonly pageSize = PAGE_SIZE
  readonly #deps: DeadlinesDeps

  constructor(deps: DeadlinesDeps) {
    this.#deps = deps
    this.topics = [...deps.queues.values()]
      .filter(({ isAsync }) => isAsync)
      .map(({ name }) => deadlineTopic(name))
  }

  /**
   * The match's queue fires a due timer before any change. The renewal is a write, so it also stops a delayed write that
   * relied on this reminder. If the row already names a later reminder, this one's chain ends here.
   */
  async check({ matchId, version }: DueReminder): Promise<void> {
    const { localMatches, reminders, downtime, rematches, background } = this.#deps
    if (!downtime.ensureCurrent()) throw staleDowntime()

    const decide = (match: Match) =>
      isRunningWithRules(match) && reminders.needsReminder(match) ? { ...match } : fence(match, version)

    await background.withTimeout('low', async (deadline) => {
      const match = await localMatches.change(matchId, { decide, isIdempotent: true }, deadline)
      if (!match) await fenceMissing(localMatches, matchId, deadline)
      else if (match.status === 'lobby') await rematches.notify(match, deadline)
      // The result's own reminder is lost if its writer's clock was far behind.
      else if (isUndelivered(match)) await reminders.retryNotification(match, 0, match.endedAtMs, deadline)
    })
  }
}

/** A reminder names the write that it precedes. If that write is still missing, it must not land without a reminder. */
export function fence(match: Match, version: number): Match {
  return match.version < version ? { ...match } : match
}

/** Stores a void match, so that a delayed write can no longer create the match without a reminder. */
export async function fenceMissing(
  matches: LocalMatches,
  matchId: string,
  deadline: Deadline,
): Promise<void> {
  const voided = await matches.open(matchId).write(undefined, voidMissingMatch(matchId), deadline)
  if (!voided) throw new OverloadedError('the match was created while its reminder was being checked')
}
