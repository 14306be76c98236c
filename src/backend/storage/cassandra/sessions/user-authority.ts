import type { Runtime } from '../../../../base/runtime-port.ts'
import { isActive, type TrackedSession } from '../../../sessions/decide.ts'
import type { Session, SessionSettings } from '../../../sessions/session.ts'
import type { Call } from '../connection/call.ts'
import type { KeepAlives } from './keep-alives.ts'
import { writeOwners } from './session-owners.ts'
import type {
  AuthorityRow,
  Decision,
  DecisionOutcome,
  PublicRow,
  ReadLevel,
  Slot,
  SlotChange,
  TablePort,
  UserView,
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

/**
 * Changes a user's sessions in `user_sessions`, the source of truth. Each change is one conditional batch on the user's
 * partition, so the change takes effect at most once, even under contention.
 *
 * If a batch is rejected or its outcome is unknown, this class rereads the state at SERIAL consistency and reapplies
 * the session policy. Each row stores the ID of the operation that wrote it.
 * That ID shows whether the earlier batch was applied.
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
      // With `requireLatest`, a write or a SERIAL read verifies the first row, so an earlier read is as
      // good as a new one.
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
      const outcome = await this.commit({ to, ifVersion: row.session.version, slot }, call)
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
    const outcome = await this.commit(decision, call)
    return outcome.kind === 'applied' ? session : undefined
  }

  /** Sends a conditional batch. The owner rows are written in parallel, so they add no latency. */
  async commit(decision: Decision, call: Call): Promise<DecisionOutcome> {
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
