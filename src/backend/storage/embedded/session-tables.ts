import { assert } from '../../../base/errors.ts'
import type { Seen, StartCommand, StartSituation } from '../../sessions/decide.ts'
import { SessionIdTakenError } from '../../sessions/errors.ts'
import type { ListPosition } from '../../sessions/ports.ts'
import {
  type ActiveSession,
  type EndedSession,
  isSessionId,
  MAX_MOVES_KEPT,
  type Move,
  type Session,
} from '../../sessions/session.ts'
import type { Environment } from './environment.ts'
import {
  countBytes,
  countIn,
  endOfList,
  listKey,
  ownerIn,
  ownerKey,
  pointerBytes,
  pointerIn,
  positionIn,
  rowOfRegionList,
  rowOfUserList,
  sessionOfRegion,
  sessionOfUser,
} from './rows.ts'

/** A page reads at most this many sessions, because reading blocks the process. */
const MAX_READ = 2000

/** Not the name of a region. */
const PROBE_REGION = ''

interface Bounds {
  readonly limit: number
  readonly after?: ListPosition | undefined
}

/** The session of a row in the list of `owner`. */
type ReadRow = (owner: string, position: ListPosition, row: Buffer) => Session

type Select<T extends Session> = (seen: Seen) => T | undefined

interface Page<T extends Session> {
  readonly sessions: readonly T[]
  readonly next?: ListPosition
}

/** Sessions as rows of LMDB tables. Writes run inside a transaction and keep row, copy, pointers and count consistent. */
export class SessionTables {
  readonly #environment: Environment
  readonly #counted = new Map<string, number>()

  constructor(environment: Environment) {
    this.#environment = environment
  }

  find(sessionId: string): Seen | undefined {
    const stored = isSessionId(sessionId) ? this.#environment.tables.sessions.get(sessionId) : undefined
    if (!stored) return undefined
    const { startedAtMs, name: userId } = pointerIn(stored)
    return this.#seen(this.#session(userId, { startedAtMs, sessionId }))
  }

