/** The longest time for which a lost change event goes unnoticed. */
const MAX_POLL_INTERVAL_MS = 100_000
/** Without a TTL, a poll writes nothing, so it is cheaper. */
const READ_ONLY_POLL_INTERVAL_MS = 30_000
/** Each poll also extends the session's TTL. With three polls per TTL, the session survives one failed poll. */
const POLLS_PER_TTL = 3
/**
 * While polls succeed, a connected session's keep-alive is at most this old. A failed poll is retried within this time.
 */
export const MAX_KEEP_ALIVE_AGE_MS = 30_000

/** Returns how often a server polls a session that has a socket there. */
export function pollIntervalMs(ttlMs: number): number {
  return ttlMs === 0 ? READ_ONLY_POLL_INTERVAL_MS : Math.min(MAX_POLL_INTERVAL_MS, ttlMs / POLLS_PER_TTL)
}

/**
 * Returns how far ahead a poll dates its keep-alive, so that rare polls do not shorten a player's time to reconnect. A
 * write when the socket closes would not do, because the server can crash.
 */
export function keepAliveLeadMs(ttlMs: number): number {
  return Math.max(0, Math.ceil(pollIntervalMs(ttlMs)) - MAX_KEEP_ALIVE_AGE_MS)
}
