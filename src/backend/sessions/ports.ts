import type { Deadline } from '../../base/runtime-port.ts'
import type { RelocationCommand, StartCommand, StartResult } from './decide.ts'
import type {
  ActiveSession,
  EndedSession,
  Relocation,
  Session,
  SessionExit,
  SessionStatus,
} from './session.ts'

export interface ExitResult {
  /** 'ended' if this call ended the session, or 'repeated' if the session had already exited or expired. */
  readonly outcome: 'ended' | 'repeated'
  readonly session: EndedSession
}

export interface KeepAliveResult {
  /** The session's current state. The session may have ended. */
  readonly session: Session
  /** When the session will expire unless it gets another keep-alive. Omitted if expiry is disabled. */
  readonly expiresAtMs?: number
}

export interface RelocationResult {
  /**
   * False if the session had ended, was already in the destination region, or was not in the `from` region.
   */
  readonly hasRelocated: boolean
  /** The session's current state. */
  readonly session: Session
}

/**
 * A pagination cursor that identifies the last session of the previous page. The cursor stays valid even if sessions
 * start or end between requests.
 */
export interface ListPosition {
  readonly startedAtMs: number
  readonly sessionId: string
}

export interface SessionPage {
  readonly sessions: readonly Session[]
  /** Omitted on the last page. Earlier pages can be short or even empty. */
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

/** A request to check one batch of a region's active sessions for expiry. */
export interface ExpiryQuery {
  readonly region: string
  readonly nowMs: number
  /** Sessions that expired within this grace period are skipped. */
  readonly graceMs: number
  readonly limit: number
  readonly after?: ListPosition
}

export interface ExpiryStep {
  readonly expired: number
  /** Omitted after the last batch. */
  readonly next?: ListPosition
}

/** A request to scan one batch of sessions, and to delete those that ended before `endedBeforeMs`. */
export interface RetentionQuery {
  readonly endedBeforeMs: number
  /** The maximum number of sessions to scan. */
  readonly limit: number
  /** The `next` cursor of the previous batch. */
  readonly after?: string
}

export interface RetentionStep {
  readonly deleted: number
  /** Omitted after the last batch. */
  readonly next?: string
}

/**
 * Stores sessions. Before its deadline, every method either returns a durable result or rejects with an
 * `OperatingError`. If a method reads a session whose TTL has run out, it first marks the session as expired.
 *
 * `known` is the session as an earlier call returned it. It may be stale, and it lets the store skip reads.
 *
 * Every implementation must pass `test/support/contract/session-store-contract.ts`.
 */
export interface SessionStore {
  /**
   * Starts a session with `decideStart`. Starts for the same user are serialized across all servers. Rejects if the
   * policy forbids another session.
   */
  start(command: StartCommand, deadline: Deadline): Promise<StartResult>
  /** Ends a session with `decideExit`. Returns undefined if the session does not exist. */
  exit(sessionId: string, nowMs: number, deadline: Deadline, owner?: string): Promise<ExitResult | undefined>
  /**
   * Ends an active row that another backend left in an adopted table, or repeats the result of an earlier call. Returns
   * undefined if there is no such row, or if it does not belong to `owner`. Only Cassandra can have these rows.
   */
  exitAdopted?(
    sessionId: string,
    nowMs: number,
    deadline: Deadline,
    owner?: string,
  ): Promise<SessionExit | undefined>
  /**
   * Extends a session with a keep-alive dated `leadMs` after `nowMs`. Returns undefined if the session does not exist.
   */
  keepAlive(
    sessionId: string,
    nowMs: number,
    deadline: Deadline,
    owner?: string,
    known?: Session,
    leadMs?: number,
  ): Promise<KeepAliveResult | undefined>
  /** Returns the time of the last keep-alive, if the call that returned `known` had to read it. Makes no query. */
  knownKeepAliveMs?(known: Session): number | undefined
  /** Relocates a session to another region with `decideRelocation`. Returns undefined if the session does not exist. */
  relocate(
    sessionId: string,
    command: RelocationCommand,
    deadline: Deadline,
    known?: Session,
  ): Promise<RelocationResult | undefined>
  find(sessionId: string, nowMs: number, deadline: Deadline, owner?: string): Promise<Session | undefined>
  /** Returns the session's last `MAX_RELOCATIONS_KEPT` relocations, newest first. */
  listRelocations(sessionId: string, deadline: Deadline): Promise<readonly Relocation[]>
  /** Lists a user's sessions, newest first. Ties are sorted by descending ID. */
  listByUser(query: UserSessionsQuery, deadline: Deadline): Promise<SessionPage>
  /** Lists a region's active sessions, newest first. Ties are sorted by descending ID. */
  listActive(
    query: ActiveSessionsQuery,
    deadline: Deadline,
  ): Promise<SessionPage & { sessions: readonly ActiveSession[] }>
  /** Counts a region's active sessions. The count may not include writes that are in flight. */
  countActive(region: string, deadline: Deadline): Promise<number>
  /**
   * Lists the regions that have active sessions. The list may include a region whose last session just ended.
   */
  activeRegions(deadline: Deadline): Promise<readonly string[]>
  expireDue(query: ExpiryQuery, deadline: Deadline): Promise<ExpiryStep>
  /** Deletes ended sessions together with their relocations and list entries. */
  deleteEnded(query: RetentionQuery, deadline: Deadline): Promise<RetentionStep>
  /**
   * Deletes all of the user's sessions, and returns the sessions that were active. If the call fails, some sessions may
   * remain. Retry the call to delete them.
   */
  eraseUser(userId: string, deadline: Deadline): Promise<readonly ActiveSession[]>
  /** Connects the store to this server's view of the cluster. Until then, the store follows `DEFAULT_POLICY`. */
  setPolicy(storePolicy: StorePolicy): void
  /** A health check that rejects if the store cannot serve requests. */
  check(deadline: Deadline): Promise<void>
  /** Waits for pending writes, and then closes the store. */
  close(): Promise<void>
}

/** The decisions that a store leaves to its server, because they depend on the state of the cluster. */
export interface StorePolicy {
  /** Returns the time against which to check a session's expiry: `nowMs`, or 0 while no session may expire. */
  expiryNowMs(nowMs: number): number
  /** Returns whether this server scans the store for rows that need repair. */
  shouldRepair(): boolean
}

export const DEFAULT_POLICY: StorePolicy = { expiryNowMs: (nowMs) => nowMs, shouldRepair: () => true }

export type AcknowledgedSession = Pick<Session, 'sessionId' | 'userId' | 'startedAtMs'>

/** Distinguishes sessions that Gamemesh deleted on purpose from sessions that the store has lost. */
export interface DeletionMarkers {
  /**
   * Returns true if any server may have deleted the session on purpose within the last day, through an erasure or the
   * retention sweep. A deletion marker is written before or together with each deletion.
   */
  wasDeleted(session: AcknowledgedSession, deadline: Deadline): Promise<boolean>
}

/** This server's view of which regions are available. */
export interface KnownRegions {
  /** Returns true only if the region is known to have no available server. */
  isUnavailable(region: string): boolean
}

export interface SessionEvents {
  sessionStarted(outcome: StartResult['outcome'], session: Session): void
  sessionExited(outcome: ExitResult['outcome'], session: Session): void
  /** Called when a new session ends the user's previous session under the `replace` policy. */
  sessionReplaced(ended: Session): void
  sessionRelocated(session: Session): void
}

/** Events that the store emits. The store must report expiry itself, because any read can expire a session. */
export interface StoreEvents {
  sessionExpired(session: Session): void
  /** The store has skipped a record that it cannot decode. */
  recordSkipped?(name: string): void
}
