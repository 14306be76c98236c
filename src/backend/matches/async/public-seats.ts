// Strangers can wait for days for a player who takes a seat in a public asynchronous match and never plays. This file
// records who has played, and who gave up a seat without playing. `matchmaking/player-history.ts` limits both.
import { isPrivate, isRunningWithRules, type Match, type Member, type RulesMatch } from '../match.ts'
import { currentMembers, departedUserIds, findMember, hasOpenSeat, updateMember } from '../roster.ts'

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
  return wouldGiveUp(match, userId) ? updateSeat(match, userId, { gaveUpAtMs: nowMs }) : match
}

/** Records a move. `before` is the match without the move, and `after` is the match that the rules returned. */
export function recordMove(before: RulesMatch, after: Match, userId: string, nowMs: number): Match {
  if (!hasUnplayedSeat(before, userId)) return after

  if (isRunningWithRules(after) && hasOpenSeat(after, userId)) {
    // Rules omit `turn` for a move such as a chat message or a draw offer.
    const startsTurn = after.turn === undefined || after.openTurn !== before.openTurn
    return updateSeat(after, userId, { hasPlayed: startsTurn })
  }

  // Only the rules can tell a resignation from the last move of a game in which everyone moves once.
  const isLastToMove = currentMembers(before).every((one) => one.userId === userId || hasSentMove(one))
  return isLastToMove ? after : recordIfEnded(before, after, userId, nowMs)
}

/** A timer that ends a player's seat during their turn means that their time ran out. */
export function recordTimer(before: RulesMatch, after: Match, nowMs: number): Match {
  return (before.turn ?? []).reduce((match, userId) => recordIfEnded(before, match, userId, nowMs), after)
}

function recordIfEnded(before: Match, after: Match, userId: string, nowMs: number): Match {
  return wouldGiveUp(before, userId) && !hasOpenSeat(after, userId)
    ? updateSeat(after, userId, { gaveUpAtMs: nowMs })
    : after
}

/** A player is excused if nobody else is waiting, or if someone else has already left the running match. */
function wouldGiveUp(match: Match, userId: string): boolean {
  return (
    hasUnplayedSeat(match, userId) && currentMembers(match).length > 1 && departedUserIds(match).length === 0
  )
}

function hasSentMove({ moveTimesMs }: Member): boolean {
  return moveTimesMs !== undefined
}

function updateSeat(match: Match, userId: string, changes: Partial<Member>): Match {
  const member = findMember(match, userId)
  return member ? updateMember(match, member, changes) : match
}
