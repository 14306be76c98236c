import { z } from 'zod'
import type { ReportDiscard } from '../../../base/discards.ts'
import { tryParseJson } from '../../../base/exact-json.ts'
import { entryList, readEntries, readValue } from '../../../platform/tolerant-reader.ts'
import { type Match, stateLength } from '../match.ts'
import { type TicketChange, ticketChangeSchema } from './ticket-position.ts'
import { isValidRow } from './row-schema.ts'

/** Just under the maximum size of a mesh message. */
const MAX_MESSAGE_BYTES = 32_000
/** Leaves room for the versions. */
const MAX_ROW_BYTES = 24_000

const messageSchema = z.object({ rows: entryList, versions: entryList })
const rowSchema = z.custom<Match>(isValidRow)

/** One write to a match, for one server. */
export interface MatchUpdate {
  /** Absent if the server must read the row from the store. */
  readonly rowJson: string | undefined
  /** The new versions for the members on that server. */
  readonly versions: readonly TicketChange[]
}

/**
 * Returns undefined if the state alone cannot fit in a message, so that such a row does not wait in the sender's queue.
 */
export function serializeRow(match: Match): string | undefined {
  return stateLength(match) > MAX_ROW_BYTES ? undefined : JSON.stringify(match)
}

/** Versions are always sent, so that a row can be left out if it does not fit, or rejected if it is invalid. */
export function encodeMatchMessage(updates: readonly MatchUpdate[]): {
  json: string
  omitted: MatchUpdate[]
} {
  const rows: string[] = []
  const versions: TicketChange[] = []
  const omitted: MatchUpdate[] = []

  let bytes = 0
  const tryReserve = (json: string, limit: number) => {
    const total = bytes + Buffer.byteLength(json) + 1
    if (total <= limit) bytes = total
    return total <= limit
  }

  for (const update of updates) {
    if (tryReserve(JSON.stringify(update.versions), MAX_MESSAGE_BYTES)) versions.push(...update.versions)
    else omitted.push(update)
    if (update.rowJson && tryReserve(update.rowJson, MAX_ROW_BYTES)) rows.push(update.rowJson)
  }
  return { json: `{"rows":[${rows.join(',')}],"versions":${JSON.stringify(versions)}}`, omitted }
}

export function parseMatchMessage(json: string, reportDiscard: ReportDiscard) {
  const message = readValue(messageSchema, tryParseJson(json), 'match_message', reportDiscard)
  return {
    rows: readEntries(rowSchema, message?.rows ?? [], 'match_message', reportDiscard),
    versions: readEntries(ticketChangeSchema, message?.versions ?? [], 'match_message', reportDiscard),
  }
}
