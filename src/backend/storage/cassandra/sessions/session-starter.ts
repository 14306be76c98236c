import { isDeepStrictEqual } from 'node:util'
import type { Runtime } from '../../../../base/runtime-port.ts'
import {
  decideStart,
  isActive,
  newSession,
  type StartCommand,
  type StartDecision,
  type StartResult,
  type StartState,
  toStartResult,
} from '../../../sessions/decide.ts'
import { SessionIdTakenError } from '../../../sessions/errors.ts'
import type { EndedSession, Session, SessionSettings } from '../../../sessions/session.ts'
import type { UserQueue } from '../../../admission/user-queue.ts'
import type { Call } from '../connection/call.ts'
import type { SessionDeleter } from '../deletion/session-deleter.ts'
import type { DerivedRows } from './derived-rows.ts'
import type { KeepAlives } from './keep-alives.ts'
import { writeOwners } from './session-owners.ts'
import type { SessionResolver } from './session-resolver.ts'
import {
  type AuthorityRow,
  type Decision,
  type DecisionOutcome,
  EMPTY_SLOT,
  INSERT_TIMESTAMP_US,
  type Slot,
  type TablePort,
} from './table-port.ts'
import type { UserAuthority } from './user-authority.ts'

interface SessionStarterDeps {
  readonly tables: TablePort
  readonly sessionSettings: SessionSettings
  readonly runtime: Runtime
  readonly authority: UserAuthority
  readonly keepAlives: KeepAlives
  readonly derived: DerivedRows
  readonly deleter: SessionDeleter
  readonly resolver: SessionResolver
  readonly queue: UserQueue
}

/**
 * The user's state before a session starts. If `slot` changes after this snapshot, the conditional batch that creates
 * the session fails.
 */
interface StartSnapshot {
  /** The row with the requested session ID, or undefined if no such row exists. */
  readonly requested: AuthorityRow | undefined
  /** The row of the session that `slot` points to, or undefined if there is no such active session. */
  readonly active: AuthorityRow | undefined
  readonly slot: Slot
}

/**
 * An optimistic snapshot, which assumes that the user has no sessions. If the user does have a session, Cassandra
 * rejects the conditional batch.
 */
const NO_SESSIONS: StartSnapshot = { requested: undefined, active: undefined, slot: EMPTY_SLOT }

/**
 * Starts a session in Cassandra: reads the user's slot (the pointer to the active session), decides, commits the
 * decision with one conditional batch, and writes the derived rows.
 */
export class SessionStarter {
  readonly #deps: SessionStarterDeps

  constructor(deps: SessionStarterDeps) {
    this.#deps = deps
  }

  async start(command: StartCommand, expiryNowMs: number, call: Call): Promise<StartResult> {
    const isKnown = command.idFrom === 'elsewhere' && (await this.#sessionExists(command, call))
    return !this.#usesSlot && !command.mayRepeat && !isKnown
      ? this.#insertUnconditionally(newSession(command), call)
      : this.#startConditionally(command, expiryNowMs, call)
  }

  async #startConditionally(command: StartCommand, expiryNowMs: number, call: Call): Promise<StartResult> {
    const { queue, resolver, derived, deleter } = this.#deps
    const decision = await queue.run(command.userId, () => this.#decideAndCommit(command, expiryNowMs, call))
    const { kind, session } = decision

    if (kind === 'create' || kind === 'expire') {
      const result = toStartResult(decision)
      await resolver.publish(result.ended ? [session, result.ended] : [session])
      // A retried write may have recreated a session that was erased after the first attempt.
      if (call.hasRetriedWrite) await deleter.finishDeletion(session, call)
      return result
    }

    // The client will use or end the existing session next. Lookups by ID read the `sessions` row, so make sure that
    // the row exists.
    const hadPublicRow = await derived.ensure(session, call)
    const earliestStartMs = hadPublicRow ? undefined : await deleter.finishDeletion(session, call)
    if (earliestStartMs === undefined) return toStartResult(decision)

    const nowMs = Math.max(command.nowMs, earliestStartMs)
    return this.#startConditionally({ ...command, nowMs }, expiryNowMs, call)
  }

  /** Returns the decision that took effect. If a batch is rejected or its outcome is unknown, decides again. */
  async #decideAndCommit(command: StartCommand, expiryNowMs: number, call: Call): Promise<StartDecision> {
    const { runtime, sessionSettings, authority } = this.#deps
    const operation = runtime.newId()
    const maybeEndedIds = new Set<string>()
    let snapshot = await this.#initialSnapshot(command, call)
    let state: StartState | undefined

    for (;;) {
      // If the row has this operation's ID, an earlier batch was applied but not acknowledged.
      const { requested } = snapshot
      if (requested?.startedBy === operation) {
        const sessionToEnd = await this.#endedBy(operation, command.userId, [...maybeEndedIds], call)
        return { kind: 'create', session: requested.session, sessionToEnd }
      }
      if (requested?.endedBy === operation && requested.session.status === 'expired')
        return { kind: 'expire', session: requested.session }

      state ??= await this.#withKeepAlives(snapshot, expiryNowMs, call)
      const decision = decideStart(state, command, expiryNowMs, sessionSettings)
      if (decision.kind !== 'create' && decision.kind !== 'expire') return decision

      const { session, ended } = toStartResult(decision)
      if (ended) maybeEndedIds.add(ended.sessionId)
      const outcome = await authority.commit(this.#buildBatch(snapshot, session, ended, operation), call)
      if (outcome.kind === 'applied') return decision

      const next = await this.#nextSnapshot(command, snapshot, outcome, call)
      // Until the snapshot changes, the batch can still be applied, so a late keep-alive must not change the decision.
      if (!isDeepStrictEqual(next, snapshot)) state = undefined
      snapshot = next
    }
  }

  #buildBatch(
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

  async #endedBy(
    operation: string,
    userId: string,
    ids: readonly string[],
    call: Call,
  ): Promise<EndedSession | undefined> {
    if (ids.length === 0) return undefined
    const view = await call.read(() => this.#deps.tables.readUserSessions(userId, ids, 'serial'))
    const session = view.rows.find(({ endedBy }) => endedBy === operation)?.session
    return session?.status === 'active' ? undefined : session
  }

  async #withKeepAlives(snapshot: StartSnapshot, expiryNowMs: number, call: Call): Promise<StartState> {
    const track = ({ session }: AuthorityRow) => this.#deps.keepAlives.lastSeen(session, expiryNowMs, call)
    const requested = snapshot.requested && (await track(snapshot.requested))
    const active = snapshot.active && (await track(snapshot.active))
    return { requested, active: active && isActive(active) ? active : undefined }
  }

