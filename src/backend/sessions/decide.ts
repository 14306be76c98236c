import { assert } from '../../base/errors.ts'
import { RegionFullError } from './errors.ts'
import {
  type ActiveSession,
  type EndedSession,
  isUserId,
  type Session,
  type SessionRules,
} from './session.ts'

/**
 * The decisions about sessions, as pure functions of what the store holds. A store loads the state, decides here, and
 * writes the result in one atomic step. `expiryNowMs` is the time by which expiry is judged: the time of the command minus
 * the clock doubt.
 */

/** A start as a server receives it. */
export interface StartRequest {
  /** Names the session and makes the start repeatable: a retry carries the same id. */
  readonly sessionId: string
  readonly userId: string
  /**
   * 'elsewhere' when the id came with the request, 'here' when this server generated or derived it. The store checks that
   * an id from elsewhere does not belong to another user's session.
   */
  readonly idFrom: 'here' | 'elsewhere'
  /**
   * True when the same start may have been tried before: it has an idempotency key, or another server was asked first. A
   * start that is certainly new may be written without a read where no other session can conflict with it.
   */
  readonly mayRepeat: boolean
  /** The region has no free slot: the start may return an existing session, and throws `RegionFullError` instead of creating one. */
  readonly existingOnly?: boolean
}

export interface StartCommand extends StartRequest {
  readonly region: string
  readonly nowMs: number
}

/** A session with the time of its last keep-alive, if there was one. */
export interface Seen<S extends Session = Session> {
  readonly session: S
  readonly lastSeenMs?: number
}

/** What the store holds about the user at the moment of the decision. */
export interface StartSituation {
  /** The session with the command's own id. */
  readonly own: Seen | undefined
  /** The session in the user's slot. */
  readonly active: Seen<ActiveSession> | undefined
}

type StartDecision =
  /** `ends`: the session that leaves the slot in the same step. */
  | { readonly kind: 'create'; readonly session: ActiveSession; readonly ends?: EndedSession }
  | { readonly kind: 'repeat'; readonly session: Session }
  /** The start is a repeat and its session has expired: the session ends in this step. */
  | { readonly kind: 'expire'; readonly session: EndedSession }
  | { readonly kind: 'resume'; readonly session: ActiveSession }
  | { readonly kind: 'reject'; readonly session: ActiveSession }

/** The outcome that the caller receives for each decision that returns a session. */
export const START_OUTCOMES = {
  create: 'created',
  repeat: 'repeated',
  expire: 'repeated',
  resume: 'resumed',
} as const

/** The own session comes before the slot: a retry never conflicts with its first attempt, even after the session's end. */
export function decideStart(
  { own, active }: StartSituation,
  command: StartCommand,
  expiryNowMs: number,
  rules: SessionRules,
): StartDecision {
  assert(isUserId(command.userId), 'a start carries a well-formed user id')
  if (own) {
    const expired = expireIfDue(own, expiryNowMs, rules)
    return expired ? { kind: 'expire', session: expired } : { kind: 'repeat', session: own.session }
  }
  if (!active || rules.policy === 'allow') return { kind: 'create', session: newSession(command) }
  const expired = expireIfDue(active, expiryNowMs, rules)
  if (expired) return { kind: 'create', session: newSession(command), ends: expired }
  if (rules.policy === 'replace') {
    return { kind: 'create', session: newSession(command), ends: exitSession(active.session, command.nowMs) }
  }
  return { kind: rules.policy, session: active.session }
}

function newSession({ sessionId, userId, region, nowMs, existingOnly }: StartCommand): ActiveSession {
  if (existingOnly) throw new RegionFullError(region)
  return { sessionId, userId, region, startedAtMs: nowMs, status: 'active', epoch: 0, version: 1 }
}

/** An exit is never earlier than the start, even if two servers' clocks disagree. */
function exitSession(session: ActiveSession, nowMs: number): EndedSession {
  return {
    ...session,
    status: 'exited',
    exitedAtMs: Math.max(nowMs, session.startedAtMs),
    version: session.version + 1,
  }
}

type ExitDecision =
  | { readonly kind: 'end'; readonly session: EndedSession }
  /** The session had expired before the exit came. */
  | { readonly kind: 'expire'; readonly session: EndedSession }
  | { readonly kind: 'repeat'; readonly session: EndedSession }

