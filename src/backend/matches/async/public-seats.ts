// In each queue, a player can have three public seats in which they have not moved yet. If they are the first to quit
// such a match, the seat counts for a day, unless their first turn had not come after an hour, or the rules have
// changed since the start.
import {
  isPrivate,
  isRunningWithRules,
  type Match,
  type Member,
  type RulesMatch,
  type SeatHold,
  startTimeMs,
} from '../match.ts'
import { currentMembers, departedUserIds, findMember, hasOpenSeat, updateMember } from '../roster.ts'
import { FAILED_START_MS, MAX_WAIT_FOR_OTHERS_MS, QUIT_SEAT_MS } from './async-match.ts'

/** Returns true for the matches and queues in which an idle player keeps someone else waiting. */
export function hasAsyncOpponents({
  isAsync,
  teams,
  teamSize,
}: Pick<Match, 'isAsync' | 'teams' | 'teamSize'>): boolean {
  return isAsync === true && teams * teamSize > 1
}

/** Returns true if the player has an open seat in a public asynchronous match or lobby, and has not played in it. */
export function hasUnplayedSeat(match: Match, userId: string): boolean {
  if (!hasAsyncOpponents(match) || isPrivate(match) || !hasOpenSeat(match, userId)) return false

  const member = findMember(match, userId)
  return member !== undefined && !(member.hasPlayed ?? member.moveTimesMs !== undefined)
}

/**
 * Returns the holds on the player's ended seats, including expired holds.
 * A player can have had several seats in one lobby.
 */
export function seatHolds(match: Match, userId: string): SeatHold[] {
  return match.members.filter((member) => member.userId === userId).flatMap(({ hold }) => hold ?? [])
}

/** Call this with the match before and after a player's move, departure or timeout. */
export function recordQuit(
  before: Match,
  after: Match,
  userId: string,
  rulesDigest: string | undefined,
  nowMs: number,
): Match {
  const member = findMember(after, userId)
  if (!member || !hasUnplayedSeat(before, userId) || hasOpenSeat(after, userId)) return after

  const hasOtherRules = isRunningWithRules(before) && before.rulesDigest !== rulesDigest
  if (hasOtherRules || isExcused(before, member, nowMs)) return after
  return updateMember(after, member, { hold: { untilMs: member.joinedAtMs + QUIT_SEAT_MS, rulesDigest } })
}

/** A timer that ends a player's seat or turn means that their time ran out. */
export function recordTimer(
  before: Match,
  after: Match,
  rulesDigest: string | undefined,
  nowMs: number,
): Match {
  let next = after
  for (const userId of before.turn ?? []) {
    next = recordQuit(before, next, userId, rulesDigest, nowMs)
    const member = hasUnplayedSeat(next, userId) && findMember(next, userId)
    if (member && !next.turn?.includes(userId)) next = updateMember(next, member, { hasMissedTurn: true })
  }
  return next
}

/** Records a move. `before` is the match without the move, and `after` is the match that the rules returned. */
export function recordMove(
  before: RulesMatch,
  after: Match,
  userId: string,
  rulesDigest: string | undefined,
  nowMs: number,
): Match {
  const member = hasUnplayedSeat(before, userId) && findMember(after, userId)
  if (!member) return after
  if (isRunningWithRules(after) && !member.departure)
    return updateMember(after, member, { hasPlayed: countsAsPlaying(before, after, userId) })

  // Only the rules can tell a resignation from the last move of a game in which everyone moves once.
  return isLastToMove(before, userId) ? after : recordQuit(before, after, userId, rulesDigest, nowMs)
}

/** Any member's ticket can have made a waiting lobby's start fail, so all of them become suspects. */
export function recordFailedStart(lobby: Match, nowMs: number): Match {
  return currentMembers(lobby).reduce(
    (next, member) => updateMember(next, member, { failedStartAtMs: nowMs }),
    lobby,
  )
}

export function isSuspect({ failedStartAtMs = -Infinity }: Member, nowMs: number): boolean {
  return Math.abs(nowMs - failedStartAtMs) < FAILED_START_MS
}

function isExcused(match: Match, { userId, joinedAtMs, hasMissedTurn }: Member, nowMs: number): boolean {
  if (currentMembers(match).length === 1 || departedUserIds(match).length > 0) return true

  // The others keep their seats in a lobby, but repeated visits would fill its roster, and it would expire.
  const visits = match.members.filter((one) => one.userId === userId && !one.departure?.isRemoved)
  if (match.status === 'lobby' && visits.length === 1) return true

  const hasTurn = match.turn?.includes(userId)
  // If time in the lobby counted, a player could wait there, and walk out on each stranger who arrives.
  return !hasTurn && !hasMissedTurn && nowMs - (startTimeMs(match) ?? joinedAtMs) >= MAX_WAIT_FOR_OTHERS_MS
}

function isLastToMove(match: Match, userId: string): boolean {
  return currentMembers(match).every((one) => one.userId === userId || !hasUnplayedSeat(match, one.userId))
}

/**
 * Rules omit `turn` for a move such as a chat message or a draw offer. In a simultaneous turn, they also omit it until
 * everyone has moved, so the two cannot be told apart there.
 */
function countsAsPlaying({ turn = [], openTurn }: RulesMatch, after: RulesMatch, userId: string): boolean {
  const isSimultaneous = turn.length > 1 && turn.includes(userId)
  return isSimultaneous || after.turn === undefined || after.openTurn !== openTurn
}
