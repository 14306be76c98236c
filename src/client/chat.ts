/** A message that a member of the player's lobby or match has sent with `Match.chat()`. */
export interface ChatMessage {
  /** The ID of the match. In a rematch's lobby, it is still the ID of the match that has ended. */
  readonly matchId: string
  /** The sender, who can also be this player. */
  readonly userId: string
  /** Strangers can write anything, so never render it as HTML. */
  readonly text: string
}

export interface ChatSocketMessage {
  readonly match_id: string
  readonly user_id: string
  readonly text: string
}

export function toChatMessage({ match_id: matchId, user_id: userId, text }: ChatSocketMessage): ChatMessage {
  return { matchId, userId, text }
}
