import { errorMessage } from '../../../../base/errors.ts'
import { fnv1a } from '../../../../base/rng.ts'
import type { Logger } from '../../../../base/logger-port.ts'
import type { Runtime } from '../../../../base/runtime-port.ts'
import type { ListPosition } from '../../../sessions/ports.ts'
import type { Session } from '../../../sessions/session.ts'
import { mapConcurrently, type Call } from '../connection/call.ts'
import type { ActiveEntry, Bucket, IndexedHour, PlainWrite, TablePort } from './table-port.ts'

const HOUR_MS = 3_600_000
/** The shard count must never change, because it determines the partition of every stored row. */
const SHARDS = 16
const READ_CONCURRENCY = 64
/** Hours are read several at a time, because older hours have few active sessions. */
const HOURS_PER_READ = 4
/** A newly indexed hour cannot be removed for this long, because its first session may not have been written yet. */
const INDEX_GRACE_MS = 120_000
const MAX_CACHED_HOURS = 1_000
/** A server announces its changes to an old hour at most this often. */
const ANNOUNCE_INTERVAL_MS = 5_000
/**
 * A count is saved only if the hour's last announced change is this old. The delay covers `ANNOUNCE_INTERVAL_MS`, clock
 * skew and writes in flight.
 */
const SETTLE_MS = 30_000
/** A saved count can miss a repair or a late write, so it is checked again after this long. */
const RECOUNT_AFTER_MS = HOUR_MS

export function bucketFor(session: { sessionId: string; region: string; startedAtMs: number }): Bucket {
  return {
    region: session.region,
    hour: toHour(session.startedAtMs),
    shard: fnv1a(session.sessionId) % SHARDS,
  }
}

function toHour(atMs: number): number {
  return Math.floor(atMs / HOUR_MS)
}

/**
 * Lists the active sessions of each region. Sessions are partitioned into buckets by start hour and shard, and an index
 * lists the hours that have sessions. Ended sessions are deleted from their bucket, and empty hours are deleted from
 * the index.
 *
 * Without a TTL, abandoned sessions keep every hour in the index. The index therefore also saves the session count of
 * each old hour. A server that changes an old hour announces the change in the index, which invalidates that count.
 */
export class ActiveList {
  readonly #tables: TablePort
  readonly #runtime: Runtime
  readonly #log: Logger
  /** When this server last wrote each hour to the index, on the monotonic clock. */
  readonly #indexedAtMs = new Map<string, number>()

  constructor(tables: TablePort, runtime: Runtime, log: Logger) {
    this.#tables = tables
    this.#runtime = runtime
    this.#log = log
  }

  /**
   * Returns the write that adds an active session to the list or removes an ended session. This method first updates
   * the index.
   */
  async buildWrite(session: Session): Promise<PlainWrite> {
    const bucket = bucketFor(session)
    if (session.status !== 'active') {
      await this.recordRemoval(session)
      return { table: 'active_sessions', bucket, deleted: session }
    }
    await this.#indexHour(bucket.region, bucket.hour)
    return { table: 'active_sessions', bucket, session }
  }

