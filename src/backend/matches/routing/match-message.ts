import { z } from 'zod'
import { tryParseJson } from '../../../base/exact-json.ts'
import type { Match } from '../match.ts'
import { type TicketChange, ticketChangeSchema } from './ticket-position.ts'
import { isValidRow } from './row-schema.ts'

/** Just under the maximum size of a mesh message. */
const MAX_MESSAGE_BYTES = 32_000
/** Leaves room for the versions of the rows that do not fit. */
const MAX_ROW_BYTES = 24_000

const messageSchema = z.object({ rows: z.array(z.unknown()), versions: z.array(ticketChangeSchema) })

/** One write to a match, for one server. */
export interface MatchUpdate {
  /** Absent if the server must read the row from the store. */
  readonly rowJson: string | undefined
  /** The new versions for the members on that server. */
  readonly versions: readonly TicketChange[]
}

export interface MatchMessage {
  readonly rows: readonly Match[]
  readonly versions: readonly TicketChange[]
}

/** Large rows must not delay other matches, so a row that does not fit is replaced by its versions. */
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
    if (update.rowJson && tryReserve(update.rowJson, MAX_ROW_BYTES)) rows.push(update.rowJson)
    else if (tryReserve(JSON.stringify(update.versions), MAX_MESSAGE_BYTES)) versions.push(...update.versions)
    else omitted.push(update)
  }
  return { json: `{"rows":[${rows.join(',')}],"versions":${JSON.stringify(versions)}}`, omitted }
}

/** Ignores whatever is malformed. */
export function parseMatchMessage(json: string): MatchMessage {
  const { rows = [], versions = [] } = messageSchema.safeParse(tryParseJson(json)).data ?? {}
  return { rows: rows.filter(isValidRow), versions }
}
