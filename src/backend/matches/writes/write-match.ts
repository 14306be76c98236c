import type { Deadline } from '../../../base/runtime-port.ts'
import { OutcomeUnknownError } from '../../sessions/errors.ts'
import type { Match } from '../match.ts'
import type { MatchListener, MatchStore } from '../ports.ts'
import { addReminder } from '../reminders/reminders.ts'
import { nextVersion, type RowWrite, tryWriteRow } from '../versioned-rows.ts'
import { reminderBefore, resultReminder } from '../webhooks/result-schedule.ts'

export interface WriteMatchDeps {
  readonly store: MatchStore
  readonly listener: MatchListener
}

/** Writes the match and announces it. Returns undefined after a conflict. */
export async function tryWriteMatch(
  { store, listener }: WriteMatchDeps,
  previous: Match | undefined,
  next: Match,
  deadline: Deadline,
): Promise<Match | undefined> {
  // The reminder comes first, so that the webhook is delivered even if this server crashes right after its write.
  const dueAtMs = reminderBefore(previous, next)
  if (dueAtMs !== undefined) await addReminder(store, resultReminder(next, dueAtMs), deadline)

  const written = await tryWriteRow(store, matchWrite(previous, next), deadline).catch((error: unknown) => {
    if (previous && error instanceof OutcomeUnknownError)
      listener.matchMayHaveChanged({ ...next, version: nextVersion(previous) }, previous)
    throw error
  })
  if (written) listener.matchChanged(written, previous)
  return written
}

export function matchWrite(previous: Match | undefined, next: Match): RowWrite<Match> {
  return { table: 'matches', key: next.matchId, previous, next }
}