  /** Announces that a session leaves the region's list, if the session's start hour may have a saved count. */
  async recordRemoval({ region, startedAtMs }: Session): Promise<void> {
    const hour = toHour(startedAtMs)
    if (!isRecent(hour, this.#runtime.wallNowMs())) await this.#indexHour(region, hour)
  }

  /** Returns up to `limit` entries, newest first. The entries may include sessions that have just ended. */
  async page(
    region: string,
    limit: number,
    after: ListPosition | undefined,
    call: Call,
  ): Promise<ActiveEntry[]> {
    const startedMs = this.#runtime.wallNowMs()
    const indexed = await call.read(() => this.#tables.readHours(region))
    const hours = indexed
      .map(({ hour }) => hour)
      .filter((hour) => !after || hour <= toHour(after.startedAtMs))
    const foundEntries: ActiveEntry[] = []
    for (let at = 0; at < hours.length && foundEntries.length < limit;) {
      const hourGroup = hours.slice(at, at === 0 ? 1 : at + HOURS_PER_READ)
      const buckets = bucketsForHours(region, hourGroup)
      const pages = await mapConcurrently(buckets, READ_CONCURRENCY, (bucket) =>
        call.read(() => this.#tables.readActivePage(bucket, limit, after)),
      )
      foundEntries.push(...pages.flat().sort(newestFirst))
      const inUse = new Set(buckets.filter((_, index) => pages[index]?.length).map(({ hour }) => hour))
      for (const hour of hourGroup) {
        const isFullyRead = !after || hour < toHour(after.startedAtMs)
        if (isFullyRead && !inUse.has(hour)) this.#removeHour(region, hour, startedMs)
      }
      at += hourGroup.length
    }
    return foundEntries.slice(0, limit)
  }

  /** Adds up the saved counts, and counts the other hours. Also recounts the hour with the oldest saved count. */
  async count(region: string, call: Call): Promise<number> {
    const startedMs = this.#runtime.wallNowMs()
    const hours = await call.read(() => this.#tables.readHours(region))
    const saved = new Set(hours.filter((hour) => hour.sessions > 0 && hasSettled(hour, hour.countedAtMs)))
    const [oldest] = [...saved].sort((a, b) => a.countedAtMs - b.countedAtMs)
    if (oldest && startedMs - oldest.countedAtMs >= RECOUNT_AFTER_MS) saved.delete(oldest)
    const counts = await mapConcurrently(hours, HOURS_PER_READ, async (hour) =>
      saved.has(hour) ? hour.sessions : this.#countHour(region, hour, call),
    )
    return sum(counts)
  }

  async #countHour(region: string, indexed: IndexedHour, call: Call): Promise<number> {
    const { hour } = indexed
    const nowMs = this.#runtime.wallNowMs()
    // After a clock jump, use the earliest possible time. A count from the future would hide later changes.
    const countedAtMs = nowMs - this.#runtime.clockUncertaintyMs()
    const countBucket = (bucket: Bucket) => call.read(() => this.#tables.countActive(bucket))
    const sessions = sum(await Promise.all(bucketsForHours(region, [hour]).map(countBucket)))
    if (sessions === 0) this.#removeHour(region, hour, nowMs)
    else if (isClosed(hour, countedAtMs) && hasSettled(indexed, countedAtMs))
      this.#writeInBackground({ table: 'active_session_hours', region, hour, sessions }, countedAtMs)
    return sessions
  }

  /** Adds the hour to the index. Call this before writing a session's row, because readers scan only indexed hours. */
  async #indexHour(region: string, hour: number): Promise<void> {
    const key = `${hour} ${region}`
    const nowMs = this.#runtime.wallNowMs()
    const startedMs = this.#runtime.monotonicNowMs()
    const ageMs = startedMs - (this.#indexedAtMs.get(key) ?? -Infinity)
    if (ageMs < (isRecent(hour, nowMs) ? Infinity : ANNOUNCE_INTERVAL_MS)) return
    const entry = { table: 'active_session_hours', region, hour, present: true } as const
    await this.#tables.write([entry], toMicroseconds(nowMs))
    if (this.#indexedAtMs.size >= MAX_CACHED_HOURS) this.#indexedAtMs.clear()
    this.#indexedAtMs.set(key, startedMs)
  }

  /**
   * Removes an empty, closed hour from the index. The delete is backdated by `INDEX_GRACE_MS`, so that a concurrent
   * insert from another server has a higher timestamp and wins.
   */
  #removeHour(region: string, hour: number, foundEmptyMs: number): void {
    if (!isClosed(hour, foundEmptyMs)) return
    const removal = { table: 'active_session_hours', region, hour, present: false } as const
    this.#writeInBackground(removal, foundEmptyMs - INDEX_GRACE_MS)
  }

  #writeInBackground(row: PlainWrite, atMs: number): void {
    this.#tables.write([row], toMicroseconds(atMs)).catch((error: unknown) => {
      this.#log.debug('failed to update the active session index', { error: errorMessage(error) })
    })
  }
}

function isRecent(hour: number, nowMs: number): boolean {
  return hour >= toHour(nowMs) - 1
}

/** Returns true if no server considers the hour recent anymore, even with an hour of clock skew. */
function isClosed(hour: number, nowMs: number): boolean {
  return !isRecent(hour, nowMs - HOUR_MS)
}

function hasSettled({ changedAtMs }: IndexedHour, atMs: number): boolean {
  return atMs - changedAtMs >= SETTLE_MS
}

function sum(counts: readonly number[]): number {
  return counts.reduce((total, count) => total + count, 0)
}

function toMicroseconds(ms: number): number {
  return Math.floor(ms) * 1_000
}

function bucketsForHours(region: string, hours: readonly number[]): Bucket[] {
  return hours.flatMap((hour) => Array.from({ length: SHARDS }, (_, shard) => ({ region, hour, shard })))
}

function newestFirst(a: ListPosition, b: ListPosition): number {
  return b.startedAtMs - a.startedAtMs || (a.sessionId < b.sessionId ? 1 : -1)
}
