import { RulesThrottledError } from '../errors.ts'
import { hasStarted, isActive, type Match, type Member } from '../match.ts'
import { currentMembers, findMember, updateMember } from '../roster.ts'
import type { MatchClock } from '../rules/match-clock.ts'
import type { RulesEngine } from '../rules/rules-engine.ts'

export const DEFAULT_AWAY_MS = 10_000
/**
 * Limits the writes that a player can cause by reconnecting. The time is in the row, so the limit holds across servers.
 */
const MIN_CONNECT_INTERVAL_MS = 2_000

export type PresenceChange =
  | { readonly type: 'connected'; readonly userId: string; readonly server: string }
  | { readonly type: 'disconnected' | 'away'; readonly userId: string }

export interface PresenceDeps {
  readonly rules: Pick<RulesEngine, 'notifyPresence'>
  readonly clock: MatchClock
}

/**
 * A game server knows for itself who is connected, so its match has presence only until the start.
 * An asynchronous match has none.
 */
export function hasPresence(match: Match): boolean {
  return isActive(match) && !match.isAsync && !(match.hosting && hasStarted(match))
}

export function awayUserIds(match: Match): string[] {
  return hasPresence(match) ? currentMembers(match).flatMap(({ userId, away }) => (away ? userId : [])) : []
}

/** Returns the members whose socket, according to the row, is on some server. */
export function connectedMembers(match: Match): (Member & { readonly server: string })[] {
  return currentMembers(match).filter(
    (member): member is Member & { server: string } => member.server !== undefined && !member.isDisconnected,
  )
}

export function canRecordConnection({ connectedAtMs = -Infinity }: Member, nowMs: number): boolean {
  // A time from a server whose clock is far ahead must not block the member.
  return Math.abs(nowMs - connectedAtMs) >= MIN_CONNECT_INTERVAL_MS
}

/** Changes nothing while the rules are throttled, because they would miss the event. */
export function changePresence(
  { rules, clock }: PresenceDeps,
  match: Match,
  change: PresenceChange,
  nowMs: number,
): Match {
  const member = findMember(match, change.userId)
  if (!member || member.departure || !hasPresence(match)) return match

  // A pause is derived from the members' servers, so it must be saved before they change.
  const fields = changedFields(member, change, nowMs)
  const changed = updateMember(clock.settleIfPaused(match, nowMs), member, fields)
  if (fields.away === member.away) return changed

  try {
    return rules.notifyPresence(changed, member.userId, nowMs)
  } catch (error) {
    if (error instanceof RulesThrottledError) return match
    throw error
  }
}

function changedFields(member: Member, change: PresenceChange, nowMs: number): Partial<Member> {
  if (change.type !== 'connected')
    return { isDisconnected: true, away: change.type === 'away' || member.away }

  const { server, isDisconnected, joinedAtMs, connectedAtMs = joinedAtMs } = member
  return {
    server: change.server,
    connectedAtMs: nowMs,
    previousConnection: server === undefined || isDisconnected ? undefined : { server, connectedAtMs },
    isDisconnected: undefined,
    away: undefined,
  }
}
