import { assert } from '../../base/errors.ts'
import { ActiveSessionExistsError, RegionFullError } from './errors.ts'
import {
  type ActiveSession,
  type EndedSession,
  isUserId,
  type Session,
  type SessionSettings,
} from './session.ts'

/**
 * The session state machine, as pure functions. A store loads the current state, calls a `decide*` function,
 * and writes the result atomically. Expiry is checked against `expiryNowMs`, which is the command's time,
 * or 0 while expiry is paused.
 */

/** A request to start a session. */
export interface StartRequest {
  /** The ID of the session to create. A retry sends the same ID, which makes the request idempotent. */
  readonly sessionId: string
  readonly userId: string
  /**
   * 'here' if this server generated or derived the ID, or 'elsewhere' if the ID came with the request. For
   * 'elsewhere', the store verifies that the ID does not belong to another user's session.
   */
  readonly idFrom: 'here' | 'elsewhere'
  /**
   * True if this request may be a retry, because it has an idempotency key or was first sent to another server. If the
   * flag is false and no other session can conflict, the store may skip the read before the write.
   */
  readonly mayRepeat: boolean
  /**
   * True if the region is full. The request can still return an existing session. If it would create a session, it
   * throws `RegionFullError`.
   */
  readonly existingOnly?: boolean
}

export interface StartCommand extends StartRequest {
  readonly region: string
  readonly nowMs: number
}

/** A session and the time of its last keep-alive, if any. A socket's keep-alive can be dated in the future. */
export interface TrackedSession<S extends Session = Session> {
  readonly session: S
  readonly lastSeenMs?: number
}

/** The stored sessions that determine the outcome of a start request. */
export interface StartState {
  /** The session with the requested ID, or undefined if that session does not exist yet. */
  readonly requested: TrackedSession | undefined
  /** The user's active session, or undefined if the user has no active session. */
  readonly active: TrackedSession<ActiveSession> | undefined
}

export type StartDecision =
  /** `sessionToEnd` is the user's previous session. If it is set, the same atomic write must end that session. */
  | { readonly kind: 'create'; readonly session: Session; readonly sessionToEnd?: EndedSession | undefined }
  | { readonly kind: 'repeat'; readonly session: Session }
  /** The request is a retry, but its session has expired and must be marked as ended. */
  | { readonly kind: 'expire'; readonly session: EndedSession }
  | { readonly kind: 'resume'; readonly session: ActiveSession }
  | { readonly kind: 'reject'; readonly session: ActiveSession }

export interface StartResult {
  readonly outcome: 'created' | 'repeated' | 'resumed'
  readonly session: Session
  /** The user's previous session. Set only if this request replaced that session or found that it had expired. */
  readonly ended?: EndedSession
}

/** Returns what the caller sees once the decision is stored. Throws if the session policy rejects the request. */
export function toStartResult(decision: StartDecision): StartResult {
  const { kind, session } = decision
  if (kind === 'reject') throw new ActiveSessionExistsError(session)
  if (kind !== 'create') return { outcome: kind === 'resume' ? 'resumed' : 'repeated', session }
  return { outcome: 'created', session, ...(decision.sessionToEnd && { ended: decision.sessionToEnd }) }
}

/**
 * Decides the outcome of a start request. Retries are detected before the session policy is applied. A retry therefore
 * always returns the original session, even if that session has ended.
 */
export function decideStart(
  { requested, active }: StartState,
  command: StartCommand,
  expiryNowMs: number,
  settings: SessionSettings,
): StartDecision {
  assert(isUserId(command.userId), 'a start request must have a valid user ID')
  if (requested) {
    const expiredSession = expireIfDue(requested, expiryNowMs, settings)
    return expiredSession
      ? { kind: 'expire', session: expiredSession }
      : { kind: 'repeat', session: requested.session }
  }
  if (!active || settings.policy === 'allow') return { kind: 'create', session: newSession(command) }
  const expiredSession = expireIfDue(active, expiryNowMs, settings)
  if (expiredSession) return { kind: 'create', session: newSession(command), sessionToEnd: expiredSession }
  if (settings.policy === 'replace') {
    return {
      kind: 'create',
      session: newSession(command),
      sessionToEnd: exitSession(active.session, command.nowMs),
    }
  }
  return { kind: settings.policy, session: active.session }
}

export function newSession({ sessionId, userId, region, nowMs, existingOnly }: StartCommand): ActiveSession {
  if (existingOnly) throw new RegionFullError(region)
  return { sessionId, userId, region, startedAtMs: nowMs, status: 'active', epoch: 0, version: 1 }
}

/** The exit time is never earlier than the start time, even if server clocks disagree. */
export function exitSession(session: ActiveSession, nowMs: number): EndedSession {
  return {
    ...session,
    status: 'exited',
    exitedAtMs: Math.max(nowMs, session.startedAtMs),
    version: session.version + 1,
  }
}

type ExitDecision =
  | { readonly kind: 'end'; readonly session: EndedSession }
  /** The session expired before the exit request arrived. */
  | { readonly kind: 'expire'; readonly session: EndedSession }
  | { readonly kind: 'repeat'; readonly session: EndedSession }

