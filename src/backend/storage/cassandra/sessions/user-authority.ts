import { isDeepStrictEqual } from 'node:util'
import type { Runtime } from '../../../../base/runtime-port.ts'
import {
  decideStart,
  isActive,
  type TrackedSession,
  START_OUTCOMES,
  type StartCommand,
  type StartState,
} from '../../../sessions/decide.ts'
import { ActiveSessionExistsError } from '../../../sessions/errors.ts'
import type { StartResult } from '../../../sessions/ports.ts'
import type { ActiveSession, EndedSession, Session, SessionSettings } from '../../../sessions/session.ts'
import type { Call } from '../connection/call.ts'
import type { KeepAlives } from './keep-alives.ts'
import { writeOwners } from './session-owners.ts'
import {
  type AuthorityRow,
  type Decision,
  type DecisionOutcome,
  EMPTY_SLOT,
  type PublicRow,
  type ReadLevel,
  type Slot,
  type SlotChange,
  type TablePort,
  type UserView,
} from './table-port.ts'

/** A session's current state. `didChange` is true if this call ended the session or changed its region. */
export interface ResolvedSession {
  readonly row: AuthorityRow
  readonly tracked: TrackedSession
  readonly didChange: boolean
}

/** Returns an active session's new state after an exit, expiry or relocation. Returns undefined if nothing changes. */
export type NextState = (tracked: TrackedSession) => Session | undefined | Promise<Session | undefined>

/** What an earlier call read or wrote. */
export interface EarlierRead {
  readonly row: AuthorityRow
  readonly lastSeenMs: number | undefined
}

interface ResolveRequest {
  readonly userId: string
  readonly sessionId: string
  /** A version that is known to exist. A read that returns an older version is stale. */
  readonly minVersion?: number
  /** The session's start time, if known. */
  readonly startedAtMs?: number
  /** The time at which to check for expiry. If the session appears expired, its last keep-alive is read too. */
  readonly checkExpiryAtMs: number
  readonly next: NextState
  /**
   * If true, the result is confirmed with a SERIAL read even if nothing is written. If false, the result may be stale.
   */
  readonly requireLatest?: boolean
  readonly earlier?: EarlierRead | undefined
}

export interface StartChanges {
  readonly result: StartResult
  /** The sessions that this call created or ended. The caller must write their derived rows. */
  readonly changedSessions: readonly Session[]
}

/**
 * The user's state before a session starts. If `slot` changes after this snapshot, the conditional batch that creates
 * the session fails.
 */
interface StartSnapshot {
  /** The row with the requested session ID, or undefined if no such row exists. */
  readonly requested: AuthorityRow | undefined
  /** The row of the session that `slot` points to, or undefined if there is no such active session. */
  readonly active: (AuthorityRow & { readonly session: ActiveSession }) | undefined
  readonly slot: Slot
}

/**
 * An optimistic snapshot, which assumes that the user has no sessions. If the user does have a session, Cassandra
 * rejects the conditional batch.
 */
const NO_SESSIONS: StartSnapshot = { requested: undefined, active: undefined, slot: EMPTY_SLOT }

/**
 * Changes a user's sessions in `user_sessions`, the source of truth. Each change is one conditional batch on the user's
 * partition, so the change takes effect at most once, even under contention.
 *
 * If a batch is rejected or its outcome is unknown, this class rereads the state at SERIAL consistency and reapplies
 * the session policy. Each row stores the ID of the operation that wrote it. That ID shows whether the earlier batch was
 * applied.
 */
export class UserAuthority {
  readonly #tables: TablePort
  readonly #settings: SessionSettings
  readonly #runtime: Runtime
  readonly #keepAlives: KeepAlives

  constructor(tables: TablePort, keepAlives: KeepAlives, settings: SessionSettings, runtime: Runtime) {
    this.#tables = tables
    this.#keepAlives = keepAlives
    this.#settings = settings
    this.#runtime = runtime
  }