/** The outcome that the caller receives for each decision. An expired session had ended before the exit. */
export const EXIT_OUTCOMES = { end: 'ended', expire: 'repeated', repeat: 'repeated' } as const

export function decideExit(
  seen: Seen,
  nowMs: number,
  expiryNowMs: number,
  rules: SessionRules,
): ExitDecision {
  if (!isActive(seen)) return { kind: 'repeat', session: asEnded(seen.session) }
  const expired = expireIfDue(seen, expiryNowMs, rules)
  return expired
    ? { kind: 'expire', session: expired }
    : { kind: 'end', session: exitSession(seen.session, nowMs) }
}

type KeepAliveDecision =
  | { readonly kind: 'alive'; readonly session: ActiveSession; readonly lastSeenMs: number }
  | { readonly kind: 'expire'; readonly session: EndedSession }
  | { readonly kind: 'ended'; readonly session: EndedSession }

export function decideKeepAlive(
  seen: Seen,
  nowMs: number,
  expiryNowMs: number,
  rules: SessionRules,
): KeepAliveDecision {
  if (!isActive(seen)) return { kind: 'ended', session: asEnded(seen.session) }
  const expired = expireIfDue(seen, expiryNowMs, rules)
  if (expired) return { kind: 'expire', session: expired }
  const { session, lastSeenMs = session.startedAtMs } = seen
  return { kind: 'alive', session, lastSeenMs: Math.max(lastSeenMs, nowMs) }
}

export interface MoveCommand {
  /** The region to which the session moves. */
  readonly to: string
  /** The session moves only if it is in this region. */
  readonly from?: string
  readonly nowMs: number
}

type MoveDecision =
  | { readonly kind: 'move'; readonly session: ActiveSession }
  /** The session is there already, or has left the region `from`. */
  | { readonly kind: 'stay'; readonly session: ActiveSession }
  | { readonly kind: 'expire'; readonly session: EndedSession }
  | { readonly kind: 'ended'; readonly session: EndedSession }

export function decideMove(
  seen: Seen,
  { to, from, nowMs }: MoveCommand,
  expiryNowMs: number,
  rules: SessionRules,
): MoveDecision {
  if (!isActive(seen)) return { kind: 'ended', session: asEnded(seen.session) }
  const expired = expireIfDue(seen, expiryNowMs, rules)
  if (expired) return { kind: 'expire', session: expired }
  const { session } = seen
  const { region, epoch, version, startedAtMs, lastMove } = session
  if (region === to || (from !== undefined && region !== from)) return { kind: 'stay', session }
  const atMs = Math.max(nowMs, lastMove?.atMs ?? startedAtMs)
  const moved = { region: to, epoch: epoch + 1, version: version + 1, lastMove: { from: region, to, atMs } }
  return { kind: 'move', session: { ...session, ...moved } }
}

/** The session, unless it belongs to another user than `owner`: to a player it does not exist then. */
export function ownedBy(owner: string | undefined, seen: Seen | undefined): Seen | undefined {
  return owner === undefined || seen?.session.userId === owner ? seen : undefined
}

/** The moment at which the session expires without another keep-alive; `undefined` when sessions do not expire. */
export function expiresAtMs(seen: Seen<ActiveSession>, rules: SessionRules): number | undefined {
  if (rules.ttlMs === 0) return undefined
  const { session, lastSeenMs = 0 } = seen
  return Math.max(session.startedAtMs, lastSeenMs) + rules.ttlMs
}

/** The ended session if it has expired by `expiryNowMs`. Its end is the moment of expiry, not the moment of this call. */
export function expireIfDue(seen: Seen, expiryNowMs: number, rules: SessionRules): EndedSession | undefined {
  if (!isActive(seen)) return undefined
  const endMs = expiresAtMs(seen, rules)
  if (endMs === undefined || expiryNowMs < endMs) return undefined
  const { session } = seen
  return { ...session, status: 'expired', exitedAtMs: endMs, version: session.version + 1 }
}

export function isActive(seen: Seen): seen is Seen<ActiveSession> {
  return seen.session.status === 'active'
}

function asEnded(session: Session): EndedSession {
  assert(session.status !== 'active', 'a session that is not active has ended')
  return session
}
