import { recordName } from '../../../base/discards.ts'
import { assert } from '../../../base/errors.ts'
import type { TrackedSession, StartCommand, StartState } from '../../sessions/decide.ts'
import { SessionIdTakenError } from '../../sessions/errors.ts'
import type { ListPosition } from '../../sessions/ports.ts'
import {
  type ActiveSession,
  type EndedSession,
  isSessionId,
  MAX_RELOCATIONS_KEPT,
  type Relocation,
  type Session,
} from '../../sessions/session.ts'
import type { SessionRecord } from '../transfer.ts'
import { type Environment, type ReportSkipped, tryDecode } from './environment.ts'
import {
  encodeCount,
  decodeCount,
  listEndKey,
  listKey,
  decodeOwner,
  ownerKey,
  encodePointer,
  decodePointer,
  decodePosition,
  encodeSession,
  decodeSession,
  idKey,
  decodeId,
  type OwnerField,
} from './rows.ts'

/** The maximum number of sessions to scan per page. The limit is needed because LMDB reads block the event loop. */
const MAX_SCANNED_PER_PAGE = 2000

interface Bounds {
  readonly limit: number
  readonly after?: ListPosition | undefined
}

type Select<T extends Session> = (tracked: TrackedSession) => T | undefined

interface Page<T extends Session> {
  readonly sessions: readonly T[]
  readonly next?: ListPosition
}

/**
 * Stores sessions in LMDB tables. Write methods must run inside `transact`, so that the lists, the pointers and the
 * counts stay consistent.
 *
 * A session is readable if its ID leads to its row in the user's list. If one of its other rows is damaged, that row is
 * derived again or counts as missing.
 */
export class SessionTables {
  readonly #environment: Environment
  readonly #reportSkipped: ReportSkipped
  readonly #countDeltas = new Map<string, number>()

  constructor(environment: Environment, reportSkipped: ReportSkipped = () => {}) {
    this.#environment = environment
    this.#reportSkipped = reportSkipped
  }

  /** An unreadable session counts as missing, so its user can start another one. */
  find(sessionId: string): TrackedSession | undefined {
    return this.#skipUnreadable(sessionId, () => this.#read(sessionId))
  }

