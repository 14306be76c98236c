import { expireIfDue } from '../../../sessions/decide.ts'
import type { ListPosition, SessionPage, StoreEvents, UserSessionsQuery } from '../../../sessions/ports.ts'
import type { Session, SessionSettings } from '../../../sessions/session.ts'
import { mapConcurrently, type Call } from '../connection/call.ts'
import { type DerivedRows, derivedTimestampUs } from './derived-rows.ts'
import type { KeepAlives } from './keep-alives.ts'
import { conflicts, type Repair } from './repair.ts'
import type { SessionDeleter } from '../deletion/session-deleter.ts'
import type { AuthorityRow, PublicRow, TablePort } from './table-port.ts'
import type { EarlierRead, NextState, ResolvedSession, UserAuthority } from './user-authority.ts'

/** Longer session IDs are treated as not found without a query, because Cassandra rejects keys over 64 KiB. */
const MAX_SESSION_ID_LENGTH = 256
const EXPIRY_CONCURRENCY = 8
/**
 * The number of sessions to check concurrently. Each check can take several round trips between sites, so the limit is
 * high enough to check a full page of 200 sessions in two rounds.
 */
const CHECK_CONCURRENCY = 100

/** A `sessions` row, or a stand-in that was built from a session that the caller already knew. */
type FoundRow = PublicRow & { readonly earlier?: EarlierRead | undefined }

interface SessionResolverDeps {
  readonly tables: TablePort
  readonly sessionSettings: SessionSettings
  readonly keepAlives: KeepAlives
  readonly authority: UserAuthority
  readonly derived: DerivedRows
  readonly repair: Repair
  readonly deleter: SessionDeleter
  readonly events: StoreEvents
}

/**
 * Reads the current state of sessions from `user_sessions`. Each read also expires sessions whose TTL has run out, and
 * repairs incorrect rows in the derived tables.
 */
export class SessionResolver {
  readonly #deps: SessionResolverDeps
  /** The row behind each returned session. An entry lasts as long as a caller holds on to the session. */
  readonly #earlierReads = new WeakMap<Session, EarlierRead>()

  constructor(deps: SessionResolverDeps) {
    this.#deps = deps
  }

  /** Writes the derived rows of each changed session, and emits an event for each expired session. */
  async publish(changedSessions: readonly Session[]): Promise<void> {
    const { events, derived } = this.#deps
    for (const session of changedSessions) if (session.status === 'expired') events.sessionExpired(session)
    await Promise.all(changedSessions.map((session) => derived.write(session)))
  }

  /** Lets a later call that knows `row.session` skip reading the row and the last keep-alive. */
  remember(row: AuthorityRow, lastSeenMs: number | undefined): void {
    this.#earlierReads.set(row.session, { row, lastSeenMs })
  }

  knownKeepAliveMs(known: Session): number | undefined {
    return this.#earlierReads.get(known)?.lastSeenMs
  }

  /**
   * Returns the `sessions` row. Returns undefined if the session does not exist or does not belong to `owner`.
   * A `known` session replaces the read, because both are only stale copies that lead to the row in `user_sessions`.
   */
  async findRow(
    sessionId: string,
    owner: string | undefined,
    call: Call,
    known?: Session,
  ): Promise<FoundRow | undefined> {
    const hasValidLength = sessionId.length > 0 && sessionId.length <= MAX_SESSION_ID_LENGTH
    if (!hasValidLength || !sessionId.isWellFormed()) return undefined
    const { tables } = this.#deps
    const row =
      (known && {
        ...known,
        writtenAtUs: derivedTimestampUs(known),
        earlier: this.#earlierReads.get(known),
      }) ??
      (await call.read(() => tables.readPublicRow(sessionId, 'plain'))) ??
      (await this.#findRowAtAnySite(sessionId, call))
    return owner === undefined || row?.userId === owner ? row : undefined
  }

  /**
   * Searches all sites for the `sessions` row. The row can be missing if its site failed before replicating it. In that
   * case, this method finds the session through its owner row and rebuilds the derived rows.
   */
  async #findRowAtAnySite(sessionId: string, call: Call): Promise<PublicRow | undefined> {
    const { tables, authority, derived } = this.#deps
    const [row, userId] = await Promise.all([
      call.read(() => tables.readPublicRow(sessionId, 'quorum')),
      call.read(() => tables.readOwner(sessionId)),
    ])
    if (row || userId === undefined) return row
    const session = (await authority.confirm(userId, sessionId, call))?.session
    if (!session) return undefined
    await derived.rewrite(session)
    return { ...session, writtenAtUs: derivedTimestampUs(session) }
  }

