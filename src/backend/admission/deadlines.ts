// These deadlines end every wait in a queue. An ordinary request has REQUEST_TIMEOUT_SECONDS in total.

/** A player's only move in flight, in all queues together. Clients try for two minutes, so it gets another attempt. */
export const MAX_MOVE_WAIT_MS = 60_000
/** The same move, if the server has lost the store. It still waits, because the store may be back before a probe is. */
export const MAX_MOVE_WAIT_WITHOUT_STORE_MS = 3_000

/**
 * The share of its remaining time for which any other request waits for the event loop, or for the store. If requests
 * waited until their deadlines, an overloaded server would start only work that is about to be abandoned.
 */
export const MAX_WAIT_RATIO = 1 / 2
/** The same share for a request that runs only when no other is waiting, such as a spectator's poll. */
export const MAX_IDLE_WAIT_RATIO = 1 / 4
/**
 * Any call in the store limit, except for a move's first attempt. A move's retry shares a queue with keep-alives, in
 * which the call that would be shed soonest starts first. If the retry could wait there for the move's whole minute,
 * every later keep-alive would pass it.
 */
export const MAX_STORE_WAIT_MS = 5_000

/**
 * A call in a transfer window. One that starts just before its deadline times out at once, and leaves the window while
 * the store is still sending its row. If every call waited for that long, the window would limit nothing.
 */
export const MAX_WINDOW_WAIT_MS = 2_500
/**
 * A change in the small window, which one player can fill alone. A match's clock stops for a move that has waited for a
 * second (see `waiting-turn.ts`), so a longer wait would let that player stop it on purpose.
 */
export const MAX_CHANGE_WAIT_MS = 500

/** A page's file. Browsers do not retry a rejected script, so it may wait for half of a typical proxy's timeout. */
export const MAX_DOWNLOAD_WAIT_MS = 30_000
