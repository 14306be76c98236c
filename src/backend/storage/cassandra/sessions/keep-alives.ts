import { BoundedMap } from '../../../../base/bounded-map.ts'
import type { Runtime } from '../../../../base/runtime-port.ts'
import { expireIfDue, type TrackedSession } from '../../../sessions/decide.ts'
import type { ListPosition } from '../../../sessions/ports.ts'
import type { Session, SessionSettings } from '../../../sessions/session.ts'
import { chunks, mapConcurrently, type Call } from '../connection/call.ts'
import type { AuthorityRow, PlainWrite, TablePort } from './table-port.ts'

/** Allows for two servers whose times are off in opposite directions. */
export const EXPIRY_MARGIN_MS = 10_000
/**
 * The minimum TTL of a keep-alive row. The row must outlive its session, so that the session's end time can
 * still be computed if the sweep is late.
 */
const MIN_ROW_TTL_SECONDS = 24 * 3_600
const MICROSECONDS_PER_MS = 1_000
const KEYS_PER_READ = 100
const READ_CONCURRENCY = 4
/**
 * The size of the cache of acknowledged keep-alives. Eviction is safe. At worst, it causes one unnecessary write of the
 * `kept_by` marker.
 */
const MAX_CACHED_SESSIONS = 2 ** 17

/**
 * Stores players' keep-alives. A keep-alive is normally an unconditional write. Before a server expires a session, it
 * reads the last keep-alive at QUORUM.
 *
 * That read can race with a keep-alive that arrives shortly before the expiry time. Such a keep-alive therefore also
 * uses a conditional write to set a marker (`kept_by`) in `user_sessions`. Expiring a session requires an unchanged
 * marker, so the expiry fails if its read missed the keep-alive.
 *
 * To decide whether a marker is needed, this class computes the expiry time from the last confirmed keep-alive. A
 * keep-alive is confirmed if it set a marker or this server acknowledged it. Other keep-alives are ignored, because a
 * concurrent expiry may have missed them. No marker is needed as long as a player sends regular keep-alives to the same
 * server.
 */
export class KeepAlives {
  readonly #tables: TablePort
  readonly #settings: SessionSettings
  readonly #runtime: Runtime
  /** The last keep-alive that this server acknowledged for each session, least recently renewed first. */
  readonly #acknowledgedMs = new BoundedMap<string, number>(MAX_CACHED_SESSIONS)

  constructor(tables: TablePort, settings: SessionSettings, runtime: Runtime) {
    this.#tables = tables
    this.#settings = settings
    this.#runtime = runtime
  }

