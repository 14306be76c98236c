// Who may send and receive a message. A conversation belongs to one match, and has that match's ID. The lobby of a
// rematch continues the conversation of the ended match, until the rematch starts.
import { hasStarted, type Match, type Member } from '../matches/match.ts'
import { currentMembers } from '../matches/roster.ts'
import { claimedMember, type TicketState } from '../matchmaking/ticket.ts'

/** Without an end, a stranger could keep writing to a former opponent. */
export const CHAT_AFTER_END_MS = 5 * 60_000

export function conversationId(match: Match): string {
  return (!hasStarted(match) && match.lobby?.rematch?.endedMatchId) || match.matchId
}

/** Returns each member who can still chat once. A later match's entry wins, because it names their current server. */
export function conversationMembers(matches: readonly Match[], nowMs: number): Member[] {
  const members = matches
    .filter((match) => match.status !== 'ended' || nowMs < match.endedAtMs + CHAT_AFTER_END_MS)
    .flatMap(currentMembers)
  return [...new Map(members.map((member) => [member.userId, member])).values()]
}

/**
 * Returns true if the player's latest ticket still leads to the conversation. An ended match lists Ann forever, so only
 * her ticket shows that she has moved on to a queue, another match, or a rematch that has started.
 */
export function isInConversation({ ticket, match }: TicketState, id: string): boolean {
  const member = claimedMember(ticket, match)
  if (ticket.request?.rematchOf !== id)
    return match?.matchId === id && member !== undefined && !member.departure

  const hasPlayedRematch = match && member && hasStarted(match) && !member.departure?.isFromLobby
  return !hasPlayedRematch
}
