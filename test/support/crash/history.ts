/** The recorded requests and responses, and the final state of the servers. */

export interface ReportedSession {
  readonly sessionId: string
  readonly userId: string
  readonly region: string
  readonly startedAt: string
  readonly status: string
  readonly exitedAt?: string
  readonly hasRelocated?: boolean
}

/** The call got no response or a 503, so it may or may not have taken effect. */
interface NoResponse {
  readonly kind: 'unanswered'
  readonly reason: string
}

/** A response that no server or network failure can justify. */
interface InvalidResponse {
  readonly kind: 'wrong'
  readonly what: string
}

export type StartOutcome =
  | { readonly kind: 'answered'; readonly created: boolean; readonly session: ReportedSession }
  | NoResponse
  | InvalidResponse

export type ExitOutcome =
  | { readonly kind: 'answered'; readonly userId: string; readonly exitedAt: string }
  /** A 404 for a session that a server returned earlier. */
  | { readonly kind: 'unknown' }
  | NoResponse
  | InvalidResponse

interface CallInfo {
  readonly userId: string
  readonly server: string
  /** All clients share one monotonic clock, so times are comparable across calls. */
  readonly startedMs: number
  readonly endedMs: number
}

export interface StartCall extends CallInfo {
  readonly kind: 'start'
  readonly key?: string
  readonly outcome: StartOutcome
}

export interface ExitCall extends CallInfo {
  readonly kind: 'exit'
  readonly sessionId: string
  readonly outcome: ExitOutcome
}

export type Call = StartCall | ExitCall

/** The final state, read after all servers have recovered and all changes have stopped. */
export interface Found {
  /** The sessions in each user's list, by user ID. */
  readonly listed: ReadonlyMap<string, readonly ReportedSession[]>
  /** The results of individual lookups, by session ID. A 404 is stored as undefined. */
  readonly lookedUp: ReadonlyMap<string, ReportedSession | undefined>
}

/**
 * - `lost`: acknowledged data is missing.
 * - `changed`: data differs from what was acknowledged.
 * - `doubled`: there are more sessions than the starts can explain.
 * - `wrong`: a response is invalid.
 */
export const VIOLATION_KINDS = ['lost', 'changed', 'doubled', 'wrong'] as const
export type ViolationKind = (typeof VIOLATION_KINDS)[number]

export interface Violation {
  readonly kind: ViolationKind
  readonly userId: string
  readonly what: string
}
