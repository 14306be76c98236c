import { errorMessage } from '../../../../base/errors.ts'
import { fnv1a } from '../../../../base/rng.ts'
import type { Logger } from '../../../../base/logger-port.ts'
import type { Runtime } from '../../../../base/runtime-port.ts'
import type { ListPosition } from '../../../sessions/ports.ts'
import type { Session } from '../../../sessions/session.ts'
import { boundedMap, type Call } from '../connection/call.ts'
import type { ActiveEntry, Bucket, PlainWrite, TablePort } from './table-port.ts'

const HOUR_MS = 3_600_000
/** The shard count must never change, because it determines the partition of every stored row. */
const SHARDS = 16
const READ_CONCURRENCY = 64
/** Hours are read several at a time, because older hours have few active sessions. */
const HOURS_PER_READ = 4
/**
 * An hour with no active sessions stays in the index until it is this old. By then, no server can start a session in
 * that hour, even with clock skew.
 */
const MIN_REMOVAL_AGE_HOURS = 2
/** A newly indexed hour cannot be removed for this long, because its first session may not have been written yet. */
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
  readonly #indexedHours = new Set<string>()

  constructor(tables: TablePort, runtime: Runtime, log: Logger) {
    this.#tables = tables
    this.#runtime = runtime
    this.#log = log
  }

  /**
   * Returns the write that adds an active session to the list or removes an ended session. If the session is active,
   * this method first adds the session's start hour to the index.
   */
  async buildWrite(session: Session): Promise<PlainWrite> {
    const bucket = bucketFor(session)
    if (session.status !== 'active') return { table: 'active_sessions', bucket, deleted: session }
    await this.#indexHour(bucket.region, bucket.hour)
    return { table: 'active_sessions', bucket, session }
  }

  /** Returns up to `limit` entries, newest first. The entries may include sessions that have just ended. */
  async page(
    region: string,
    limit: number,
    after: ListPosition | undefined,
    call: Call,
  ): Promise<ActiveEntry[]> {
    const startedMs = this.#runtime.wallNowMs()
    const hours = await this.#readHours(region, after, call)
    const foundEntries: ActiveEntry[] = []
    for (let at = 0; at < hours.length && foundEntries.length < limit;) {
      const hourGroup = hours.slice(at, at === 0 ? 1 : at + HOURS_PER_READ)
      const buckets = bucketsForHours(region, hourGroup)
      const pages = await boundedMap(buckets, READ_CONCURRENCY, (bucket) =>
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

  regions(call: Call): Promise<readonly string[]> {
    return call.read(() => this.#tables.readRegions())
  }

  async count(region: string, call: Call): Promise<number> {
    const startedMs = this.#runtime.wallNowMs()
    const hours = await this.#readHours(region, undefined, call)
    const countByHour = new Map(hours.map((hour) => [hour, 0]))
    await boundedMap(bucketsForHours(region, hours), READ_CONCURRENCY, async (bucket) => {
      const count = await call.read(() => this.#tables.countActive(bucket))
      countByHour.set(bucket.hour, (countByHour.get(bucket.hour) ?? 0) + count)
    })
    let total = 0
    for (const [hour, count] of countByHour) {
      total += count
      if (count === 0) this.#removeHour(region, hour, startedMs)
    }
    return total
  }

  async #readHours(region: string, after: ListPosition | undefined, call: Call): Promise<number[]> {
    const hours = await call.read(() => this.#tables.readHours(region))
    return hours.filter((hour) => !after || hour <= toHour(after.startedAtMs))
  }

  /**
   * Adds the hour to the index. Call this before writing a session's row, because readers scan only indexed
   * hours.
   */
  async #indexHour(region: string, hour: number): Promise<void> {
    const key = `${hour} ${region}`
    const nowMs = this.#runtime.wallNowMs()
    const isRecent = hour >= toHour(nowMs) - 1
    if (isRecent && this.#indexedHours.has(key)) return
    const entry = { table: 'active_session_hours', region, hour, present: true } as const
    await this.#tables.write([entry], toMicroseconds(nowMs))
    if (!isRecent) return
    if (this.#indexedHours.size >= MAX_CACHED_HOURS) this.#indexedHours.clear()
    this.#indexedHours.add(key)
  }

  /**
   * Removes an empty hour from the index. The delete is backdated by `INDEX_GRACE_MS`, so that a concurrent insert from
   * another server has a higher timestamp and wins.
   */
  #removeHour(region: string, hour: number, foundEmptyMs: number): void {
    if (hour >= toHour(foundEmptyMs) - MIN_REMOVAL_AGE_HOURS) return
    const removal = { table: 'active_session_hours', region, hour, present: false } as const
    this.#tables.write([removal], toMicroseconds(foundEmptyMs - INDEX_GRACE_MS)).catch((error: unknown) => {
      this.#log.debug('failed to remove an empty hourly bucket from the active session index', {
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
