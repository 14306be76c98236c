import { v5 } from 'uuid'

/** What a session is, how its id and its user's id look, and the rules that all servers of one store share. */

/** A session's move from one region to another. */
export interface Move {
  readonly from: string
  readonly to: string
  readonly atMs: number
}

/** The region of sessions whose row names none: another program wrote it. */
export const UNKNOWN_REGION = 'unknown'

/** A session keeps so many of its last moves. */
export const MAX_MOVES_KEPT = 20

/** `version` is 1 at the start and grows by one with each decision about the session. */
interface SessionFacts {
  readonly sessionId: string
  readonly userId: string
  readonly region: string
  readonly startedAtMs: number
  /** The number of moves to another region. */
  readonly epoch: number
  readonly version: number
  /** Absent until the session moves. */
  readonly lastMove?: Move
}

export interface ActiveSession extends SessionFacts {
  readonly status: 'active'
}

export interface EndedSession extends SessionFacts {
  readonly status: 'exited' | 'expired'
  readonly exitedAtMs: number
}

export type Session = ActiveSession | EndedSession
export type SessionStatus = Session['status']

export const SESSION_STATUSES: readonly SessionStatus[] = ['active', 'exited', 'expired']

/** The namespace never changes: another one would give every idempotency key another session. */
const KEYED_SESSIONS_NAMESPACE = '6f1d1c1e-52c2-4f0b-9f0d-3c1a5a3b7e55'

/** The id of the session that an idempotency key names. All servers derive the same one, so a retry may reach any of them. */
export function sessionIdForKey(userId: string, idempotencyKey: string): string {
  return v5(JSON.stringify([userId, idempotencyKey]), KEYED_SESSIONS_NAMESPACE)
}

const UUID = /^[0-9a-f]{8}-[0-9a-f]{4}-[1-8][0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/

export function isSessionId(text: string): boolean {
  return UUID.test(text)
}

const RANDOM_UUID = /^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/

/** Whether a server may have generated the id at random. Ids derived from a key have version 5 and never match. */
export function isRandomSessionId(text: string): boolean {
  return RANDOM_UUID.test(text)
}

/** In code points, as JSON Schema counts them. */
export const MAX_USER_ID_LENGTH = 128

/** A lone surrogate is refused: UTF-8, and with it every store, would turn it into another user's id. */
export function isUserId(text: string): boolean {
  return text.length > 0 && !isLongerThanUserId(text) && text.isWellFormed()
}

/** A code point takes one or two UTF-16 code units; only lengths in between need counting. */
export function isLongerThanUserId(text: string): boolean {
  if (text.length <= MAX_USER_ID_LENGTH) return false
  return text.length > 2 * MAX_USER_ID_LENGTH || Array.from(text).length > MAX_USER_ID_LENGTH
}

/** What a start does when its user already has an active session: return it, refuse, end it, or start a second one. */
export const SESSION_POLICIES = ['resume', 'reject', 'replace', 'allow'] as const
export type SessionPolicy = (typeof SESSION_POLICIES)[number]

/** Stored with the data, so that no server of one store runs by other rules. */
export interface SessionRules {
  readonly policy: SessionPolicy
  /** A session expires after this long without a keep-alive. 0: sessions do not expire. */
  readonly ttlMs: number
}

export const DEFAULT_RULES: SessionRules = { policy: 'resume', ttlMs: 0 }

export function sameRules(one: SessionRules, other: SessionRules): boolean {
  return one.policy === other.policy && one.ttlMs === other.ttlMs
}

/** The rules as the environment variables that set them. */
export function describeRules({ policy, ttlMs }: SessionRules): string {
  return `ACTIVE_SESSION_POLICY=${policy} SESSION_TTL_SECONDS=${ttlMs / 1000}`
}
