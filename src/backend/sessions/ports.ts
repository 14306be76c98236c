import type { Deadline } from '../../base/runtime-port.ts'
import type { MoveCommand, StartCommand } from './decide.ts'
import type { ActiveSession, EndedSession, Move, Session, SessionStatus } from './session.ts'

export interface StartResult {
  readonly outcome: 'created' | 'repeated' | 'resumed'
  readonly session: Session
  /** The session that held the user's slot before: it was replaced, or had expired. */
  readonly ended?: EndedSession
}

export interface ExitResult {
  /** 'ended' when this call ended the session, 'repeated' when it had ended before, also by expiry. */
  readonly outcome: 'ended' | 'repeated'
  readonly session: EndedSession
}

export interface KeepAliveResult {
  /** The current state; the session may have ended. */
  readonly session: Session
  /** When the session expires without another keep-alive. Absent when sessions do not expire. */
  readonly expiresAtMs?: number
}

export interface MoveResult {
  /** False when the session had ended, was there already, or was not in the region `from`. */
  readonly hasMoved: boolean
  /** The current state. */
  readonly session: Session
}

/** A cursor in a list: the last session of the previous page. Sessions that start or end meanwhile do not shift it. */
export interface ListPosition {
  readonly startedAtMs: number
  readonly sessionId: string
}

export interface SessionPage {
  readonly sessions: readonly Session[]
  /** Absent on the last page. A page may be short, or even empty, and not be the last. */
  readonly next?: ListPosition
}

export interface UserSessionsQuery {
  readonly userId: string
  readonly status?: SessionStatus
  readonly nowMs: number
  readonly limit: number
  readonly after?: ListPosition
}

export interface ActiveSessionsQuery {
  readonly region: string
  readonly nowMs: number
  readonly limit: number
  readonly after?: ListPosition
}

/** One step of a sweep through a region's active sessions. */
export interface ExpiryQuery {
  readonly region: string
  readonly nowMs: number
  /** Sessions that expired more recently are skipped. */
  readonly graceMs: number
  readonly limit: number
  readonly after?: ListPosition
}

export interface ExpiryStep {
  readonly expired: number
  /** Absent after the last step. */
  readonly next?: ListPosition
}

/**
 * Stores sessions. Every promise settles by the deadline: with a durable answer, or with an `OperatingError`. Every method
 * that reads an expired session ends it first. All stores pass `test/contract/session-store-contract.ts`.
 */
export interface SessionStore {
  /** Creates, repeats or resumes by `decideStart`, atomically per user across all servers. Rejects when the policy says so. */
  start(command: StartCommand, deadline: Deadline): Promise<StartResult>
  /** Ends the session, by `decideExit`; `undefined` when there is none with this id. */
  exit(sessionId: string, nowMs: number, deadline: Deadline, owner?: string): Promise<ExitResult | undefined>
  /** Extends the session, by `decideKeepAlive`; `undefined` when there is none with this id. */
  keepAlive(
    sessionId: string,
    nowMs: number,
    deadline: Deadline,
    owner?: string,
  ): Promise<KeepAliveResult | undefined>
  /** Moves the session to another region, by `decideMove`; `undefined` when there is none with this id. */
  move(sessionId: string, command: MoveCommand, deadline: Deadline): Promise<MoveResult | undefined>
  find(sessionId: string, nowMs: number, deadline: Deadline, owner?: string): Promise<Session | undefined>
  /** The session's last moves, newest first, at most `MAX_MOVES_KEPT`. */
  listMoves(sessionId: string, deadline: Deadline): Promise<readonly Move[]>
  /** The user's sessions, newest first; same start: by descending id. */
  listOfUser(query: UserSessionsQuery, deadline: Deadline): Promise<SessionPage>
  /** The region's active sessions, newest first; same start: by descending id. */
  listActive(
    query: ActiveSessionsQuery,
    deadline: Deadline,
  ): Promise<SessionPage & { sessions: readonly ActiveSession[] }>
  /** How many sessions of the region are active. May lag behind by the writes now under way. */
  countActive(region: string, deadline: Deadline): Promise<number>
  /** Regions with active sessions. May include one whose last session has just ended. */
  activeRegions(deadline: Deadline): Promise<readonly string[]>
  expireDue(query: ExpiryQuery, deadline: Deadline): Promise<ExpiryStep>
  /** Rejects when the store could not serve a request now. */
  check(deadline: Deadline): Promise<void>
  /** Finishes the writes of earlier decisions, then closes. */
  close(): Promise<void>
}

/** What this server knows about the regions around it. */
export interface KnownRegions {
  /** True only if the region certainly has no available server. */
  isGone(region: string): boolean
}

export interface SessionEvents {
  sessionStarted(outcome: StartResult['outcome']): void
  sessionExited(outcome: ExitResult['outcome'], session: Session): void
  /** A start under `replace` ended the user's session. */
  sessionReplaced(ended: Session): void
  sessionMoved(session: Session): void
}

/** Events for metrics that a store reports itself. */
export interface StoreEvents {
  sessionExpired(): void
}
