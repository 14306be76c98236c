import {
  MAX_RELOCATIONS_KEPT,
  type Relocation,
  type Session,
  type SessionSettings,
} from '#src/backend/sessions/session.ts'
import { bucketFor } from '#src/backend/storage/cassandra/sessions/active-list.ts'
import { EPOCH_MS } from '#src/lab/simulator/world/scheduler.ts'
import type { Violation } from '#src/lab/simulator/world/trace.ts'
import type { ReadView, SimDatabase } from './database/sim-database.ts'
import type { UserPartition } from './database/user-partition.ts'
import type { FleetPlan } from './fleet-plan.ts'
import { erasureEndMs, findErasures, type StoredSessions } from './history/deletions.ts'
import { endTime, type Findings, type Operation } from './history/history.ts'
import { checkLeftoverRows, storedSessions } from './leftover-rows.ts'

const PAGE_SIZE = 10_000
/**
 * The maximum time that the background sweep may take to end an expired session, or to delete a session whose retention
 * period is over.
 */
const MAX_SWEEP_DELAY_MS = 25_000

/** Checks the tables after convergence. Every derived row must match `user_sessions`, which is the source of truth. */
export class FinalState {
  readonly #database: SimDatabase
  readonly #settings: SessionSettings
  readonly #view: ReadView
  readonly #trueMs: number
  readonly #retentionMs: number
  readonly #operations: readonly Operation[]
  /**
   * Sessions that were only partially deleted because an erasure failed. Their derived rows may be missing or stale.
   */
  readonly #partiallyErasedIds = new Set<string>()
  readonly stored: StoredSessions
  readonly sessions = new Map<string, Session>()
  /** The relocations of each session, newest first. */
  readonly relocations = new Map<string, readonly Relocation[]>()

