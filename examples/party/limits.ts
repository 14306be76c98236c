// The page imports only types from the rules, so the values that both need are here.
export const MIN_PLAYERS = 5
/** The queue has two more seats: one for the TV, and one for a newcomer who replaces a player who is away. */
export const MAX_PLAYERS = 8
export const MAX_NAME_LENGTH = 12
export const MAX_MESSAGE_LENGTH = 120
