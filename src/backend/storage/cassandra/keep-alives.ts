import { assert } from '../../../base/errors.ts'
import type { Runtime } from '../../../base/runtime-port.ts'
import { expiresAtMs, expireIfDue, type Seen } from '../../sessions/decide.ts'
import type { ActiveSession, Session, SessionRules } from '../../sessions/session.ts'
import { boundedMap, type Call } from './call.ts'
import type { AuthorityRow, TablePort } from './table-port.ts'

/** The most that the clocks of two servers may differ. */
const LONGEST_SKEW_MS = 10_000
/** The rows outlast their sessions by this, so that the end of a session that was never swept can still be computed. */
const SHORTEST_KEPT_S = 24 * 3_600
const MICROSECONDS = 1_000
const KEYS_PER_READ = 100
const READS_AT_ONCE = 4

/**
 * Keep-alives of players. Each is a plain row, which an expiry reads at QUORUM before it decides. A keep-alive that comes
 * after that read would be missed. So one that is not written well before the session's expiry also marks the session in
 * the authority, and an expiry that was decided without it fails there. Only the start and the last mark tell when that
 * expiry would be: a later keep-alive may be unmarked, and an expiry in progress may not have seen it.
 */
export class KeepAlives {
  readonly #tables: TablePort
  readonly #rules: SessionRules
  readonly #runtime: Runtime

  constructor(tables: TablePort, rules: SessionRules, runtime: Runtime) {
    this.#tables = tables
    this.#rules = rules
    this.#runtime = runtime
  }

  /** How long before its expiry a session needs a mark as well. */
  get marginMs(): number {
    return Math.min(LONGEST_SKEW_MS, this.#rules.ttlMs / 2)
  }

  /** The session with its last keep-alive, which is read only if the session has expired at `atMs` without it. */
  async lastSeen(session: Session, atMs: number, call: Call): Promise<Seen> {
    if (!this.#needsKeepAlive(session, atMs)) return { session }
    const [seen = { session }] = await this.lastSeenAll([session], atMs, call)
    return seen
  }

  /**
   * In the order of the sessions. Keep-alives are read at QUORUM and written so that this read finds them (`Levels`),
   * whichever data centre acknowledged them.
   */
  async lastSeenAll(sessions: readonly Session[], atMs: number, call: Call): Promise<Seen[]> {
    const ids = sessions.filter((each) => this.#needsKeepAlive(each, atMs)).map((each) => each.sessionId)
    if (ids.length === 0) return sessions.map((session) => ({ session }))
    const parts = Array.from({ length: Math.ceil(ids.length / KEYS_PER_READ) }, (_, part) =>
      ids.slice(part * KEYS_PER_READ, (part + 1) * KEYS_PER_READ),
    )
    const read = await boundedMap(parts, READS_AT_ONCE, (part) =>
      call.read(() => this.#tables.readKeepAlives(part, 'quorum')),
    )
    return sessions.map((session) => {
      const lastSeenMs = read.find((some) => some.has(session.sessionId))?.get(session.sessionId)
      return lastSeenMs === undefined ? { session } : { session, lastSeenMs }
    })
  }

  #needsKeepAlive(session: Session, atMs: number): boolean {
    return expireIfDue({ session }, atMs, this.#rules) !== undefined
  }

  /** Writes a keep-alive. False: the session has ended. `nowMs` was the time at `beganMs` of the monotonic clock. */
  async record(
    row: AuthorityRow,
    session: ActiveSession,
    seenAtMs: number,
    now: { readonly nowMs: number; readonly beganMs: number },
    call: Call,
  ): Promise<boolean> {
    const { sessionId } = session
    const keptForSeconds = Math.max(SHORTEST_KEPT_S, Math.ceil((2 * this.#rules.ttlMs) / 1000))
    const keepAlive = { table: 'session_keep_alives', sessionId, seenAtMs, keptForSeconds } as const
    await call.write(() => this.#tables.write([keepAlive], seenAtMs * MICROSECONDS))
    const writtenMs = now.nowMs + this.#runtime.monotonicNowMs() - now.beganMs
    const endMs = expiresAtMs(lastConfirmedKeepAlive(row, session), this.#rules) ?? Infinity
    if (writtenMs < endMs - this.marginMs) return true
    // A mark is unique, and says up to when no expiry can miss a keep-alive.
    return this.#mark(row, `${this.#runtime.newId()}@${seenAtMs}`, call)
  }

  /** Makes every expiry fail that was decided on an earlier state. False: the session has ended. */
  async #mark(row: AuthorityRow, keptBy: string, call: Call): Promise<boolean> {
    const { userId, sessionId } = row.session
    for (let current: AuthorityRow | undefined = row; ;) {
      assert(current, 'a session in the authority is never deleted')
      if (current.session.status !== 'active') return false
      if (current.keptBy === keptBy) return true
      const marked: AuthorityRow = current
      const outcome = await call.decide(() => this.#tables.markKept(marked, keptBy))
      if (outcome.kind === 'applied') return true
      const { rows } = await call.read(() => this.#tables.readUserSessions(userId, [sessionId], 'serial'))
      current = rows[0]
    }
  }
}

function lastConfirmedKeepAlive({ keptBy }: AuthorityRow, session: ActiveSession): Seen<ActiveSession> {
  const markedMs = Number(keptBy?.split('@')[1] ?? Number.NaN)
  return Number.isFinite(markedMs) ? { session, lastSeenMs: markedMs } : { session }
}