  constructor(database: SimDatabase, plan: FleetPlan, view: ReadView, operations: readonly Operation[]) {
    this.#database = database
    this.#settings = plan.sessionSettings
    this.#retentionMs = plan.retentionMs
    this.#operations = operations
    this.#view = view
    this.#trueMs = EPOCH_MS + view.nowMs
    this.stored = storedSessions(database)
    for (const user of database.users()) {
      for (const session of this.#findSessions(user)) {
        const { sessionId } = session
        this.sessions.set(sessionId, session)
        this.relocations.set(sessionId, database.relocations(sessionId, this.#view))
        if (this.#isPartiallyErased(session)) this.#partiallyErasedIds.add(sessionId)
      }
    }
  }

  activeIn(region: string | undefined): Session[] {
    return [...this.sessions.values()].filter(
      (session) =>
        session.region === region &&
        session.status === 'active' &&
        !this.#partiallyErasedIds.has(session.sessionId),
    )
  }

  violations(): Violation[] {
    const found: Violation[] = []
    for (const user of this.#database.users()) {
      for (const [rule, detail] of this.#checkUser(user)) found.push({ rule, detail })
    }
    for (const session of this.sessions.values()) {
      for (const [rule, detail] of this.#checkSession(session)) found.push({ rule, detail })
    }
    for (const [rule, detail] of this.#checkLists()) found.push({ rule, detail })
    const leftoverDeps = {
      database: this.#database,
      view: this.#view,
      stored: this.stored,
      operations: this.#operations,
    }
    for (const [rule, detail] of checkLeftoverRows(leftoverDeps)) found.push({ rule, detail })
    return found
  }

  #isPartiallyErased({ sessionId, userId }: Session): boolean {
    const [first] = this.stored.get(sessionId) ?? []
    const deletionStartedMs = this.stored.get(sessionId)?.at(-1)?.deletionStartedMs ?? Infinity
    if (!first || deletionStartedMs === Infinity) return false
    // If the network duplicated the request, the duplicate can fail even though the client saw a success.
    return findErasures(this.#operations, userId).some(
      (erasure) =>
        (erasure.output.kind !== 'done' || erasure.isRepeated) &&
        erasure.startedMs <= deletionStartedMs &&
        first.insertedMs <= erasureEndMs(erasure),
    )
  }

  /**
   * Lists the missing and extra entries, ignoring partially erased sessions. Each entry is a string that ends with a
   * session ID.
   */
  #difference(expected: readonly string[], actual: readonly string[]): string {
    const isChecked = (entry: string) =>
      !this.#partiallyErasedIds.has(entry.slice(entry.lastIndexOf(' ') + 1))
    const missing = expected
      .filter((entry) => !actual.includes(entry) && isChecked(entry))
      .map((entry) => `-${entry}`)
    const extra = actual
      .filter((entry) => !expected.includes(entry) && isChecked(entry))
      .map((entry) => `+${entry}`)
    return [...missing, ...extra].join(', ')
  }

  #findSessions(user: UserPartition): Session[] {
    const { replicas, nowMs } = this.#view
    return [...user.rows.keys()].flatMap((id) => user.row(id, replicas, nowMs)?.session ?? [])
  }

  *#checkUser(user: UserPartition): Findings {
    const { replicas, nowMs } = this.#view
    const sessions = this.#findSessions(user)
    const { activeSessionId } = user.slot(replicas, nowMs)
    const active = sessions.filter(({ status }) => status === 'active').map(({ sessionId }) => sessionId)
    if (this.#settings.policy !== 'allow') {
      const [expectedId] = active
      if (activeSessionId !== expectedId)
        yield [
          "the user's slot does not point to the active session",
          `${user.userId}: ${activeSessionId}, ${expectedId}`,
        ]
    }
    const listed = this.#database.userPage(user.userId, PAGE_SIZE, undefined, this.#view)
    const positions = (some: readonly { startedAtMs: number; sessionId: string }[]) =>
      some.map(({ startedAtMs, sessionId }) => `${startedAtMs} ${sessionId}`).toSorted()
    const diff = this.#difference(positions(sessions), positions(listed))
    if (diff !== '') yield ["a user's session list has missing or extra entries", `${user.userId}: ${diff}`]
  }

  *#checkSession(session: Session): Findings {
    const { sessionId, userId, region } = session
    const retentionEndMs = (endTime(session) ?? Infinity) + this.#retentionMs
    if (this.#retentionMs > 0 && retentionEndMs + MAX_SWEEP_DELAY_MS < this.#trueMs)
      yield ['a session was kept past the retention period', JSON.stringify(session)]
    if (this.#partiallyErasedIds.has(sessionId)) return
    const row = this.#database.publicRow(sessionId, this.#view)
    const exitedAtMs = session.status === 'active' ? undefined : session.exitedAtMs
    const isConsistent =
      row?.userId === userId &&
      row.region === region &&
      row.status === session.status &&
      row.startedAtMs === session.startedAtMs &&
      endTime(row) === exitedAtMs
    if (!isConsistent)
      yield [
        'a row in the sessions table does not match its session',
        `${JSON.stringify(row)}; ${JSON.stringify(session)}`,
      ]
    const production = this.#database.productionRow(region, userId, sessionId, this.#view)
    if (production?.['status'] !== session.status || (production['exitedAtMs'] ?? undefined) !== exitedAtMs)
      yield [
        'a row in sessions_by_region_and_user does not match its session',
        `${JSON.stringify(production)}; ${JSON.stringify(session)}`,
      ]
    yield* this.#checkExpiry(session)
    yield* this.#checkRelocationHistory(session)
  }

  /**
   * The epoch must equal the number of relocations. Each relocation must start where the previous relocation ended, and
   * the last relocation must end in the current region.
   */
  *#checkRelocationHistory({ sessionId, region, epoch }: Session): Findings {
    const relocations = this.relocations.get(sessionId) ?? []
    const isConsistent =
      relocations.length === Math.min(epoch, MAX_RELOCATIONS_KEPT) &&
      relocations.every(({ to }, index) => to === (relocations[index - 1]?.from ?? region))
    if (!isConsistent)
      yield [
        "a session's relocation history does not match its epoch or region",
        `${sessionId} in ${region}, epoch ${epoch}: ${JSON.stringify(relocations)}`,
      ]
  }

  *#checkExpiry(session: Session): Findings {
    const { ttlMs } = this.#settings
    if (session.status !== 'active' || ttlMs === 0) return
    const lastSeenMs = this.#database.keepAlive(session.sessionId, this.#view) ?? session.startedAtMs
    const expiresAtMs = Math.max(lastSeenMs, session.startedAtMs) + ttlMs
    if (expiresAtMs + MAX_SWEEP_DELAY_MS < this.#trueMs)
      yield ['an expired session is still active', `${JSON.stringify(session)}, expired at ${expiresAtMs}`]
  }

  *#checkLists(): Findings {
    const { replicas, nowMs } = this.#view
    const expected: string[] = []
    for (const session of this.sessions.values()) {
      if (session.status !== 'active') continue
      const { region, hour, shard } = bucketFor(session)
      expected.push(`${region} ${hour} ${shard} ${session.startedAtMs} ${session.sessionId}`)
      if (!this.#database.hours(region, { replicas, nowMs }).some((indexed) => indexed.hour === hour))
        yield ['an hour with active sessions is not in the index', `${region} ${hour}`]
    }
    const actual = this.#database.activeEntries(this.#view)
    const diff = this.#difference(expected.toSorted(), actual.toSorted())
    if (diff !== '') yield ['an active session list has missing or extra entries', diff]
    const sessions = new Set(
      this.sessions.values().map((each) => `${each.region} ${each.userId} ${each.sessionId}`),
    )
    for (const row of this.#database.productionEntries(this.#view)) {
      if (!sessions.has(row) && this.#difference([], [row]) !== '')
        yield ['a row in sessions_by_region_and_user has no session', row]
    }
  }
}
