// Strangers can wait for days for a player who takes a seat in a public asynchronous match and never plays. This file
// records who has played, and who gave up a seat without playing. `matchmaking/player-history.ts` limits both.
import { isPrivate, isRunningWithRules, type Match, type Member, type RulesMatch } from '../match.ts'
import {
  addMember,
  currentMembers,
  departedUserIds,
  findMember,
  hasOpenSeat,
  leaveMatch,
  updateMember,
} from '../roster.ts'
import { IDLE_TURN_MS } from './async-match.ts'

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
  return member !== undefined && !(member.hasPlayed ?? hasSentMove(member))
}

/** Call this before a player leaves voluntarily. */
export function recordLeave(match: Match, userId: string, nowMs: number): Match {
  return recordGivingUp(match, match, userId, nowMs)
}

/** Records a move. `before` is the match without the move, and `after` is the match that the rules returned. */
export function recordMove(before: RulesMatch, after: Match, userId: string, nowMs: number): Match {
  if (!hasUnplayedSeat(before, userId)) return after

  if (isRunningWithRules(after) && hasOpenSeat(after, userId)) {
    const changes = countsAsPlaying(before, after, userId)
      ? { hasPlayed: true, gaveUpAtMs: undefined }
      : { hasPlayed: false }
    return updateSeat(after, userId, changes)
  }

  // Only the rules can tell a resignation from the last move of a game in which everyone moves once.
  const isLastToMove = currentMembers(before).every(
    (one) => one.userId === userId || !hasUnplayedSeat(before, one.userId),
  )
  return isLastToMove ? after : recordGivingUp(before, after, userId, nowMs)
}

/** A timer that ends a player's seat during their turn means that their time ran out. */
export function recordTimer(before: RulesMatch, after: Match, nowMs: number): Match {
  const timedOut = (before.turn ?? []).filter((id) => wouldGiveUp(before, id) && !hasOpenSeat(after, id))
  return markGivenUp(after, timedOut, nowMs)
}

/**
 * Handles a waiting lobby whose start failed because of an unknown player. Everyone who may have cost another player a
 * seat gives up their own, which excludes a member who waited alone. The newcomer is excused if the lobby starts later.
 */
export function replaceWaitingMembers(lobby: Match, newcomer: Member): Match {
  const nowMs = newcomer.joinedAtMs
  const waiting = currentMembers(lobby).map(({ userId }) => userId)
  const suspects = waiting.length > 1 ? [...waiting, newcomer.userId] : [newcomer.userId]

  const marked = markGivenUp(addMember(lobby, newcomer), suspects, nowMs)
  return waiting.reduce((next, userId) => leaveMatch(next, userId, nowMs, true), marked)
}

/**
 * Rules omit `turn` for a move such as a chat message or a draw offer. In a simultaneous turn, they also omit it until
 * everyone has moved, so the two cannot be told apart there.
 */
function countsAsPlaying({ turn = [], openTurn }: RulesMatch, after: RulesMatch, userId: string): boolean {
  const isSimultaneous = turn.length > 1 && turn.includes(userId)
  return isSimultaneous || after.turn === undefined || after.openTurn !== openTurn
}

/**
 * Counts the seat that a player is ending against them, or against the idle players for whom they have waited. A player
 * who has played cannot blame anyone, because that would not even cost them a seat for an hour.
 */
function recordGivingUp(before: Match, after: Match, userId: string, nowMs: number): Match {
  if (!wouldGiveUp(before, userId)) return after

  const idle = idleUserIds(before, nowMs)
  return markGivenUp(after, idle.length > 0 && !idle.includes(userId) ? idle : [userId], nowMs)
}

function idleUserIds(match: Match, nowMs: number): string[] {
  if (!isRunningWithRules(match) || nowMs - (match.openTurn?.atMs ?? nowMs) < IDLE_TURN_MS) return []
  return (match.turn ?? []).filter((userId) => hasUnplayedSeat(match, userId))
}

/** A player is excused if nobody else is waiting, or if someone else has already left the running match. */
function wouldGiveUp(match: Match, userId: string): boolean {
  if (!hasUnplayedSeat(match, userId) || currentMembers(match).length === 1) return false
  if (match.status !== 'lobby') return departedUserIds(match).length === 0

  // The others keep their seats in a lobby, but repeated visits would fill its roster, and it would expire.
  const visits = match.members.filter((member) => member.userId === userId && !member.departure?.isRemoved)
  return visits.length > 1
}

function markGivenUp(match: Match, userIds: readonly string[], nowMs: number): Match {
  return userIds.reduce((next, userId) => updateSeat(next, userId, { gaveUpAtMs: nowMs }), match)
}

function hasSentMove({ moveTimesMs }: Member): boolean {
  return moveTimesMs !== undefined
}

function updateSeat(match: Match, userId: string, changes: Partial<Member>): Match {
  const member = findMember(match, userId)
  return member ? updateMember(match, member, changes) : match
}
