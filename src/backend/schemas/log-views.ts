import { SerializedJson } from '../../base/serialized-json.ts'
import { filterForPlayer, readTail } from '../matches/log/match-log.ts'
import type { LogPage } from '../matches/match-service.ts'
import type { LogEntry, Match } from '../matches/match.ts'

/** Returns the player's entries above `after` that are in the row. A match that has logged nothing has no `log`. */
export function recentLogView(match: Match, userId: string | undefined, after: number) {
  if (!match.log || userId === undefined) return undefined

  const range = filterForPlayer(match, readTail(match, after), userId)
  return { log: { ...range, entries: entriesView(range.entries, false) } }
}

/** The recipients of an entry are secret, so only a reader of the whole log gets them. */
export function logPageView({ entries, through, hasMore }: LogPage, hasRecipients: boolean) {
  return { entries: entriesView(entries, hasRecipients), through, has_more: hasMore }
}

/** A page can have thousands of entries, so this avoids the cost of `stringifyJson` for each. */
function entriesView(entries: readonly LogEntry[], hasRecipients: boolean): SerializedJson {
  const items = entries.map(({ stateVersion, nowMs, dataJson, to }) => {
    const recipients = hasRecipients && to ? `,"to":${JSON.stringify(to)}` : ''
    return `{"state_version":${stateVersion},"now_ms":${nowMs},"data":${dataJson}${recipients}}`
  })
  return new SerializedJson(`[${items.join(',')}]`)
}
