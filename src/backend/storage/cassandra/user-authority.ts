import type { Runtime } from '../../../base/runtime-port.ts'
import {
  decideStart,
  isActive,
  type TrackedSession,
  START_OUTCOMES,
  type StartCommand,
  type StartState,
} from '../../sessions/decide.ts'
import { ActiveSessionExistsError } from '../../sessions/errors.ts'
import type { StartResult } from '../../sessions/ports.ts'
import {
  type ActiveSession,
  type EndedSession,
  type Session,
  type SessionRules,
  UNKNOWN_REGION,
} from '../../sessions/session.ts'
import type { Call } from './call.ts'
import type { KeepAlives } from './keep-alives.ts'
import { SlotPredictor } from './slot-predictor.ts'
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

/** A session's current state. `didChange` is true if this call ended or moved it. */
export interface ResolvedSession {
  readonly row: AuthorityRow
  readonly seen: TrackedSession
  readonly didChange: boolean
}

/** Returns the ended or moved state of an active session, or undefined to leave it unchanged. */
export type NextState = (seen: TrackedSession) => Session | undefined | Promise<Session | undefined>

interface ResolveRequest {
  readonly userId: string
  readonly sessionId: string
  /** A version that is known to exist. A read that returns an older version is stale. */
  readonly minVersion?: number
  /** The session's start time, if known. */
  readonly startedAtMs?: number | undefined
  /** The last keep-alive is read only if the session would otherwise be expired at this time. */
  readonly checkExpiryAtMs: number
  readonly next: NextState
  /** Confirms an unchanged active session with a SERIAL read, because a plain read may be stale. */
  readonly requireLatest?: boolean
}

export interface StartChanges {
  readonly result: StartResult
  /** The sessions that this call created or ended. The caller must write their derived rows. */
  readonly decided: readonly Session[]
}

/** The state that a start is based on. The start's batch is conditional on `slot`. */
interface StartSnapshot {
  /** The existing row with the requested session ID, if any. */
  readonly requested: AuthorityRow | undefined
  /** The row of the session in the slot, if that session is active. */
  readonly active: (AuthorityRow & { readonly session: ActiveSession }) | undefined
  readonly slot: Slot
}

/** Assumes that there are no conflicting sessions. If that is wrong, Cassandra rejects the batch. */
const NO_SESSIONS: StartSnapshot = { requested: undefined, active: undefined, slot: EMPTY_SLOT }

interface SessionKey {
  readonly userId: string
  readonly sessionId: string
}

/**
 * Changes a user's sessions in the authority table. Each change is one conditional batch on the user's
 * partition, so it takes effect at most once, even under contention.
 *
 * After a rejected batch or an unknown outcome, the state is read at SERIAL and the session rules are applied
 * again. The operation ID in the row shows whether the earlier attempt succeeded.
 */
export class UserAuthority {
  readonly #tables: TablePort
  readonly #rules: SessionRules
  readonly #runtime: Runtime
  readonly #keepAlives: KeepAlives
  readonly #predictor = new SlotPredictor()

  constructor(tables: TablePort, keepAlives: KeepAlives, rules: SessionRules, runtime: Runtime) {
    this.#tables = tables
    this.#keepAlives = keepAlives
    this.#rules = rules
    this.#runtime = runtime
  }

  /** Reads a session and applies `next` to it. Returns undefined if it is not in the authority table. */
  async resolve(request: ResolveRequest, call: Call): Promise<ResolvedSession | undefined> {
    const { userId, sessionId, minVersion = 0, startedAtMs } = request
    // If a start was attempted on two servers, some replicas may still hold the losing attempt's row.
    const matchesStartTime = ({ session }: AuthorityRow) =>
      startedAtMs === undefined || session.startedAtMs === startedAtMs
    const operation = this.#runtime.newId()
    // Any change that a plain read returns is committed. Only proving that there is none needs a SERIAL read.
    let view = await this.#view(userId, sessionId, 'plain', call)
    for (let isSerialRead = false; ; isSerialRead = true) {
      const [row] = view.rows
      if (row && (isSerialRead || (row.session.version >= minVersion && matchesStartTime(row)))) {
        const seen = await this.#keepAlives.lastSeen(row.session, request.checkExpiryAtMs, call)
        const session = isActive(seen) ? await request.next(seen) : undefined
        if (session) {
          const to = { ...row, session, endedBy: operation }
          const slot = this.#slotChange(session, view.slot, isSerialRead)
          const ifVersion = row.session.version
          const outcome = await call.decide(() => this.#tables.decide({ to, ifVersion, slot }))
          if (outcome.kind === 'applied') {
            if (slot.kind === 'free') this.#predictor.recordEnd(userId, sessionId)
            return { row: to, seen: { session }, didChange: true }
          }
        } else if (isSerialRead || !isActive(seen) || !request.requireLatest)
          return { row, seen, didChange: row.endedBy === operation }
      } else if (isSerialRead) return undefined
      view = await this.#view(userId, sessionId, 'serial', call)
    }
  }

  /** A session that ends releases the slot, unless it never held it. Only a SERIAL read can prove that. */
  #slotChange({ status, sessionId }: Session, slot: Slot | undefined, isSerialRead: boolean): SlotChange {
    if (status === 'active') return { kind: 'keep' }
    const mayKeep = isSerialRead || this.#rules.policy === 'allow'
    return mayKeep && slot?.activeSessionId !== sessionId ? { kind: 'keep' } : { kind: 'free' }
  }