  /** A keep-alive that arrives within this time of the session's expiry must also set the `kept_by` marker. */
  get marginMs(): number {
    return Math.min(EXPIRY_MARGIN_MS, this.#settings.ttlMs / 2)
  }

  /**
   * Returns the session with its last keep-alive time. Skips the read if expiry is disabled, or if the session's start
   * or the keep-alive at `knownMs` is too recent for the session to have expired by `atMs`.
   */
  async lastSeen(session: Session, atMs: number, call: Call, knownMs?: number): Promise<TrackedSession> {
    const known = knownMs === undefined ? { session } : { session, lastSeenMs: knownMs }
    if (!expireIfDue(known, atMs, this.#settings)) return known
    if (this.#tables.usesLocalQuorum) {
      // Try a local read first. A recent keep-alive at this site shows that the session is alive, so the other sites
      // need to be read only if the session appears expired.
      const local = await call.read(() => this.#tables.readKeepAlives([session.sessionId], 'plain'))
      const lastSeenMs = local.get(session.sessionId)
      if (lastSeenMs !== undefined && !expireIfDue({ session, lastSeenMs }, atMs, this.#settings))
        return { session, lastSeenMs }
    }
    const [tracked = { session }] = await this.lastSeenAll([session], atMs, call)
    return tracked
  }

  /**
   * Like `lastSeen`, but for several sessions. The results keep the order of `sessions`. The QUORUM read sees every
   * acknowledged keep-alive from any data center (see `ConsistencyLevels`).
   */
  async lastSeenAll(sessions: readonly Session[], atMs: number, call: Call): Promise<TrackedSession[]> {
    const ids = sessions
      .filter((session) => expireIfDue({ session }, atMs, this.#settings))
      .map((session) => session.sessionId)
    const seenAtMs = await this.#readAll(ids, call)
    return sessions.map((session) => {
      const lastSeenMs = seenAtMs.get(session.sessionId)
      return lastSeenMs === undefined ? { session } : { session, lastSeenMs }
    })
  }

  /** Returns the entries whose sessions have had no keep-alive within one TTL before `atMs`. */
  async overdue<T extends ListPosition>(entries: readonly T[], atMs: number, call: Call): Promise<T[]> {
    const ids = entries.map(({ sessionId }) => sessionId)
    const seenAtMs = await this.#readAll(ids, call)
    return entries.filter(({ sessionId }) => (seenAtMs.get(sessionId) ?? 0) + this.#settings.ttlMs <= atMs)
  }

  async #readAll(ids: readonly string[], call: Call): Promise<Map<string, number>> {
    const pages = await mapConcurrently(chunks(ids, KEYS_PER_READ), READ_CONCURRENCY, (chunk) =>
      call.read(() => this.#tables.readKeepAlives(chunk, 'quorum')),
    )
    return new Map(pages.flatMap((page) => [...page]))
  }

  /** Writes a keep-alive. Call `confirm` before responding to the client. */
  async write(sessionId: string, seenAtMs: number, call: Call): Promise<void> {
    const keepAlive = keepAliveWrite(sessionId, seenAtMs, this.#settings)
    await call.write(() => this.#tables.write([keepAlive], seenAtMs * MICROSECONDS_PER_MS))
  }

  /**
   * Ensures that a concurrent attempt to expire the session cannot miss the new keep-alive. Returns the session's row,
   * or undefined if the session has ended. `now` holds the same instant on the wall clock (`nowMs`) and on the
   * monotonic clock (`startedMs`).
   */
  async confirm(
    row: AuthorityRow,
    seenAtMs: number,
    now: { readonly nowMs: number; readonly startedMs: number },
    call: Call,
  ): Promise<AuthorityRow | undefined> {
    const { sessionId, status } = row.session
    if (status !== 'active') return undefined
    const writtenMs = now.nowMs + this.#runtime.monotonicNowMs() - now.startedMs
    const confirmedMs = Math.max(markedAtMs(row), this.#acknowledgedMs.get(sessionId) ?? 0)
    const needsMarker = writtenMs >= confirmedMs + this.#settings.ttlMs - this.marginMs
    const keptBy = needsMarker ? `${this.#runtime.newId()}@${seenAtMs}` : undefined
    if (keptBy && !(await this.#markKeptAlive(row, keptBy, call))) return undefined
    this.#acknowledgedMs.setAsNewest(sessionId, Math.max(confirmedMs, seenAtMs))
    return keptBy ? { ...row, keptBy } : row
  }

  /**
   * Sets the `kept_by` marker, so that a concurrent attempt to expire the session fails. Returns false if the
   * session has already ended or was deleted.
   */
  async #markKeptAlive(row: AuthorityRow, keptBy: string, call: Call): Promise<boolean> {
    const { userId, sessionId } = row.session
    for (let current: AuthorityRow | undefined = row; ;) {
      if (current?.session.status !== 'active') return false
      if (current.keptBy === keptBy) return true
      const markedRow: AuthorityRow = current
      const outcome = await call.decide(() => this.#tables.markKept(markedRow, keptBy))
      if (outcome.kind === 'applied') return true
      const { rows } = await call.read(() => this.#tables.readUserSessions(userId, [sessionId], 'serial'))
      current = rows[0]
    }
  }
}

export function keepAliveWrite(sessionId: string, seenAtMs: number, { ttlMs }: SessionSettings): PlainWrite {
  const ttlSeconds = Math.max(MIN_ROW_TTL_SECONDS, Math.ceil((2 * ttlMs) / 1000))
  return { table: 'session_keep_alives', sessionId, seenAtMs, ttlSeconds }
}

/** Returns the keep-alive time in the row's marker, or the session's start time if there is no marker. */
function markedAtMs({ keptBy, session }: AuthorityRow): number {
  return Math.max(session.startedAtMs, Number(keptBy?.split('@')[1]) || 0)
}
