import { errorMessage } from '../../../base/errors.ts'
import { fnv1a } from '../../../base/rng.ts'
import type { Logger } from '../../../base/logger-port.ts'
import type { Runtime } from '../../../base/runtime-port.ts'
import type { ListPosition } from '../../sessions/ports.ts'
import type { Session } from '../../sessions/session.ts'
import { boundedMap, type Call } from './call.ts'
import type { ActiveEntry, Bucket, PlainWrite, TablePort } from './table-port.ts'

const HOUR_MS = 3_600_000
/** Never changes: the partition of every stored row depends on it. */
const SHARDS = 16
const STATEMENTS_AT_ONCE = 64
/** Hours after the first are read together, because old hours have few sessions each. */
const HOURS_AT_ONCE = 4
/** An hour may leave the index only when no server can start sessions in it, whatever its clock. */
const SETTLED_HOURS = 2
/** A younger index entry may belong to a session whose row is not written yet. */
const INDEX_GRACE_MS = 120_000
const MAX_REMEMBERED_HOURS = 1_000

export function bucketOf(session: { sessionId: string; region: string; startedAtMs: number }): Bucket {
  return {
    region: session.region,
    hour: hourOf(session.startedAtMs),
    shard: fnv1a(session.sessionId) % SHARDS,
  }
}

function hourOf(atMs: number): number {
  return Math.floor(atMs / HOUR_MS)
}

/**
 * The active sessions of each region, in buckets by the hour of their start and by shard, with an index of the hours that
 * have sessions. Ended sessions are deleted from their bucket, empty hours from the index.
 */
export class ActiveList {
  readonly #tables: TablePort
  readonly #runtime: Runtime
  readonly #log: Logger
  /** Hours that this server has added to the index; each needs it once. */
  readonly #indexed = new Set<string>()

  constructor(tables: TablePort, runtime: Runtime, log: Logger) {
    this.#tables = tables
    this.#runtime = runtime
    this.#log = log
  }

  /** The write that brings the list to this version of the session. The hour is added to the index first. */
  async rowOf(session: Session): Promise<PlainWrite> {
    const bucket = bucketOf(session)
    if (session.status !== 'active') return { table: 'active_sessions', bucket, gone: session }
    await this.#indexHour(bucket.region, bucket.hour)
    return { table: 'active_sessions', bucket, session }
  }

  /** Up to `limit` entries, newest first. May include sessions that have just ended. */
  async page(
    region: string,
    limit: number,
    after: ListPosition | undefined,
    call: Call,
  ): Promise<ActiveEntry[]> {
    const beganMs = this.#runtime.wallNowMs()
    const hours = await this.#hours(region, after, call)
    const found: ActiveEntry[] = []
    for (let at = 0; at < hours.length && found.length < limit;) {
      const some = hours.slice(at, at === 0 ? 1 : at + HOURS_AT_ONCE)
      const buckets = bucketsOf(region, some)
      const pages = await boundedMap(buckets, STATEMENTS_AT_ONCE, (bucket) =>
        call.read(() => this.#tables.readActivePage(bucket, limit, after)),
      )
      found.push(...pages.flat().sort(newestFirst))
      const inUse = new Set(buckets.filter((_, index) => pages[index]?.length).map(({ hour }) => hour))
      for (const hour of some) {
        const isWhole = !after || hour < hourOf(after.startedAtMs)
        if (isWhole && !inUse.has(hour)) this.#removeHour(region, hour, beganMs)
      }
      at += some.length
    }
    return found.slice(0, limit)
  }

  regions(call: Call): Promise<readonly string[]> {
    return call.read(() => this.#tables.readRegions())
  }

  async count(region: string, call: Call): Promise<number> {
    const beganMs = this.#runtime.wallNowMs()
    const hours = await this.#hours(region, undefined, call)
    const members = new Map(hours.map((hour) => [hour, 0]))
    await boundedMap(bucketsOf(region, hours), STATEMENTS_AT_ONCE, async (bucket) => {
      const count = await call.read(() => this.#tables.countActive(bucket))
      members.set(bucket.hour, (members.get(bucket.hour) ?? 0) + count)
    })
    let total = 0
    for (const [hour, count] of members) {
      total += count
      if (count === 0) this.#removeHour(region, hour, beganMs)
    }
    return total
  }

  async #hours(region: string, after: ListPosition | undefined, call: Call): Promise<number[]> {
    const hours = await call.read(() => this.#tables.readHours(region))
    return hours.filter((hour) => !after || hour <= hourOf(after.startedAtMs))
  }

  /** Adds the hour to the index. This comes before the row, which readers would not find otherwise. */
  async #indexHour(region: string, hour: number): Promise<void> {
    const key = `${hour} ${region}`
    const nowMs = this.#runtime.wallNowMs()
    const isOpen = hour >= hourOf(nowMs) - 1
    if (isOpen && this.#indexed.has(key)) return
    const entry = { table: 'active_session_hours', region, hour, present: true } as const
    await this.#tables.write([entry], microseconds(nowMs))
    if (!isOpen) return
    if (this.#indexed.size >= MAX_REMEMBERED_HOURS) this.#indexed.clear()
    this.#indexed.add(key)
  }

  /** Deletes the hour from the index, with a timestamp from before the hour was found empty: a later entry stays. */
  #removeHour(region: string, hour: number, foundEmptyMs: number): void {
    if (hour >= hourOf(foundEmptyMs) - SETTLED_HOURS) return
    const gone = { table: 'active_session_hours', region, hour, present: false } as const
    this.#tables.write([gone], microseconds(foundEmptyMs - INDEX_GRACE_MS)).catch((error: unknown) => {
      this.#log.debug('an empty hour stays in the index', { region, hour, error: errorMessage(error) })
    })
  }
}

function microseconds(ms: number): number {
  return Math.floor(ms) * 1_000
}

function bucketsOf(region: string, hours: readonly number[]): Bucket[] {
  return hours.flatMap((hour) => Array.from({ length: SHARDS }, (_, shard) => ({ region, hour, shard })))
}

function newestFirst(a: ListPosition, b: ListPosition): number {
  return b.startedAtMs - a.startedAtMs || (a.sessionId < b.sessionId ? 1 : -1)
}