  #session(userId: string, position: ListPosition): Session {
    const row = this.#environment.tables.users.get(listKey(userId, position))
    assert(row, 'a pointer leads to a session')
    return sessionOfUser(userId, position, row)
  }

  /** Adds the last move, and the last keep-alive, which an ended session does not need. */
  #seen<S extends Session>(stored: S): Seen<S> {
    const { moves, lastSeen } = this.#environment.tables
    const { sessionId, status, epoch } = stored
    const lastMove = epoch === 0 ? undefined : moves.get([sessionId, epoch])
    const session = lastMove ? { ...stored, lastMove } : stored
    const lastSeenMs = status === 'active' ? lastSeen.get(sessionId) : undefined
    return lastSeenMs === undefined ? { session } : { session, lastSeenMs }
  }

  situation(command: StartCommand): StartSituation {
    const own = this.find(command.sessionId)
    if (own && own.session.userId !== command.userId) {
      throw new SessionIdTakenError(`session ${command.sessionId} belongs to another user`)
    }
    const slot = this.#environment.tables.users.get(ownerKey(command.userId))
    if (!slot) return { own, active: undefined }
    const { startedAtMs, name: sessionId } = pointerIn(slot)
    const active = this.#session(command.userId, { startedAtMs, sessionId })
    assert(active.status === 'active', 'the slot holds an active session')
    return { own, active: this.#seen(active) }
  }

  isSlotTaken(userId: string): boolean {
    return this.#environment.tables.users.doesExist(ownerKey(userId))
  }

  countActive(region: string): number {
    const stored = this.#environment.tables.regions.get(ownerKey(region))
    return stored ? countIn(stored) : 0
  }

  activeRegions(): string[] {
    const { regions } = this.#environment.tables
    const found: string[] = []
    let start: Buffer | undefined
    for (;;) {
      // From one owner's end to the next owner's bare key, which comes first and holds the count.
      const [entry] = regions.getRange({ ...(start && { start }), limit: 1 })
      if (!entry) return found
      const owner = ownerIn(entry.key)
      if (countIn(entry.value) > 0 && owner !== PROBE_REGION) found.push(owner)
      start = endOfList(owner)
    }
  }

  /** The counts of regions change with nearly every write of a batch; they are written once at its end. */
  beginBatch(): void {
    this.#counted.clear()
  }

  endBatch(): void {
    const { regions } = this.#environment.tables
    for (const [region, change] of this.#counted) {
      if (change === 0) continue
      void regions.put(ownerKey(region), countBytes(this.countActive(region) + change))
    }
  }

  #count(region: string, change: 1 | -1): void {
    this.#counted.set(region, (this.#counted.get(region) ?? 0) + change)
  }

  create(session: ActiveSession, takesSlot: boolean): void {
    const { sessions, users, regions } = this.#environment.tables
    const { sessionId, userId, region, startedAtMs } = session
    void sessions.put(sessionId, pointerBytes({ startedAtMs, name: userId }))
    if (takesSlot) void users.put(ownerKey(userId), pointerBytes({ startedAtMs, name: sessionId }))
    void users.put(listKey(userId, session), rowOfUserList(session))
    void regions.put(listKey(region, session), rowOfRegionList(session))
    this.#count(region, 1)
  }

  keepAlive(sessionId: string, lastSeenMs: number): void {
    void this.#environment.tables.lastSeen.put(sessionId, lastSeenMs)
  }

  /** `session` is in its new region already. Its start keeps its place in the lists. */
  move(session: ActiveSession): void {
    const { users, regions, moves } = this.#environment.tables
    const { sessionId, userId, region, epoch, lastMove } = session
    assert(lastMove, 'a session that moves knows where from')
    void users.put(listKey(userId, session), rowOfUserList(session))
    void regions.remove(listKey(lastMove.from, session))
    this.#count(lastMove.from, -1)
    void regions.put(listKey(region, session), rowOfRegionList(session))
    this.#count(region, 1)
    void moves.put([sessionId, epoch], lastMove)
    if (epoch > MAX_MOVES_KEPT) void moves.remove([sessionId, epoch - MAX_MOVES_KEPT])
  }

  /** Newest first. */
  listMoves(sessionId: string): Move[] {
    const { moves } = this.#environment.tables
    const found = moves.getRange({
      start: [sessionId, Number.MAX_SAFE_INTEGER],
      end: [sessionId, 0],
      reverse: true,
    })
    return Array.from(found, ({ value }) => value)
  }

  end(session: EndedSession): void {
    const { users, regions, lastSeen } = this.#environment.tables
    const { sessionId, userId, region } = session
    void users.put(listKey(userId, session), rowOfUserList(session))
    const slot = users.get(ownerKey(userId))
    if (slot && pointerIn(slot).name === sessionId) void users.remove(ownerKey(userId))
    void regions.remove(listKey(region, session))
    this.#count(region, -1)
    if (lastSeen.get(sessionId) !== undefined) void lastSeen.remove(sessionId)
  }

  /** Writes a meaningless row, to check that the disk accepts writes. */
  probe(): void {
    void this.#environment.tables.regions.put(ownerKey(PROBE_REGION), countBytes(0))
  }

  /** The sessions for which `select` returns something, as it returns them. */
  listOfUser<T extends Session>(
    { userId, limit, after }: Bounds & { userId: string },
    select: Select<T>,
  ): Page<T> {
    return this.#page(this.#environment.tables.users, sessionOfUser, userId, { limit, after }, select)
  }

  listOfRegion<T extends Session>(
    { region, limit, after }: Bounds & { region: string },
    select: Select<T>,
  ): Page<T> {
    return this.#page(this.#environment.tables.regions, sessionOfRegion, region, { limit, after }, select)
  }

  #page<T extends Session>(
    list: Environment['tables']['users'],
    read: ReadRow,
    owner: string,
    { limit, after }: Bounds,
    select: Select<T>,
  ): Page<T> {
    const sessions: T[] = []
    let readCount = 0
    let last: ListPosition | undefined
    for (const { position, row } of rows(list, owner, after)) {
      if (sessions.length >= limit || readCount >= MAX_READ) return { sessions, ...(last && { next: last }) }
      readCount += 1
      last = position
      const found = select(this.#seen(read(owner, position, row)))
      if (found) sessions.push(found)
    }
    return { sessions }
  }
}

/** Of the owner's sessions after the given one, newest first. */
function* rows(
  list: Environment['tables']['users'],
  owner: string,
  after: ListPosition | undefined,
): Generator<{ readonly position: ListPosition; readonly row: Buffer }> {
  const start = after ? listKey(owner, after) : endOfList(owner)
  for (const { key, value } of list.getRange({ start, end: ownerKey(owner), reverse: true })) {
    if (!start.equals(key)) yield { position: positionIn(key), row: value }
  }
}
