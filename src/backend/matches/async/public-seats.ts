// A player can have three public seats in which they have not moved yet. If they are the first to quit such a match, the seat
// counts for a day, unless they had waited an hour for another player, or the queue's rules have changed since.
import {
  isActive,
  isPrivate,
  isRunningWithRules,
  type Match,
  type RulesMatch,
  type SeatHold,
  startTimeMs,
} from '../match.ts'
import { currentMembers, departedUserIds, findMember, hasOpenSeat, updateMember } from '../roster.ts'
import { MAX_WAIT_FOR_OTHERS_MS, QUIT_SEAT_MS } from './async-match.ts'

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

/** Returns the holds on the player's ended seats, including expired holds. A player can have had several seats in one lobby. */
export function seatHolds(match: Match, userId: string): SeatHold[] {
  return match.members
    .filter((member) => member.userId === userId && (member.departure || !isActive(match)))
    .flatMap(({ hold }) => hold ?? [])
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

  const isFirstToQuit = currentMembers(before).length > 1 && departedUserIds(before).length === 0
  const waitedMs = before.turn?.includes(userId) ? 0 : nowMs - (startTimeMs(before) ?? member.joinedAtMs)
  if (!isFirstToQuit || waitedMs >= MAX_WAIT_FOR_OTHERS_MS) return after
  return updateMember(after, member, { hold: { untilMs: member.joinedAtMs + QUIT_SEAT_MS, rulesDigest } })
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
  const isLastToMove = currentMembers(before).every(
    (one) => one.userId === userId || !hasUnplayedSeat(before, one.userId),
  )
  return isLastToMove ? after : recordQuit(before, after, userId, rulesDigest, nowMs)
}

/**
 * Any member's ticket can have made a waiting lobby's start fail, and could do so in a loop. Their seats therefore keep
 * counting, but only for as long as they would against an idle opponent. A member who waited alone cost nobody a seat.
 */
export function recordFailedStart(lobby: Match, rulesDigest: string | undefined, nowMs: number): Match {
  const hold = { untilMs: nowMs + MAX_WAIT_FOR_OTHERS_MS, rulesDigest }
  const members = currentMembers(lobby)
  const held = members.length > 2 ? members : members.slice(1)
  return held.reduce((next, member) => updateMember(next, member, { hold }), lobby)
}

/**
 * Rules omit `turn` for a move such as a chat message or a draw offer. In a simultaneous turn, they also omit it until
 * everyone has moved, so the two cannot be told apart there.
 */
function countsAsPlaying({ turn = [], openTurn }: RulesMatch, after: RulesMatch, userId: string): boolean {
  const isSimultaneous = turn.length > 1 && turn.includes(userId)
  return isSimultaneous || after.turn === undefined || after.openTurn !== openTurn
}
