import type { Session } from '#src/backend/sessions/session.ts'
import type { Feed } from './feeds.ts'
import type { Findings } from './history.ts'
import type { HistoryIndex } from './history-index.ts'
import { wasDrained } from './relocation-rules.ts'
import { checkScores } from './score-rules.ts'

/** Checks that feeds deliver correct updates in order, keep their sessions alive, and lose no scores. */
export function* checkFeeds(history: HistoryIndex): Findings {
  for (const feed of history.live.feeds) {
    const session = history.final.get(feed.sessionId)
    if (!session) {
      yield ['a feed followed a session that does not exist', describe(feed)]
      continue
    }
    const isIntactUntil = (atMs: number) => followsIntactSession(history, feed, atMs)
    yield* checkVersions(
      { ...feed, updates: feed.updates.filter(({ atMs }) => isIntactUntil(atMs)) },
      session,
    )
    if (isIntactUntil(feed.closedMs)) {
      // Clients open feeds only for sessions that were returned by a start request.
      if (feed.wasNotFound) yield ['a feed reported an acknowledged session as not found', describe(feed)]
      yield* checkKeptAlive(history, feed, session)
      yield* checkLeftLostRegion(history, feed)
    }
    yield* checkPlayers(history, feed)
  }
  yield* checkLastFeeds(history)
  yield* checkScores(history)
}

/**
 * Returns true if the feed's session was still intact at `untilMs`. If the session ID was reused, the feed must also
 * have opened after a client saw the new session. An earlier feed might be following the deleted session.
 */
function followsIntactSession(
  history: HistoryIndex,
  { sessionId, startedMs }: Feed,
  untilMs: number,
): boolean {
  const { deletions } = history
  if (!deletions.sessions.has(sessionId)) return true
  return history.knownStartedMs(sessionId) <= startedMs && deletions.isIntact(sessionId, startedMs, untilMs)
}

function* checkVersions(feed: Feed, session: Session): Findings {
  let known = feed.after
  for (const { version, status, region } of feed.updates) {
    if (version <= known) yield ['a feed sent an older version after a newer one', describe(feed)]
    known = version
    const isNewest = version === session.version && status === session.status && region === session.region
    if (version >= session.version && !isNewest)
      yield ['a feed sent a session state that was never stored', describe(feed)]
  }
}

/** After the faults end, an open feed must renew its session within this time. */
const KEPT_ALIVE_WITHIN_MS = 10_000

function* checkKeptAlive({ tolerance }: HistoryIndex, feed: Feed, session: Session): Findings {
  if (session.status !== 'expired') return
  const keptFromMs = Math.max(feed.openedMs, tolerance.healedMs) + KEPT_ALIVE_WITHIN_MS
  if (keptFromMs < session.exitedAtMs && session.exitedAtMs < feed.closedMs)
    yield ['a session expired while its feed was open', `${describe(feed)}; at ${session.exitedAtMs}`]
}

/** A server must recheck its open feeds within this time. */
const RELOCATED_WITHIN_MS = 5_000

/**
 * If a session's region is lost, the server with the session's open feed must relocate the session. The server must not
 * wait for another request or for a failover.
 */
function* checkLeftLostRegion(history: HistoryIndex, feed: Feed): Findings {
  const { lost, skewMs } = history.tolerance
  if (!lost || !lost.knownAt.has(feed.server)) return
  const { region, knownFromMs } = lost
  if (feed.openedMs + RELOCATED_WITHIN_MS > knownFromMs || feed.closedMs < knownFromMs) return
  // The server that hosts the feed cannot take over the session if that server's region is drained.
  if (wasDrained(history, feed.region, knownFromMs, skewMs)) return
  const last = feed.updates.findLast(({ atMs }) => atMs <= knownFromMs)
  if (last?.status === 'active' && last.region === region)
    yield ['a feed did not relocate its session out of a lost region', describe(feed)]
}

function* checkPlayers({ players }: HistoryIndex, feed: Feed): Findings {
  for (const [id, updates] of feed.players) {
    if (updates.some((timestamp, index) => timestamp < (updates[index - 1] ?? 0n)))
      yield ['a feed sent an older score after a newer one', `${id}: ${describe(feed)}`]
    if (feed.closedMs === Infinity && updates.at(-1) !== players.get(id)?.final?.timestamp)
      yield ["a feed did not deliver a player's latest score", `${id}: ${describe(feed)}`]
  }
}

/**
 * At the end of the run, each client must have received its session's final state. If the session is active, the client
 * must also have an open feed.
 */
function* checkLastFeeds(history: HistoryIndex): Findings {
  const { live, final } = history
  const last = new Map(live.feeds.map((feed) => [feed.client, feed]))
  for (const feed of last.values()) {
    if (!followsIntactSession(history, feed, Infinity)) continue
    const session = final.get(feed.sessionId)
    if (session?.status === 'active' && (feed.closedMs < Infinity || feed.openedMs === Infinity))
      yield ['a client with an active session has no open feed', describe(feed)]
    const known = feed.updates.at(-1)?.version ?? feed.after
    if (session && known !== session.version)
      yield [
        "a feed did not deliver the session's final state",
        `${describe(feed)}; ${JSON.stringify(session)}`,
      ]
  }
}

function describe({ client, sessionId, server, startedMs, closedMs, after, updates }: Feed): string {
  const time = `${Math.round(startedMs)}-${Math.round(closedMs)}`
  return `${client} follows ${sessionId} at ${server} (${time}) after ${after}: ${JSON.stringify(updates)}`
}
