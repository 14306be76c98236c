import { SerializedJson } from '../../base/serialized-json.ts'
import { filterForPlayer, readTail } from '../matches/log/match-log.ts'
import type { LogPage } from '../matches/match-service.ts'
import type { LogEntry, Match } from '../matches/match.ts'

/** Returns the player's entries above `after` that are in the row. A match that has logged nothing has no `log`. */
export function recentLogView(match: Match, userId: string | undefined, after: number) {
  if (!match.log || userId === undefined) return undefined

  const range = filterForPlayer(match, readTail(match, after), userId)
  return { log: { ...range, entries: range.entries.map(entryView) } }
}

/** The recipients of an entry are secret, so only a reader of the whole log gets them. */
export function logPageView({ entries, through, hasMore }: LogPage, hasRecipients: boolean) {
  return {
    entries: entries.map((entry) => ({ ...entryView(entry), ...(hasRecipients && { to: entry.to }) })),
    through,
    has_more: hasMore,
  }
}

function entryView({ stateVersion, nowMs, dataJson }: LogEntry) {
  return { state_version: stateVersion, now_ms: nowMs, data: new SerializedJson(dataJson) }
}