  /** Reads the session's row at SERIAL. */
  async confirm(userId: string, sessionId: string, call: Call): Promise<AuthorityRow | undefined> {
    return (await this.#view(userId, sessionId, 'serial', call)).rows[0]
  }

  /**
   * Raises the session's version so that its derived rows overwrite a conflicting row. Such rows come from a
   * start that was attempted on two servers, or from external programs. Returns undefined unless the write is
   * known to be applied.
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
      version: Math.max(version + 1, minOverwritingVersion, (conflicting.version ?? 0) + 1),
    }
    const decision = { to: { ...row, session }, ifVersion: version, slot: { kind: 'keep' } } as const
    const outcome = await call.decide(() => this.#tables.decide(decision))
    return outcome.kind === 'applied' ? session : undefined
  }

  #view(userId: string, sessionId: string, level: ReadLevel, call: Call): Promise<UserView> {
    return call.read(() => this.#tables.readUserSessions(userId, [sessionId], level))
  }

  /** Creates a session, unless the session rules reject the start or resolve it to an existing session. */
  async start(command: StartCommand, expiryNowMs: number, call: Call): Promise<StartChanges> {
    const operation = this.#runtime.newId()
    const endAttempts = new Set<string>()
    let snapshot = await this.#initialSnapshot(command, call)
    for (;;) {
      const { requested } = snapshot
      if (requested?.startedBy === operation)
        return await this.#recover(requested, operation, endAttempts, call)
      const seen = await this.#withKeepAlives(snapshot, expiryNowMs, call)
      const decision = decideStart(seen, command, expiryNowMs, this.#rules)
      const { kind, session } = decision
      if (kind === 'reject') throw new ActiveSessionExistsError(session)
      if (kind === 'repeat' || kind === 'resume') {
        const didChange = kind === 'repeat' && requested?.endedBy === operation
        return { result: { outcome: START_OUTCOMES[kind], session }, decided: didChange ? [session] : [] }
      }
      const ends = kind === 'create' ? decision.ends : undefined
      if (ends) endAttempts.add(ends.sessionId)
      const batch = this.#batch(snapshot, session, ends, operation)
      const outcome = await call.decide(() => this.#tables.decide(batch))
      if (outcome.kind === 'applied') {
        this.#predictor.record(command.userId, snapshot.slot)
        const result = { outcome: START_OUTCOMES[kind], session, ...(ends && { ended: ends }) }
        return { result, decided: ends ? [session, ends] : [session] }
      }
      snapshot = await this.#nextSnapshot(command, snapshot, outcome, call)
    }
  }

  #batch(
    snapshot: StartSnapshot,
    session: Session,
    ends: EndedSession | undefined,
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
      ...(ends && active && { ends: { ...active, session: ends, endedBy: operation } }),
      slot: this.#usesSlot ? { kind: 'take', seen: slot } : { kind: 'keep' },
    }
  }

  /** Rebuilds the result of a start that turned out to be applied, including any session that it ended. */
  async #recover(
    requested: AuthorityRow,
    operation: string,
    endAttempts: ReadonlySet<string>,
    call: Call,
  ): Promise<StartChanges> {
    const { session } = requested
    const ended = await this.#endedBy(operation, session.userId, [...endAttempts], call)
    const result = { outcome: 'created' as const, session, ...(ended && { ended }) }
    return { result, decided: ended ? [session, ended] : [session] }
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
    const requestedSeen = requested && (await this.#keepAlives.lastSeen(requested.session, expiryNowMs, call))
    const activeSeen = active && (await this.#keepAlives.lastSeen(active.session, expiryNowMs, call))
    return { requested: requestedSeen, active: activeSeen && isActive(activeSeen) ? activeSeen : undefined }
  }

  /**
   * A prediction or a plain read is enough to attempt a start on an empty slot, because the batch is rejected
   * if the slot differs. An occupied slot could determine the response, so it is confirmed at SERIAL. If the
   * policy uses no slots, only the session's own row matters, and the batch checks that itself.
   */
  async #initialSnapshot(command: StartCommand, call: Call): Promise<StartSnapshot> {
    // This start sends no batch that could catch a wrong prediction.
    if (command.existingOnly) return this.#readSnapshot(command, undefined, call)
    if (!this.#usesSlot) return NO_SESSIONS
    const predicted = this.#predictor.predict(command.userId)
    if (predicted) return { ...NO_SESSIONS, slot: predicted }
    const slot = await call.read(() => this.#tables.readSlot(command.userId, 'plain'))
    this.#predictor.record(command.userId, slot)
    if (slot.activeSessionId === undefined) return { ...NO_SESSIONS, slot }
    return this.#readSnapshot(command, slot.activeSessionId, call)
  }

  /**
   * Returns the state to retry with after a batch was not applied. If the rejection included a newer empty
   * slot, no read is needed.
   */
  async #nextSnapshot(
    command: StartCommand,
    { slot: attemptedSlot }: StartSnapshot,
    outcome: DecisionOutcome,
    call: Call,
  ): Promise<StartSnapshot> {
    const slot = outcome.kind === 'rejected' ? outcome.slot : undefined
    if (!slot) return this.#readSnapshot(command, undefined, call)
    this.#predictor.record(command.userId, slot)
    const hasSlotChanged = slot.lastSessionId !== attemptedSlot.lastSessionId
    if (slot.activeSessionId === undefined && hasSlotChanged) return { ...NO_SESSIONS, slot }
    return this.#readSnapshot(command, slot.activeSessionId, call)
  }

  /**
   * Reads the requested session, the slot and the session in the slot as one snapshot. The query must name
   * the session in the slot, so this method guesses its ID and retries until the guess is right.
   *
   * Cassandra returns static columns only along with a row, so if no row matches, the slot is read
   * separately. Rows are never deleted, so the two reads are still consistent.
   */
  async #readSnapshot(
    { userId, sessionId }: SessionKey,
    guess: string | undefined,
    call: Call,
  ): Promise<StartSnapshot> {
    for (let guessed = guess; ;) {
      const ids = guessed === undefined ? [sessionId] : [sessionId, guessed]
      const view = await call.read(() => this.#tables.readUserSessions(userId, ids, 'serial'))
      const slot = view.slot ?? (await call.read(() => this.#tables.readSlot(userId, 'serial')))
      const findRow = (id: string) => view.rows.find(({ session }) => session.sessionId === id)
      const requested = findRow(sessionId)
      if (requested) return { requested, active: undefined, slot }
      const holder = slot.activeSessionId
      if (holder === undefined) return { requested: undefined, active: undefined, slot }
      const row = findRow(holder)
      if (row && isActiveRow(row)) return { requested: undefined, active: row, slot }
      // The session in the slot has ended or does not exist, so the slot is free.
      if (row || guessed === holder) return { requested: undefined, active: undefined, slot }
      guessed = holder
    }
  }

  /** Imports a session that an external program wrote only to the public `sessions` table. */
  async importSession(row: PublicRow, call: Call): Promise<Session> {
    const operation = this.#runtime.newId()
    const found = sessionFromPublicRow(row)
    for (;;) {
      const { requested, active, slot: seen } = await this.#readSnapshot(found, undefined, call)
      if (requested) return requested.session
      const isReplaced = found.status === 'active' && active !== undefined && this.#usesSlot
      const session = isReplaced ? endedBySuccessor(found, active.session) : found
      const takesSlot = session.status === 'active' && this.#usesSlot
      const slot: SlotChange = takesSlot ? { kind: 'take', seen } : { kind: 'keep' }
      const outcome = await call.decide(() =>
        this.#tables.decide({ to: { session, startedBy: operation }, slot }),
      )
      if (outcome.kind === 'applied') return session
    }
  }

  /** Each user has at most one active session, unless the policy is `allow`. */
  get #usesSlot(): boolean {
    return this.#rules.policy !== 'allow'
  }
}

function isActiveRow(row: AuthorityRow): row is AuthorityRow & TrackedSession<ActiveSession> {
  return isActive(row)
}

/**
 * Builds a session from a row that an external program wrote. Its version is high enough for the next derived
 * write to overwrite that row.
 */
function sessionFromPublicRow(row: PublicRow): Session {
  const writtenAtMs = Math.floor(row.writtenAtUs / 1000)
  const startedAtMs = row.startedAtMs ?? writtenAtMs
  const fields = {
    sessionId: row.sessionId,
    userId: row.userId,
    region: row.region ?? UNKNOWN_REGION,
    startedAtMs,
    epoch: 0,
    version: Math.max(1, (row.version ?? 0) + 1, row.writtenAtUs - startedAtMs * 1000 + 1),
  }
  if (row.status === 'active') return { ...fields, status: 'active' }
  return {
    ...fields,
    status: row.status === 'expired' ? 'expired' : 'exited',
    exitedAtMs: Math.max(startedAtMs, row.exitedAtMs ?? writtenAtMs),
  }
}

/** An imported session must have ended by the time the session in the slot started. */
function endedBySuccessor(session: ActiveSession, successor: ActiveSession): EndedSession {
  return {
    ...session,
    status: 'exited',
    exitedAtMs: Math.max(session.startedAtMs, successor.startedAtMs),
  }
}