  /**
   * Takes a `sessions` row, which may be stale, and returns the session's state from `user_sessions`. The
   * result includes every acknowledged change. Returns undefined if the session was deleted.
   */
  async currentState(row: FoundRow, expiryNowMs: number, call: Call): Promise<Session | undefined> {
    const requireLatest = this.#deps.tables.usesLocalQuorum
    return (await this.resolve(row, expiryNowMs, this.#expireAt(expiryNowMs), call, requireLatest))?.session
  }

  /** Like `currentState`, but also applies `next` if the session is active. */
  async resolve(
    row: FoundRow,
    checkExpiryAtMs: number,
    next: NextState,
    call: Call,
    requireLatest = false,
  ): Promise<(ResolvedSession & { readonly session: Session }) | undefined> {
    const { authority, repair, deleter } = this.#deps
    const { userId, sessionId, version: minVersion, startedAtMs, earlier } = row
    const request = {
      userId,
      sessionId,
      minVersion,
      startedAtMs,
      checkExpiryAtMs,
      next,
      requireLatest,
      earlier,
    }
    const resolved = await authority.resolve(request, call)
    if (!resolved) {
      // The session no longer exists, so the row comes from a stale replica or from a duplicate start request.
      if ((await deleter.readMarker(row, call)) !== undefined) await deleter.deleteStrayRows(row, [row], call)
      return undefined
    }
    const { session, lastSeenMs } = resolved.tracked
    this.remember(resolved.row, lastSeenMs)
    if (resolved.didChange) await this.publish([session])
    else if (conflicts(row, session)) void repair.publicRow(row)
    return { ...resolved, session }
  }

  /** Returns a page of the user's sessions. With a status filter, a short page is not necessarily the last. */
  async listByUser(query: UserSessionsQuery, expiryNowMs: number, call: Call): Promise<SessionPage> {
    const { tables, keepAlives, sessionSettings } = this.#deps
    const { userId, status, limit, after } = query
    const listedPositions = await call.read(() => tables.readUserPage(userId, limit + 1, after))
    const positions = listedPositions.slice(0, limit)
    if (positions.length === 0) return { sessions: [] }
    const loadedSessions = await this.#loadSessions(userId, positions, call)
    const trackedSessions = await keepAlives.lastSeenAll(loadedSessions, expiryNowMs, call)
    const resolved = await mapConcurrently(trackedSessions, EXPIRY_CONCURRENCY, async (tracked) => {
      if (!expireIfDue(tracked, expiryNowMs, sessionSettings)) return tracked.session
      return (await this.#resolveById(tracked.session, expiryNowMs, call)) ?? []
    })
    const sessions = resolved.flat().filter((session) => status === undefined || session.status === status)
    const next = positions.at(-1)
    return listedPositions.length > limit && next ? { sessions, next } : { sessions }
  }

  async #loadSessions(userId: string, positions: readonly ListPosition[], call: Call): Promise<Session[]> {
    const { tables, repair } = this.#deps
    const ids = positions.map((position) => position.sessionId)
    const view = await call.read(() => tables.readUserSessions(userId, ids, 'plain'))
    const byId = new Map(view.rows.map(({ session }) => [session.sessionId, session]))
    return positions.flatMap((position) => {
      const session = byId.get(position.sessionId)
      if (session?.startedAtMs === position.startedAtMs) return session
      void repair.strayEntry({ userId, ...position })
      return []
    })
  }

  /** Loads the sessions in a page of a region's active list. Incorrect entries are skipped and repaired. */
  async resolveListed(
    region: string,
    entries: readonly (ListPosition & { readonly userId: string })[],
    expiryNowMs: number,
    call: Call,
  ): Promise<Session[]> {
    const { repair, derived } = this.#deps
    const checkedSessions = await mapConcurrently(entries, CHECK_CONCURRENCY, async (entry) => {
      const { userId, sessionId } = entry
      const session = await this.#resolveById({ userId, sessionId }, expiryNowMs, call)
      if (session?.startedAtMs === entry.startedAtMs && session.lastRelocation?.from === region) {
        derived.repair(session)
        return []
      }
      if (session?.startedAtMs !== entry.startedAtMs || session.region !== region) {
        void repair.strayEntry({ ...entry, region })
        return []
      }
      if (session.status !== 'active') derived.repair(session)
      return [session]
    })
    return checkedSessions.flat()
  }

  /** Called by the repair sweep. Expires the session if its TTL has run out, and repairs its derived rows. */
  async check({ session }: AuthorityRow, expiryNowMs: number, call: Call): Promise<void> {
    const { tables, repair, derived } = this.#deps
    const current = await this.#resolveById(session, expiryNowMs, call)
    if (!current) return
    const row = await call.read(() => tables.readPublicRow(session.sessionId, 'plain'))
    if (!row || conflicts(row, current)) return repair.publicRow(row ?? session)
    if (tables.usesLocalQuorum && !(await derived.areListsCurrent(current, call)))
      await repair.listRows(current)
  }

  /**
   * Loads a session, and expires it if its TTL has run out. Returns undefined if the session is not in `user_sessions`.
   */
  async #resolveById(
    { userId, sessionId, version = 0 }: { userId: string; sessionId: string; version?: number },
    expiryNowMs: number,
    call: Call,
  ): Promise<Session | undefined> {
    const next = this.#expireAt(expiryNowMs)
    const request = { userId, sessionId, minVersion: version, checkExpiryAtMs: expiryNowMs, next }
    const resolved = await this.#deps.authority.resolve(request, call)
    if (resolved?.didChange) await this.publish([resolved.tracked.session])
    return resolved?.tracked.session
  }

  #expireAt(expiryNowMs: number): NextState {
    return (tracked) => expireIfDue(tracked, expiryNowMs, this.#deps.sessionSettings)
  }
}