/**
 * Maps each exit decision to the outcome that the caller sees. An expired session counts as already ended.
 */
export const EXIT_OUTCOMES = { end: 'ended', expire: 'repeated', repeat: 'repeated' } as const

export function decideExit(
  tracked: TrackedSession,
  nowMs: number,
  expiryNowMs: number,
  settings: SessionSettings,
): ExitDecision {
  if (!isActive(tracked)) return { kind: 'repeat', session: asEnded(tracked.session) }
  const expiredSession = expireIfDue(tracked, expiryNowMs, settings)
  return expiredSession
    ? { kind: 'expire', session: expiredSession }
    : { kind: 'end', session: exitSession(tracked.session, nowMs) }
}

type KeepAliveDecision =
  | { readonly kind: 'alive'; readonly session: ActiveSession; readonly lastSeenMs: number }
  | { readonly kind: 'expire'; readonly session: EndedSession }
  | { readonly kind: 'ended'; readonly session: EndedSession }

export function decideKeepAlive(
  tracked: TrackedSession,
  seenAtMs: number,
  expiryNowMs: number,
  settings: SessionSettings,
): KeepAliveDecision {
  if (!isActive(tracked)) return { kind: 'ended', session: asEnded(tracked.session) }
  const expiredSession = expireIfDue(tracked, expiryNowMs, settings)
  if (expiredSession) return { kind: 'expire', session: expiredSession }
  const { session, lastSeenMs = session.startedAtMs } = tracked
  return { kind: 'alive', session, lastSeenMs: Math.max(lastSeenMs, seenAtMs) }
}

export interface RelocationCommand {
  /** The destination region. */
  readonly to: string
  /**
   * Set for an automatic relocation, which applies only if the session is currently in this region. Any other
   * relocation makes `to` the session's home region.
   */
  readonly from?: string
  readonly nowMs: number
}

type RelocationDecision =
  | { readonly kind: 'relocate'; readonly session: ActiveSession }
  /** The session is already in the destination region, or is no longer in the `from` region. */
  | { readonly kind: 'stay'; readonly session: ActiveSession }
  | { readonly kind: 'expire'; readonly session: EndedSession }
  | { readonly kind: 'ended'; readonly session: EndedSession }

export function decideRelocation(
  tracked: TrackedSession,
  { to, from, nowMs }: RelocationCommand,
  expiryNowMs: number,
  settings: SessionSettings,
): RelocationDecision {
  if (!isActive(tracked)) return { kind: 'ended', session: asEnded(tracked.session) }
  const expiredSession = expireIfDue(tracked, expiryNowMs, settings)
  if (expiredSession) return { kind: 'expire', session: expiredSession }
  const { session } = tracked
  const { region, epoch, version, startedAtMs, lastRelocation, homeRegion = region } = session
  if (region === to || (from !== undefined && region !== from)) return { kind: 'stay', session }
  const atMs = Math.max(nowMs, lastRelocation?.atMs ?? startedAtMs)
  const relocatedFields = {
    region: to,
    epoch: epoch + 1,
    version: version + 1,
    lastRelocation: { from: region, to, atMs },
    homeRegion: from === undefined ? to : homeRegion,
  }
  return { kind: 'relocate', session: { ...session, ...relocatedFields } }
}

/**
 * Returns the session, or undefined if `owner` is set and the session belongs to another user. This keeps
 * players from seeing each other's sessions.
 */
export function ownedBy(
  owner: string | undefined,
  tracked: TrackedSession | undefined,
): TrackedSession | undefined {
  return owner === undefined || tracked?.session.userId === owner ? tracked : undefined
}

/** Returns when the session will expire unless it gets another keep-alive. Returns undefined if expiry is disabled. */
export function expiresAtMs(
  tracked: TrackedSession<ActiveSession>,
  settings: SessionSettings,
): number | undefined {
  if (settings.ttlMs === 0) return undefined
  const { session, lastSeenMs = 0 } = tracked
  return Math.max(session.startedAtMs, lastSeenMs) + settings.ttlMs
}

/**
 * Returns the session marked as expired, or undefined if the session is not due to expire. `exitedAtMs` is the time at
 * which the TTL ran out, which can be earlier than this call.
 */
export function expireIfDue(
  tracked: TrackedSession,
  expiryNowMs: number,
  settings: SessionSettings,
): EndedSession | undefined {
  if (!isActive(tracked)) return undefined
  const expiryMs = expiresAtMs(tracked, settings)
  if (expiryMs === undefined || expiryNowMs < expiryMs) return undefined
  const { session } = tracked
  return { ...session, status: 'expired', exitedAtMs: expiryMs, version: session.version + 1 }
}

export function isActive(tracked: TrackedSession): tracked is TrackedSession<ActiveSession> {
  return tracked.session.status === 'active'
}

function asEnded(session: Session): EndedSession {
  assert(session.status !== 'active', 'expected an ended session')
  return session
}
