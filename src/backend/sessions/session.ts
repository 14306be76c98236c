import { v5 } from 'uuid'

/** The session model, ID validation, and the session settings. All servers that share a store use the same settings. */

/** A session's change of region. */
export interface Relocation {
  readonly from: string
  readonly to: string
  readonly atMs: number
}

/** The maximum number of relocations in a session's history. */
export const MAX_RELOCATIONS_KEPT = 20

/** `version` starts at 1 and increases by one each time the session relocates or ends. */
interface SessionBase {
  readonly sessionId: string
  readonly userId: string
  readonly region: string
  readonly startedAtMs: number
  /** The number of times the session has relocated to another region. */
  readonly epoch: number
  readonly version: number
  /** Omitted if the session has never relocated. */
  readonly lastRelocation?: Relocation
  /** The region to return to after a failover or drain. Omitted if the session has never relocated. */
  readonly homeRegion?: string
}

export interface ActiveSession extends SessionBase {
  readonly status: 'active'
}

export interface EndedSession extends SessionBase {
  readonly status: 'exited' | 'expired'
  readonly exitedAtMs: number
}

/**
 * A player's session, as hooks and routes receive it. It has `sessionId`, `userId`, `region`, `startedAtMs` and
 * `status`. If the status is `exited` or `expired` instead of `active`, it also has `exitedAtMs`.
 */
export type Session = ActiveSession | EndedSession
export type SessionStatus = Session['status']

/** The fields that the response to an exit needs. */
export type SessionExit = Pick<EndedSession, 'sessionId' | 'userId' | 'status' | 'exitedAtMs'>

export const SESSION_STATUSES: readonly SessionStatus[] = ['active', 'exited', 'expired']

export function hasEndedBefore(session: Session, atMs: number): boolean {
  return session.status !== 'active' && session.exitedAtMs < atMs
}

/** Never change this namespace, or existing idempotency keys would map to different sessions. */
const KEYED_SESSIONS_NAMESPACE = '6f1d1c1e-52c2-4f0b-9f0d-3c1a5a3b7e55'

/** Derives a session ID from an idempotency key. Every server derives the same ID, so a retry can go to any server. */
export function sessionIdForKey(userId: string, idempotencyKey: string): string {
  return v5(JSON.stringify([userId, idempotencyKey]), KEYED_SESSIONS_NAMESPACE)
}

const UUID = /^[0-9a-f]{8}-[0-9a-f]{4}-[1-8][0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/

export function isSessionId(value: string): boolean {
  return UUID.test(value)
}

const RANDOM_UUID = /^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/

/** Returns true for a random (version 4) UUID. Returns false for an ID derived from an idempotency key (version 5). */
export function isRandomSessionId(value: string): boolean {
  return RANDOM_UUID.test(value)
}

/** The limit in Unicode code points, which is how JSON Schema measures length. */
export const MAX_USER_ID_LENGTH = 128

/**
 * Validates a user ID. Lone surrogates are rejected because UTF-8 encodes them all as U+FFFD, which could give two
 * users the same stored ID.
 */
export function isUserId(value: string): boolean {
  return value.length > 0 && !exceedsUserIdLength(value) && value.isWellFormed()
}

/**
 * A code point is one or two UTF-16 code units, so `length` usually decides the result. Code points are counted only
 * for inconclusive lengths.
 */
export function exceedsUserIdLength(value: string): boolean {
  if (value.length <= MAX_USER_ID_LENGTH) return false
  return value.length > 2 * MAX_USER_ID_LENGTH || Array.from(value).length > MAX_USER_ID_LENGTH
}

/**
 * What a start request does if the user already has an active session:
 * - `resume`: returns the active session.
 * - `reject`: fails.
 * - `replace`: ends the active session and creates a new session.
 * - `allow`: creates an additional session.
 */
export const SESSION_POLICIES = ['resume', 'reject', 'replace', 'allow'] as const
export type SessionPolicy = (typeof SESSION_POLICIES)[number]

/** The settings are saved in the store, so that every server in the cluster applies the same settings. */
export interface SessionSettings {
  readonly policy: SessionPolicy
  /** A session expires after this long without a keep-alive. 0 disables expiry. */
  readonly ttlMs: number
}

export const DEFAULT_SESSION_SETTINGS: SessionSettings = { policy: 'resume', ttlMs: 0 }

export function sameSettings(a: SessionSettings, b: SessionSettings): boolean {
  return a.policy === b.policy && a.ttlMs === b.ttlMs
}

/** Formats the settings as the environment variables that configure them. */
export function describeSettings({ policy, ttlMs }: SessionSettings): string {
  return `ACTIVE_SESSION_POLICY=${policy} SESSION_TTL_SECONDS=${ttlMs / 1000}`
}
