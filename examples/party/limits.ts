// The page imports only types from the rules, so the values that both need are here.
export const MIN_PLAYERS = 5
/** `team_size` is this number plus two: a seat for the TV, and one for a newcomer who replaces an absent player. */
export const MAX_PLAYERS = 8
export const MAX_NAME_LENGTH = 12
export const MAX_MESSAGE_LENGTH = 120