  /**
   * Returns the user's state for a start request's first attempt. A stale empty slot is safe to use, because Cassandra
   * rejects the batch if the slot differs. An occupied slot is confirmed with a SERIAL read, because the request may
   * return the existing session without sending a batch. The `allow` policy does not use slots, so it needs no read.
   */
  async #initialSnapshot(command: StartCommand, call: Call): Promise<StartSnapshot> {
    // An `existingOnly` request may finish without a conditional batch, and only a batch can detect a stale slot.
    if (command.existingOnly) return this.#readSnapshot(command, undefined, call)
    if (!this.#usesSlot) return NO_SESSIONS
    const slot = await call.read(() => this.#deps.tables.readSlot(command.userId, 'nearest'))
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
   * Reads the requested session, the user's slot and the user's active session as one snapshot. The query needs the
   * active session's ID in advance, so it starts with `expectedActiveId`. If the slot holds a different ID, the query
   * is repeated with that ID.
   *
   * The slot is stored in static columns, which Cassandra returns only with a matching row. If no row matches, the slot
   * is read separately. The conditional batch detects any change between the two reads.
   */
  async #readSnapshot(
    { userId, sessionId }: StartCommand,
    expectedActiveId: string | undefined,
    call: Call,
  ): Promise<StartSnapshot> {
    for (let queriedId = expectedActiveId; ;) {
      const ids = queriedId === undefined ? [sessionId] : [sessionId, queriedId]
      const view = await call.read(() => this.#deps.tables.readUserSessions(userId, ids, 'serial'))
      const slot = view.slot ?? (await call.read(() => this.#deps.tables.readSlot(userId, 'serial')))
      const findRow = (id: string) => view.rows.find(({ session }) => session.sessionId === id)
      const requested = findRow(sessionId)
      if (requested) return { requested, active: undefined, slot }
      const activeId = slot.activeSessionId
      if (activeId === undefined) return { requested: undefined, active: undefined, slot }
      const row = findRow(activeId)
      if (row?.session.status === 'active') return { requested: undefined, active: row, slot }
      // The slot points to a session that has ended or does not exist, so the user has no active session.
      if (row || queriedId === activeId) return { requested: undefined, active: undefined, slot }
      queriedId = activeId
    }
  }

  /** Whether the policy limits each user to one active session. The user's slot enforces that limit. */
  get #usesSlot(): boolean {
    return this.#deps.sessionSettings.policy !== 'allow'
  }

  /**
   * Inserts a session without reading first. This is safe only if no other session can conflict with the new session.
   * If another server retries the same start request, that server's conditional write overrides this insert regardless
   * of arrival order.
   */
  async #insertUnconditionally(session: Session, call: Call): Promise<StartResult> {
    const inserted = { session, startedBy: this.#deps.runtime.newId() }
    await call.write(async () => {
      await Promise.all([
        this.#deps.tables.write([{ table: 'user_sessions', inserted }], INSERT_TIMESTAMP_US),
        writeOwners(this.#deps.tables, [session]),
      ])
    })
    await this.#deps.derived.write(session)
    return { outcome: 'created', session }
  }

  /** Returns whether the command's session ID is already in use. Rejects if another user owns that session. */
  async #sessionExists(command: StartCommand, call: Call): Promise<boolean> {
    const row = await call.read(() => this.#deps.tables.readPublicRow(command.sessionId, 'plain'))
    if (!row) return false
    if (row.userId !== command.userId) {
      throw new SessionIdTakenError(`session ${command.sessionId} belongs to another user; generate a new ID`)
    }
    return true
  }
}
