// A match's log: the entries that its rules have returned. An entry is committed in the row, together with its event.
// Older entries move to chunks in the store (see `log-chunks.ts`).
import type { LogEntry, Match, MatchLog } from '../match.ts'
import { findMember } from '../roster.ts'

export const MAX_EVENT_LOG_BYTES = 4 * 1024
export const MAX_LOG_BYTES = 1024 * 1024
/** Covers an entry's version and time, so that the limits also hold for tiny entries. */
export const ENTRY_OVERHEAD_BYTES = 40
/** A longer tail becomes a chunk with the match's next write. */
export const MAX_TAIL_BYTES = 4 * 1024

const EMPTY_LOG: MatchLog = { chunkEnds: [], tail: [], tailBytes: 0, totalBytes: 0 }

/** The entries of the state versions above `after`, up to and including `through`. */
export interface LogRange {
  readonly after: number
  readonly through: number
  readonly entries: readonly LogEntry[]
}

/**
 * Adds the entries of one event. Exceeding a limit ends the log instead of failing the event.
 * If the rules log their players' input, one player could otherwise make an opponent's move or a timer fail.
 */
export function appendToLog<M extends Match>(match: M, entries: readonly LogEntry[]): M {
  if (entries.length === 0) return match

  const bytes = entries.reduce((sum, entry) => sum + entryBytes(entry), 0)
  const { log = EMPTY_LOG } = match
  if (log.isTruncated || bytes > MAX_EVENT_LOG_BYTES || log.totalBytes + bytes > MAX_LOG_BYTES)
    return truncateLog(match)

  const tail = [...log.tail, ...entries]
  return {
    ...match,
    log: { ...log, tail, tailBytes: log.tailBytes + bytes, totalBytes: log.totalBytes + bytes },
  }
}

export function truncateLog<M extends Match>(match: M): M {
  return { ...match, log: { ...(match.log ?? EMPTY_LOG), isTruncated: true } }
}

function entryBytes({ dataJson, to }: LogEntry): number {
  return ENTRY_OVERHEAD_BYTES + Buffer.byteLength(dataJson + (to ? JSON.stringify(to) : ''))
}

/** Returns the part of the log above `after` that is in the row. The range starts later if the row lacks the rest. */
export function readTail({ log = EMPTY_LOG, stateVersion }: Match, after: number): LogRange {
  return {
    after: Math.max(after, log.chunkEnds.at(-1) ?? 0),
    through: stateVersion,
    entries: log.tail.filter((entry) => entry.stateVersion > after),
  }
}

/** Returns the last state version whose entries the player may read. */
export function lastReadableVersion(match: Match, userId: string): number {
  const member = findMember(match, userId)
  if (!member) return 0
  return member.departure ? (member.departure.stateVersion ?? 0) : match.stateVersion
}

/** Removes the entries that the player may not read. */
export function filterForPlayer(match: Match, range: LogRange, userId: string): LogRange {
  const through = Math.min(range.through, lastReadableVersion(match, userId))
  const entries = range.entries.filter(
    ({ stateVersion, to }) => stateVersion <= through && (to?.includes(userId) ?? true),
  )
  return { after: Math.min(range.after, through), through, entries }
}