  #skipUnreadable<T>(sessionId: string, decode: () => T): T | undefined {
    const decoded = tryDecode(() => ({ value: decode() }))
    if (!decoded) this.#reportSkipped(sessionName(sessionId))
    return decoded?.value
  }

  #read(sessionId: string): TrackedSession | undefined {
    const stored = isSessionId(sessionId)
      ? this.#environment.tables.sessions.get(idKey(sessionId))
      : undefined
    if (!stored) return undefined
    const { startedAtMs, name: userId } = decodePointer(stored)
    return this.#withActivity(this.#readSession(userId, { startedAtMs, sessionId }))
  }

  #readSession(userId: string, position: ListPosition): Session {
    const row = this.#environment.tables.users.get(listKey(userId, position))
    assert(row, 'an index entry must refer to an existing session')
    return decodeSession(row, 'userId', userId, position)
  }

  /** Returns the pointer to the user's active session. */
  #readSlot(userId: string) {
    const stored = this.#environment.tables.users.get(ownerKey(userId))
    return stored && tryDecode(() => decodePointer(stored))
  }

  /** Adds the last keep-alive time to an active session. */
  #withActivity<S extends Session>(session: S): TrackedSession<S> {
    const { lastSeen } = this.#environment.tables
    const lastSeenMs = session.status === 'active' && tryDecode(() => lastSeen.get(session.sessionId))
    return typeof lastSeenMs === 'number' ? { session, lastSeenMs } : { session }
  }

  readStartState(command: StartCommand): StartState {
    const requested = this.find(command.sessionId)
    if (requested && requested.session.userId !== command.userId) {
      throw new SessionIdTakenError(`session ${command.sessionId} belongs to another user`)
    }
    const slot = this.#readSlot(command.userId)
    if (!slot) return { requested, active: undefined }

    const { startedAtMs, name: sessionId } = slot
    const active = this.#skipUnreadable(sessionId, () => {
      const session = this.#readSession(command.userId, { startedAtMs, sessionId })
      assert(session.status === 'active', 'the current session of a user must be active')
      return this.#withActivity(session)
    })
    return { requested, active }
  }

  countActive(region: string): number {
    return this.#readCount(region) ?? this.#recount(region)
  }

  /** Returns undefined if the count is damaged. */
  #readCount(region: string): number | undefined {
    const stored = this.#environment.tables.regions.get(ownerKey(region))
    const count = stored ? tryDecode(() => decodeCount(stored)) : 0
    return Number.isSafeInteger(count) ? count : undefined
  }

  #recount(region: string): number {
    const range = { start: ownerKey(region), exclusiveStart: true, end: listEndKey(region) }
    return this.#environment.tables.regions.getKeysCount(range)
  }

  activeRegions(): string[] {
    const { regions } = this.#environment.tables
    const found: string[] = []
    let start: Buffer | undefined
    for (;;) {
      // Skip to the next region's first key, which holds its session count.
      const [entry] = regions.getRange({ ...(start && { start }), limit: 1 })
      if (!entry) return found
      const owner = decodeOwner(entry.key)
      if (this.countActive(owner) > 0) found.push(owner)
      start = listEndKey(owner)
    }
  }

  /**
   * Runs `work` in a transaction. Nearly every write changes a region's session count, so the changes are accumulated
   * in memory and written at the end.
   */
  transact<T>(work: () => T): Promise<T> {
    return this.#environment.transact(() => {
      this.#countDeltas.clear()
      const result = work()
      this.#writeCounts()
      return result
    })
  }

  #writeCounts(): void {
    const { regions } = this.#environment.tables
    for (const [region, change] of this.#countDeltas) {
      if (change === 0) continue
      const count = this.#readCount(region)
      void regions.put(
        ownerKey(region),
        encodeCount(count === undefined ? this.#recount(region) : count + change),
      )
    }
  }

  #adjustCount(region: string, change: 1 | -1): void {
    this.#countDeltas.set(region, (this.#countDeltas.get(region) ?? 0) + change)
  }

  create(session: Session, takesSlot: boolean): void {
    const { sessions, users, regions } = this.#environment.tables
    const { sessionId, userId, region, startedAtMs } = session
    void sessions.put(idKey(sessionId), encodePointer({ startedAtMs, name: userId }))
    if (takesSlot) void users.put(ownerKey(userId), encodePointer({ startedAtMs, name: sessionId }))
    void users.put(listKey(userId, session), encodeSession(session, 'userId'))
    if (session.status !== 'active') return

    void regions.put(listKey(region, session), encodeSession(session, 'region'))
    this.#adjustCount(region, 1)
  }

  keepAlive(sessionId: string, lastSeenMs: number): void {
    void this.#environment.tables.lastSeen.put(sessionId, lastSeenMs)
  }

  /** Relocates a session to another region's list. `session.region` must already be the new region. */
  relocate(session: ActiveSession): void {
    const { users, regions, relocations } = this.#environment.tables
    const { sessionId, userId, region, epoch, lastRelocation } = session
    assert(lastRelocation, 'a relocated session must have a record of its last relocation')
    void users.put(listKey(userId, session), encodeSession(session, 'userId'))
    void regions.remove(listKey(lastRelocation.from, session))
    this.#adjustCount(lastRelocation.from, -1)
    void regions.put(listKey(region, session), encodeSession(session, 'region'))
    this.#adjustCount(region, 1)
    void relocations.put([sessionId, epoch], lastRelocation)
    if (epoch > MAX_RELOCATIONS_KEPT) void relocations.remove([sessionId, epoch - MAX_RELOCATIONS_KEPT])
  }

  /** Returns the session's relocations, newest first. */
  listRelocations(sessionId: string): Relocation[] {
    return this.#readRelocations(sessionId).map(({ value }) => value)
  }

  #readRelocations(sessionId: string) {
    const { relocations } = this.#environment.tables
    return tryDecode(() => Array.from(relocations.getRange(relocationRange(sessionId)))) ?? []
  }

  end(session: EndedSession): void {
    void this.#environment.tables.users.put(
      listKey(session.userId, session),
      encodeSession(session, 'userId'),
    )
    this.#deactivate(session)
  }

  /** Removes the rows that exist only while the session is active. */
  #deactivate(session: Session): void {
    const { users, regions, lastSeen } = this.#environment.tables
    const { sessionId, userId, region } = session
    if (this.#readSlot(userId)?.name === sessionId) void users.remove(ownerKey(userId))
    void regions.remove(listKey(region, session))
    this.#adjustCount(region, -1)
    if (lastSeen.doesExist(sessionId)) void lastSeen.remove(sessionId)
  }

  /** Deletes the session from every table. */
  delete(session: Session): void {
    const { sessions, users, relocations } = this.#environment.tables
    const { sessionId, userId, epoch } = session
    if (session.status === 'active') this.#deactivate(session)
    void sessions.remove(idKey(sessionId))
    void users.remove(listKey(userId, session))
    for (let kept = Math.max(1, epoch - MAX_RELOCATIONS_KEPT + 1); kept <= epoch; kept++)
      void relocations.remove([sessionId, kept])
  }

  /** Returns the IDs of all users' sessions in order. */
  ids({ limit, afterId }: { limit?: number; afterId?: string | undefined } = {}): Iterable<string> {
    const after = afterId === undefined ? {} : { start: idKey(afterId), exclusiveStart: true }
    return this.#environment.tables.sessions
      .getKeys({ ...after, ...(limit && { limit }) })
      .map((key) => decodeId(key))
  }

  /** Returns undefined if the session is missing, and throws if it is unreadable. */
  readRecord(sessionId: string): SessionRecord | undefined {
    const tracked = this.#read(sessionId)
    if (!tracked) return undefined

    const { userId, epoch: lastEpoch } = tracked.session
    const relocations = lastEpoch > 0 ? this.#readRelocations(sessionId) : []
    return {
      kind: 'sessions',
      ...tracked,
      holdsSlot: this.#readSlot(userId)?.name === sessionId,
      relocations: relocations.map(({ key: [, epoch], value: relocation }) => ({ ...relocation, epoch })),
    }
  }

  /** Skips a session that already exists, so that its region does not count it twice. */
  putRecord({ session, lastSeenMs, holdsSlot, relocations }: SessionRecord): void {
    const { sessionId } = session
    if (this.find(sessionId)) return

    this.create(session, holdsSlot)
    if (lastSeenMs !== undefined) this.keepAlive(sessionId, lastSeenMs)
    for (const { epoch, ...relocation } of relocations)
      void this.#environment.tables.relocations.put([sessionId, epoch], relocation)
  }

  /**
   * Deletes a session whose rows cannot be decoded.
   * It scans the lists, because the session's user and region are unknown.
   */
  removeUnreadable(sessionId: string): void {
    const { sessions, users, regions, lastSeen, relocations } = this.#environment.tables
    const id = idKey(sessionId)
    const isListKey = (key: Buffer) => key.subarray(-id.length).equals(id)
    const isSlot = (value: Buffer) => value.subarray(-sessionId.length).toString() === sessionId

    const userRows = users.getRange().filter(({ key, value }) => isListKey(key) || isSlot(value))
    for (const { key } of Array.from(userRows)) void users.remove(key)

    for (const key of Array.from(regions.getKeys().filter(isListKey))) {
      void regions.remove(key)
      this.#adjustCount(decodeOwner(key), -1)
    }

    for (const key of Array.from(relocations.getKeys(relocationRange(sessionId))))
      void relocations.remove(key)
    void lastSeen.remove(sessionId)
    void sessions.remove(id)
  }

  /**
   * Returns a page of the user's sessions. `select` transforms each session, or returns undefined to skip it.
   */
  listByUser<T extends Session>(
    { userId, limit, after }: Bounds & { userId: string },
    select: Select<T>,
  ): Page<T> {
    return this.#readPage(this.#environment.tables.users, 'userId', userId, { limit, after }, select)
  }

  listByRegion<T extends Session>(
    { region, limit, after }: Bounds & { region: string },
    select: Select<T>,
  ): Page<T> {
    return this.#readPage(this.#environment.tables.regions, 'region', region, { limit, after }, select)
  }

  #readPage<T extends Session>(
    list: Environment['tables']['users'],
    ownerField: OwnerField,
    owner: string,
    { limit, after }: Bounds,
    select: Select<T>,
  ): Page<T> {
    const sessions: T[] = []
    let readCount = 0
    let last: ListPosition | undefined
    for (const { position, row } of rows(list, owner, after)) {
      if (sessions.length >= limit || readCount >= MAX_SCANNED_PER_PAGE)
        return { sessions, ...(last && { next: last }) }
      readCount += 1
      last = position
      const listed = tryDecode(() => decodeSession(row, ownerField, owner, position))
      const tracked = listed ? this.#withActivity(listed) : this.find(position.sessionId)
      const found = tracked && select(tracked)
      if (found) sessions.push(found)
    }
    return { sessions }
  }
}

export function sessionName(sessionId: string): string {
  return recordName('sessions', sessionId)
}

function relocationRange(sessionId: string) {
  return { start: [sessionId, Number.MAX_SAFE_INTEGER], end: [sessionId, 0], reverse: true }
}

/** Yields the rows of a user's or region's list, newest first, starting after the cursor. */
function* rows(
  list: Environment['tables']['users'],
  owner: string,
  after: ListPosition | undefined,
): Generator<{ readonly position: ListPosition; readonly row: Buffer }> {
  const start = after ? listKey(owner, after) : listEndKey(owner)
  for (const { key, value } of list.getRange({ start, end: ownerKey(owner), reverse: true })) {
    if (!start.equals(key)) yield { position: decodePosition(key), row: value }
  }
}
