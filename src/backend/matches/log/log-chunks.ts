// The older entries of a log, in the `match_log` table.
// A chunk is the tail of a committed row, and every write that starts from that row stores the same chunk.
// An attempt that loses or crashes therefore cannot add an entry or leave a gap.
import { recordName } from '../../../base/discards.ts'
import { tryParseJson } from '../../../base/exact-json.ts'
import type { Deadline } from '../../../base/runtime-port.ts'
import { type LogEntry, type Match, type MatchLog, startTimeMs } from '../match.ts'
import { policyOf } from '../policy.ts'
import type { Entry, MatchStore } from '../ports.ts'
import type { RowReader } from '../versioned-rows.ts'
import { type LogRange, MAX_TAIL_BYTES, readTail } from './match-log.ts'

export const CHUNKS_PER_PAGE = 16
const KEY_DIGITS = 4

/** An ended match keeps its tail, which can no longer grow. */
export function hasFullTail(match: Match): match is Match & { readonly log: MatchLog } {
  return match.status !== 'ended' && (match.log?.tailBytes ?? 0) > MAX_TAIL_BYTES
}

/** Stores the tail of the committed row `previous`, and returns its successor `next` without that part of the tail. */
export async function storeTail(
  store: MatchStore,
  { matchId, log: stored }: Match & { readonly log: MatchLog },
  next: Match,
  nowMs: number,
  deadline: Deadline,
): Promise<Match> {
  const chunk = { key: chunkKey(stored.chunkEnds.length), value: JSON.stringify(stored.tail) }
  await store.putEntry('match_log', matchId, { ...chunk, ttlMs: chunkTtlMs(next, nowMs) }, deadline)

  const { log = stored } = next
  return {
    ...next,
    log: {
      ...log,
      chunkEnds: [...stored.chunkEnds, stored.tail.at(-1)?.stateVersion ?? 0],
      tail: log.tail.slice(stored.tail.length),
      tailBytes: log.tailBytes - stored.tailBytes,
    },
  }
}

/**
 * A chunk that is stored while the clock is years behind would expire once the clock is corrected, and leave a gap in
 * the log. In an asynchronous match, its TTL therefore counts from the start if the clock shows an earlier time.
 */
function chunkTtlMs(match: Match, nowMs: number): number | undefined {
  const { ttlMs } = policyOf(match)
  const untilStartMs = Math.max(0, (startTimeMs(match) ?? nowMs) - nowMs)
  return ttlMs && untilStartMs + ttlMs.log
}

/** Returns the next page of the log above `after`, as of this row. */
export async function readLogPage(
  { store, reportDiscard }: RowReader,
  match: Match,
  after: number,
  deadline: Deadline,
): Promise<LogRange> {
  const { chunkEnds = [] } = match.log ?? {}
  const tail = readTail(match, after)
  const first = chunkEnds.findIndex((end) => end > after)
  if (first < 0) return tail

  // The store can have more chunks than the row names, and the row still has their entries.
  const end = Math.min(first + CHUNKS_PER_PAGE, chunkEnds.length)
  const previousKey = first === 0 ? '' : chunkKey(first - 1)
  const chunks = await store.listEntries('match_log', match.matchId, previousKey, end - first, deadline)
  const parseChunk = ({ key, value }: Entry): LogEntry[] => {
    const chunk = tryParseJson(value)
    if (Array.isArray(chunk)) return chunk
    reportDiscard('record', { record: recordName('match_log', match.matchId, key) })
    return []
  }
  const entries = chunks
    .filter(({ key }) => key < chunkKey(end))
    .flatMap(parseChunk)
    .filter(({ stateVersion }) => stateVersion > after)

  if (end < chunkEnds.length) return { after, through: chunkEnds[end - 1] ?? after, entries }
  return { after, through: tail.through, entries: [...entries, ...tail.entries] }
}

/** Chunks are numbered, so that a match that was restored from a backup overwrites the chunks of its lost future. */
function chunkKey(index: number): string {
  return String(index).padStart(KEY_DIGITS, '0')
}
