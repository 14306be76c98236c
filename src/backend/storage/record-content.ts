import { isObject, tryParseJson } from '../../base/exact-json.ts'
import { isSupported, type Match } from '../matches/match.ts'
import { isReminderKey } from '../matches/reminders/reminders.ts'
import { parseRow } from '../matches/versioned-rows.ts'
import { isSupportedTicket, type Ticket } from '../matchmaking/ticket.ts'
import { hasValidMetadata } from '../players/player.ts'
import type { StoreRecord } from './transfer.ts'

export type ContentCheck = (record: StoreRecord) => boolean

/** Returns false if this version's servers cannot use the record's content. An export copies the record anyway. */
export function hasReadableContent(record: StoreRecord): boolean {
  switch (record.kind) {
    case 'scores':
      return hasValidMetadata(record)
    case 'matches':
      return isSupported(parseRow(record) as Match)
    case 'tickets':
      return isSupportedTicket(parseRow(record) as Ticket)
    case 'match_values':
      return isObject(tryParseJson(record.data))
    case 'match_log':
      return Array.isArray(tryParseJson(record.value))
    case 'match_reminders':
      return isReminderKey(record.key)
    default:
      return true
  }
}
