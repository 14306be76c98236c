import type { StoredPlayer } from '../../../../src/backend/players/player-store.ts'
import type { SessionStatus } from '../../../../src/backend/sessions/session.ts'

/** A session update that a feed delivered. */
interface SessionUpdate {
  readonly atMs: number
  readonly version: number
  readonly status: SessionStatus
  readonly region: string
}

/** One live feed connection. Times are virtual and have no clock skew. */
export interface Feed {
  readonly client: string
  readonly sessionId: string
  readonly server: string
  /** The server's region. */
  readonly region: string
  readonly startedMs: number
  /** The session version that the client had when it connected. */
  readonly after: number
  /** Infinity until the server accepts the connection. */
  openedMs: number
  /** Infinity as long as the client considers the connection open. */
  closedMs: number
  /** True if the server supports feeds and reported that the session does not exist. */
  wasNotFound?: boolean
  readonly updates: SessionUpdate[]
  /** The update timestamps for each watched player, in the order in which they were received. */
  readonly players: Map<string, bigint[]>
}

/** A score that a client sent at least once. */
export interface SentScore {
  readonly userId: string
  readonly sessionId: string
  /** A sequence number that increases within the session. */
  readonly write: number
  readonly score: number
  readonly sentMs: number
  /** Infinity until a server acknowledges the score. */
  savedMs: number
}

/** Records everything that clients observe through live feeds. */
export class LiveHistory {
  readonly feeds: Feed[] = []
  readonly scores: SentScore[] = []

  open(feed: Pick<Feed, 'client' | 'sessionId' | 'server' | 'region' | 'startedMs' | 'after'>): Feed {
    const opened = { ...feed, openedMs: Infinity, closedMs: Infinity, updates: [], players: new Map() }
    this.feeds.push(opened)
    return opened
  }

  send(score: Omit<SentScore, 'savedMs'>): SentScore {
    const sent = { ...score, savedMs: Infinity }
    this.scores.push(sent)
    return sent
  }
}

/** Maps each player ID to the player's past states, oldest first. */
export type PlayerStates = ReadonlyMap<string, readonly StoredPlayer[]>

/** Parses the writer ID that is stored with a score, which has the form `<sessionId>@<startedAtMs>`. */
export function parseWriterId(writer: string): { sessionId: string; startedAtMs: number } {
  const [sessionId = '', startedAt] = writer.split('@')
  return { sessionId, startedAtMs: Number(startedAt) }
}
