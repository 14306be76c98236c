import { errorMessage } from '../../../base/errors.ts'
import { fnv1a } from '../../../base/rng.ts'
import type { Logger } from '../../../base/logger-port.ts'
import type { Runtime } from '../../../base/runtime-port.ts'
import type { ListPosition } from '../../sessions/ports.ts'
import type { Session } from '../../sessions/session.ts'
import { boundedMap, type Call } from './call.ts'
import type { ActiveEntry, Bucket, PlainWrite, TablePort } from './table-port.ts'

const HOUR_MS = 3_600_000
/** The shard count must never change, because it determines the partition of every stored row. */
const SHARDS = 16
const READ_CONCURRENCY = 64
/** Older hours have few active sessions, so they are read several at a time. */
const HOURS_PER_READ = 4
/**
 * An hour must be this old before it is removed from the index, so that even a server with a skewed clock can
 * no longer start sessions in it.
 */
const MIN_REMOVAL_AGE_HOURS = 2
/** Index entries newer than this are kept, because the session's row may not have been written yet. */
const INDEX_GRACE_MS = 120_000
const MAX_CACHED_HOURS = 1_000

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
 * Lists the active sessions of each region. Sessions are partitioned into buckets by start hour and shard,
 * and an index lists the hours that have sessions. Ended sessions are deleted from their bucket, and empty
 * hours are deleted from the index.
 */
export class ActiveList {
  readonly #tables: TablePort
  readonly #runtime: Runtime
  readonly #log: Logger
  /** The hours that this server has already added to the index. */
  readonly #indexed = new Set<string>()

  constructor(tables: TablePort, runtime: Runtime, log: Logger) {
    this.#tables = tables
    this.#runtime = runtime
    this.#log = log
  }

  /**
   * Returns the write that adds the session to the list or removes it. An active session's hour is indexed
   * first.
   */
  async buildWrite(session: Session): Promise<PlainWrite> {
    const bucket = bucketFor(session)
    if (session.status !== 'active') return { table: 'active_sessions', bucket, deleted: session }
    await this.#indexHour(bucket.region, bucket.hour)
    return { table: 'active_sessions', bucket, session }
  }

  /** Returns up to `limit` entries, newest first. They may include sessions that have just ended. */
  async page(
    region: string,
    limit: number,
    after: ListPosition | undefined,
    call: Call,
  ): Promise<ActiveEntry[]> {
    const startedMs = this.#runtime.wallNowMs()
    const hours = await this.#hours(region, after, call)
    const found: ActiveEntry[] = []
    for (let at = 0; at < hours.length && found.length < limit;) {
      const hourGroup = hours.slice(at, at === 0 ? 1 : at + HOURS_PER_READ)
      const buckets = bucketsForHours(region, hourGroup)
      const pages = await boundedMap(buckets, READ_CONCURRENCY, (bucket) =>
        call.read(() => this.#tables.readActivePage(bucket, limit, after)),
      )
      found.push(...pages.flat().sort(newestFirst))
      const inUse = new Set(buckets.filter((_, index) => pages[index]?.length).map(({ hour }) => hour))
      for (const hour of hourGroup) {
        const isFullyRead = !after || hour < toHour(after.startedAtMs)
        if (isFullyRead && !inUse.has(hour)) this.#removeHour(region, hour, startedMs)
      }
      at += hourGroup.length
    }
    return found.slice(0, limit)
  }

  regions(call: Call): Promise<readonly string[]> {
    return call.read(() => this.#tables.readRegions())
  }

  async count(region: string, call: Call): Promise<number> {
    const startedMs = this.#runtime.wallNowMs()
    const hours = await this.#hours(region, undefined, call)
    const members = new Map(hours.map((hour) => [hour, 0]))
    await boundedMap(bucketsForHours(region, hours), READ_CONCURRENCY, async (bucket) => {
      const count = await call.read(() => this.#tables.countActive(bucket))
      members.set(bucket.hour, (members.get(bucket.hour) ?? 0) + count)
    })
    let total = 0
    for (const [hour, count] of members) {
      total += count
      if (count === 0) this.#removeHour(region, hour, startedMs)
    }
    return total
  }

  async #hours(region: string, after: ListPosition | undefined, call: Call): Promise<number[]> {
    const hours = await call.read(() => this.#tables.readHours(region))
    return hours.filter((hour) => !after || hour <= toHour(after.startedAtMs))
  }

  /**
   * Adds the hour to the index. This must happen before the row is written, or readers would not find the
   * row.
   */
  async #indexHour(region: string, hour: number): Promise<void> {
    const key = `${hour} ${region}`
    const nowMs = this.#runtime.wallNowMs()
    const isOpen = hour >= toHour(nowMs) - 1
    if (isOpen && this.#indexed.has(key)) return
    const entry = { table: 'active_session_hours', region, hour, present: true } as const
    await this.#tables.write([entry], toMicroseconds(nowMs))
    if (!isOpen) return
    if (this.#indexed.size >= MAX_CACHED_HOURS) this.#indexed.clear()
    this.#indexed.add(key)
  }

  /** The delete is backdated, so that it cannot remove an index entry that another server writes concurrently. */
  #removeHour(region: string, hour: number, foundEmptyMs: number): void {
    if (hour >= toHour(foundEmptyMs) - MIN_REMOVAL_AGE_HOURS) return
    const removal = { table: 'active_session_hours', region, hour, present: false } as const
    this.#tables.write([removal], toMicroseconds(foundEmptyMs - INDEX_GRACE_MS)).catch((error: unknown) => {
      this.#log.debug('failed to remove an empty hour from the index', {
        region,
        hour,
        error: errorMessage(error),
      })
    })
  }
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