  /** Reads a session and applies `request.next`. Returns undefined if the session is not in `user_sessions`. */
  async resolve(request: ResolveRequest, call: Call): Promise<ResolvedSession | undefined> {
    const { userId, sessionId, earlier } = request
    const operation = this.#runtime.newId()
    // Try a cheap plain read first. A plain read returns only committed changes, but may miss the latest change. The
    // loop continues with SERIAL reads whenever a stale result would be unsafe.
    for (let isSerialRead = false; ; isSerialRead = true) {
      // With `requireLatest`, a write or a SERIAL read verifies the first row, so an earlier read is as good as a new one.
      const view: UserView =
        earlier && request.requireLatest && !isSerialRead
          ? { rows: [earlier.row] }
          : await this.#readUserView(userId, sessionId, isSerialRead ? 'serial' : 'plain', call)
      const [row] = view.rows
      if (!isSerialRead && (!row || isKnownToBeStale(row, request))) continue
      if (!row) return undefined
      const tracked = await this.#keepAlives.lastSeen(
        row.session,
        request.checkExpiryAtMs,
        call,
        earlier?.lastSeenMs,
      )
      const session = isActive(tracked) ? await request.next(tracked) : undefined
      if (!session) {
        if (!isSerialRead && request.requireLatest) continue
        return { row, tracked, didChange: row.endedBy === operation }
      }
      const to = { ...row, session, endedBy: operation }
      const slot = this.#slotChange(session, view.slot, isSerialRead)
      const outcome = await this.#decide({ to, ifVersion: row.session.version, slot }, call)
      if (outcome.kind !== 'applied') continue
      return { row: to, tracked: { ...tracked, session }, didChange: true }
    }
  }

  /**
   * Decides whether to clear the user's slot (the pointer to the active session). Ending a session clears the slot,
   * unless the slot points to another session. A plain read may show a stale slot, so only a SERIAL read can establish
   * that exception. The `allow` policy does not use slots, so it can rely on a plain read.
   */
  #slotChange({ status, sessionId }: Session, slot: Slot | undefined, isSerialRead: boolean): SlotChange {
    if (status === 'active') return { kind: 'keep' }
    const mayKeep = isSerialRead || this.#settings.policy === 'allow'
    return mayKeep && slot?.activeSessionId !== sessionId ? { kind: 'keep' } : { kind: 'free' }
  }

  /** Reads the session's latest row at SERIAL consistency. Returns undefined if the row does not exist. */
  async confirm(userId: string, sessionId: string, call: Call): Promise<AuthorityRow | undefined> {
    return (await this.#readUserView(userId, sessionId, 'serial', call)).rows[0]
  }

  /**
   * Raises the session's version so that the next write to `sessions` overwrites the `conflicting` row. A conflicting
   * row comes from a start request that two servers handled. Returns the updated session, or undefined
   * if the update may not have been applied.
   */
  async raiseVersionAbove(
    conflicting: PublicRow,
    row: AuthorityRow,
    call: Call,
  ): Promise<Session | undefined> {
    const { startedAtMs, version } = row.session
    const minOverwritingVersion = conflicting.writtenAtUs - startedAtMs * 1000 + 1
    const session = {
      ...row.session,
      version: Math.max(version + 1, minOverwritingVersion, conflicting.version + 1),
    }
    const decision = { to: { ...row, session }, ifVersion: version, slot: { kind: 'keep' } } as const
    const outcome = await this.#decide(decision, call)
    return outcome.kind === 'applied' ? session : undefined
  }

  /** Sends a conditional batch. The owner rows are written in parallel, so they add no latency. */
  async #decide(decision: Decision, call: Call): Promise<DecisionOutcome> {
    const sessions = [decision.to, decision.sessionToEnd].flatMap((row) => row?.session ?? [])
    const [outcome] = await Promise.all([
      call.decide(() => this.#tables.decide(decision)),
      // Use `call.read` for this write, so that a failure is not reported as an unknown outcome. Clients cannot see an
      // owner row, so writing only that row changes nothing for them.
      this.#tables.usesLocalQuorum && call.read(() => writeOwners(this.#tables, sessions)),
    ])
    return outcome
  }

  #readUserView(userId: string, sessionId: string, level: ReadLevel, call: Call): Promise<UserView> {
    return call.read(() => this.#tables.readUserSessions(userId, [sessionId], level))
  }

  /** Creates a session, unless the session policy rejects the request or returns an existing session. */
  async start(command: StartCommand, expiryNowMs: number, call: Call): Promise<StartChanges> {
    const operation = this.#runtime.newId()
    const maybeEndedIds = new Set<string>()
    let snapshot = await this.#initialSnapshot(command, call)
    let startState: StartState | undefined
    for (;;) {
      const { requested } = snapshot
      if (requested?.startedBy === operation)
        return await this.#recoverStart(requested, operation, maybeEndedIds, call)
      startState ??= await this.#withKeepAlives(snapshot, expiryNowMs, call)
      const decision = decideStart(startState, command, expiryNowMs, this.#settings)
      const { kind, session } = decision
      if (kind === 'reject') throw new ActiveSessionExistsError(session)
      if (kind === 'repeat' || kind === 'resume') {
        const didChange = kind === 'repeat' && requested?.endedBy === operation
        return {
          result: { outcome: START_OUTCOMES[kind], session },
          changedSessions: didChange ? [session] : [],
        }
      }
      const sessionToEnd = kind === 'create' ? decision.sessionToEnd : undefined
      if (sessionToEnd) maybeEndedIds.add(sessionToEnd.sessionId)
      const batch = this.#buildStartDecision(snapshot, session, sessionToEnd, operation)
      const outcome = await this.#decide(batch, call)
      if (outcome.kind === 'applied') {
        const result = {
          outcome: START_OUTCOMES[kind],
          session,
          ...(sessionToEnd && { ended: sessionToEnd }),
        }
        return { result, changedSessions: sessionToEnd ? [session, sessionToEnd] : [session] }
      }
      const next = await this.#nextSnapshot(command, snapshot, outcome, call)
      // Until the snapshot changes, the batch can still be applied, so a late keep-alive must not change the decision.
      if (!isDeepStrictEqual(next, snapshot)) startState = undefined
      snapshot = next
    }
  }

  #buildStartDecision(
    snapshot: StartSnapshot,
    session: Session,
    sessionToEnd: EndedSession | undefined,
    operation: string,
  ): Decision {
    const { requested, active, slot } = snapshot
    if (requested) {
      const holdsSlot = slot.activeSessionId === session.sessionId
      return {
        to: { ...requested, session, endedBy: operation },
        ifVersion: requested.session.version,
        slot: { kind: holdsSlot ? 'free' : 'keep' },
      }
    }
    return {
      to: { session, startedBy: operation },
      ...(sessionToEnd &&
        active && { sessionToEnd: { ...active, session: sessionToEnd, endedBy: operation } }),
      slot: this.#usesSlot ? { kind: 'take', expectedSlot: slot } : { kind: 'keep' },
    }
  }

  /**
   * Rebuilds the result of a start request whose batch was applied but not acknowledged. The result includes any
   * session that the request ended.
   */
  async #recoverStart(
    requested: AuthorityRow,
    operation: string,
    maybeEndedIds: ReadonlySet<string>,
    call: Call,
  ): Promise<StartChanges> {
    const { session } = requested
    const ended = await this.#endedBy(operation, session.userId, [...maybeEndedIds], call)
    const result = { outcome: 'created' as const, session, ...(ended && { ended }) }
    return { result, changedSessions: ended ? [session, ended] : [session] }
  }

  async #endedBy(
    operation: string,
    userId: string,
    ids: readonly string[],
    call: Call,
  ): Promise<EndedSession | undefined> {
    if (ids.length === 0) return undefined
    const view = await call.read(() => this.#tables.readUserSessions(userId, ids, 'serial'))
    const session = view.rows.find(({ endedBy }) => endedBy === operation)?.session
    return session?.status === 'active' ? undefined : session
  }

  async #withKeepAlives(
    { requested, active }: StartSnapshot,
    expiryNowMs: number,
    call: Call,
  ): Promise<StartState> {
    const requestedState =
      requested && (await this.#keepAlives.lastSeen(requested.session, expiryNowMs, call))
    const activeState = active && (await this.#keepAlives.lastSeen(active.session, expiryNowMs, call))
    return {
      requested: requestedState,
      active: activeState && isActive(activeState) ? activeState : undefined,
    }
  }

  /**
   * Returns the user's state for a start request's first attempt. A stale empty slot is safe to use,
   * because Cassandra rejects the batch if the slot differs. An occupied slot is confirmed with a SERIAL read, because
   * the request may return the existing session without sending a batch. The `allow` policy does not use slots, so it
   * needs no read.
   */
  async #initialSnapshot(command: StartCommand, call: Call): Promise<StartSnapshot> {
    // An `existingOnly` request may finish without a conditional batch, and only a batch can detect a stale slot.
    if (command.existingOnly) return this.#readSnapshot(command, undefined, call)
    if (!this.#usesSlot) return NO_SESSIONS
    const slot = await call.read(() => this.#tables.readSlot(command.userId, 'nearest'))
    if (slot.activeSessionId === undefined) return { ...NO_SESSIONS, slot }
    return this.#readSnapshot(command, slot.activeSessionId, call)
  }

  /**
   * Returns the state for the next attempt after a failed batch. No read is needed if Cassandra's rejection shows that
   * the slot has changed and is now empty.
   */
  async #nextSnapshot(
    command: StartCommand,
    { slot: attemptedSlot }: StartSnapshot,
    outcome: DecisionOutcome,
    call: Call,
  ): Promise<StartSnapshot> {
    const slot = outcome.kind === 'rejected' ? outcome.slot : undefined
    if (!slot) return this.#readSnapshot(command, undefined, call)
    const hasSlotChanged = slot.lastSessionId !== attemptedSlot.lastSessionId
    if (slot.activeSessionId === undefined && hasSlotChanged) return { ...NO_SESSIONS, slot }
    return this.#readSnapshot(command, slot.activeSessionId, call)
  }

  /**
   * Reads the requested session, the user's slot and the user's active session as one snapshot. The query
   * needs the active session's ID in advance, so it starts with `expectedActiveId`. If the slot holds a
   * different ID, the query is repeated with that ID.
   *
   * The slot is stored in static columns, which Cassandra returns only with a matching row. If no row
   * matches, the slot is read separately. The conditional batch detects any change between the two reads.
   */
  async #readSnapshot(
    { userId, sessionId }: StartCommand,
    expectedActiveId: string | undefined,
    call: Call,
  ): Promise<StartSnapshot> {
    for (let queriedId = expectedActiveId; ;) {
      const ids = queriedId === undefined ? [sessionId] : [sessionId, queriedId]
      const view = await call.read(() => this.#tables.readUserSessions(userId, ids, 'serial'))
      const slot = view.slot ?? (await call.read(() => this.#tables.readSlot(userId, 'serial')))
      const findRow = (id: string) => view.rows.find(({ session }) => session.sessionId === id)
      const requested = findRow(sessionId)
      if (requested) return { requested, active: undefined, slot }
      const activeId = slot.activeSessionId
      if (activeId === undefined) return { requested: undefined, active: undefined, slot }
      const row = findRow(activeId)
      if (row && isActiveRow(row)) return { requested: undefined, active: row, slot }
      // The slot points to a session that has ended or does not exist, so the user has no active session.
      if (row || queriedId === activeId) return { requested: undefined, active: undefined, slot }
      queriedId = activeId
    }
  }

  /** Whether the policy limits each user to one active session. The user's slot enforces that limit. */
  get #usesSlot(): boolean {
    return this.#settings.policy !== 'allow'
  }
}

/**
 * If two servers handled the same start request, some replicas may still have the row from the server that lost the
 * race. That row has a different start time.
 */
function isKnownToBeStale(
  { session }: AuthorityRow,
  { minVersion = 0, startedAtMs }: ResolveRequest,
): boolean {
  return session.version < minVersion || (startedAtMs !== undefined && session.startedAtMs !== startedAtMs)
}

function isActiveRow(row: AuthorityRow): row is AuthorityRow & TrackedSession<ActiveSession> {
  return isActive(row)
}
