// An asynchronous match lasts for weeks, and no server follows it unless a member has it open. This file has its
// limits. `../policy.ts` compares it with a live match, `downtime.ts` keeps its clock, and `match-watchers.ts`
// delivers its changes.
import type { OpenTurn, RulesMatch } from '../match.ts'

const DAY_MS = 24 * 3_600_000

/** A player can have this many open seats, including those in lobbies. */
export const MAX_OPEN_SEATS = 50
/** Of those, this many per queue can be public seats in which the player has not played yet. */
export const MAX_UNPLAYED_SEATS = 3
/** If the player quits such a seat, it still counts until this long after it was taken. */
export const QUIT_SEAT_MS = DAY_MS
/** The longest time for which other players can tie up such a seat. */
export const MAX_WAIT_FOR_OTHERS_MS = 3_600_000
/** For this long after a waiting lobby's start has failed, its members are the suspects if another start fails. */
export const FAILED_START_MS = DAY_MS
/** A match expires this long after a player's last event. */
export const MAX_IDLE_MS = 30 * DAY_MS
export const MAX_DURATION_MS = 365 * DAY_MS
/** The most that pauses add to `MAX_DURATION_MS`. A match whose timer keeps failing could otherwise outlive its log. */
const MAX_EXTENSION_MS = 60 * DAY_MS

/**
 * How long the store keeps a match after its last write, and a reminder after its due time, unless its handler
 * shortens that.
 */
export const ASYNC_MATCH_TTL_MS = 60 * DAY_MS
/**
 * For rows that must outlive the longest match although they are not rewritten with it, such as tickets and log chunks.
 */
export const LONG_TTL_MS = 460 * DAY_MS

/** Postpones the expiry of an asynchronous match after a player's event. Its clock must be settled. */
export function postponeExpiry(match: RulesMatch): RulesMatch {
  if (!match.isAsync) return match

  const { startedAtMs, clock } = match
  const latestMs = startedAtMs + Math.min(clock.pausedMs, MAX_EXTENSION_MS) + MAX_DURATION_MS
  return { ...match, expiresAtMs: Math.min(clock.settledAtMs + MAX_IDLE_MS, latestMs) }
}

/** Records a new turn, which makes a notification due. */
export function openTurn(match: RulesMatch, turn: OpenTurn): RulesMatch {
  return match.isAsync ? { ...match, openTurn: turn } : match
}
