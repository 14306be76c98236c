import type { Deadline } from '../../../base/runtime-port.ts'
import type { Downtime } from '../async/downtime.ts'
import type { BackgroundWork } from '../background-work.ts'
import { voidMissingMatch } from '../life-cycle.ts'
import type { RematchNotifier } from '../lobbies/rematch-notifier.ts'
import type { MatchRows } from '../match-rows.ts'
import type { Match } from '../match.ts'
import { isUndelivered } from '../schedule.ts'
import type { WebhookSender } from '../webhooks/webhook-sender.ts'
import type { MatchReminders } from './match-reminders.ts'
import type { DueReminder, Topic } from './reminders.ts'

export interface ReminderHandlerDeps {
  readonly rows: MatchRows
  readonly reminders: MatchReminders
  readonly sender: WebhookSender
  readonly rematches: Pick<RematchNotifier, 'notify'>
  readonly downtime: Downtime
  readonly background: BackgroundWork
}

/** Does the work that a match has due, and stores another reminder if any remains. Safe to repeat. */
export async function handleReminder(
  deps: ReminderHandlerDeps,
  { queue, kind, priority }: Topic,
  reminder: DueReminder,
): Promise<void> {
  const { reminders, sender, rematches, downtime, background } = deps
  const { version } = reminder
  downtime.checkCurrent(queue)

  const match = await background.withTimeout(priority, (deadline) =>
    catchUpAndFence(deps, reminder, deadline),
  )
  if (!match) return

  if (kind === 'deadlines')
    return background.withTimeout(priority, (deadline) =>
      match.status === 'lobby'
        ? rematches.notify(match, deadline)
        : reminders.renewDeadlines(match, deadline),
    )

  let isPending = true
  if (isUndelivered(match)) isPending = await sender.sendResult(match)
  else if (reminders.isTurnOpenedBy(match, version)) isPending = await sender.sendTurn(match, match.openTurn)
  if (isPending)
    await background.withTimeout(priority, (deadline) => reminders.renewWebhook(match, version, deadline))
}

/**
 * Reading a match commits its overdue deadlines.
 * The read is serial, because a stale row could end the reminders too early.
 *
 * A delayed write that relies on this reminder must not land once the sweep has passed it.
 * Rewriting the row prevents that, and so does storing a void match in place of a missing one.
 */
function catchUpAndFence(
  { rows, reminders }: ReminderHandlerDeps,
  { matchId, version }: DueReminder,
  deadline: Deadline,
): Promise<Match | undefined> {
  return rows.read('serial', deadline, async (attempt) => {
    const match = await attempt.readMatch(matchId)
    if (!match) return version > 0 ? attempt.writeMatch(undefined, voidMissingMatch(matchId)) : undefined

    const mustWrite = match.version < version || reminders.needsRewrite(match)
    return mustWrite ? attempt.writeMatch(match, { ...match }) : match
  })
}
