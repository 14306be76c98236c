import type { StoredPlayer } from '../../../../backend/players/player-store.ts'
import type { SessionStatus } from '../../../../backend/sessions/session.ts'

/** A message of a feed about its session. */
interface SessionUpdate {
  readonly atMs: number
  readonly version: number
  readonly status: SessionStatus
  readonly region: string
}

/** One connection of a client that follows its session, in virtual time without clock skew. */
export interface Feed {
  readonly client: string
  readonly sessionId: string
  readonly server: string
  /** Of the server. */
  readonly region: string
  readonly startedMs: number
  /** The version of the session that the client knew. */
  readonly after: number
  /** Infinity until the server has accepted the client. */
  openedMs: number
  /** Infinity while the client believes in it. */
  closedMs: number
  /** Whether a server that supports feeds responded that the session does not exist. */
  wasNotFound?: boolean
  readonly updates: SessionUpdate[]
  /** The timestamps of each watched player, in the order of the messages. */
  readonly players: Map<string, bigint[]>
}

/** A score that a client has sent, perhaps several times. */
export interface SentScore {
  readonly userId: string
  readonly sessionId: string
  /** Grows within the session. */
  readonly write: number
  readonly score: number
  readonly sentMs: number
  /** Infinity until a server has answered that it is stored. */
  savedMs: number
}

/** What clients with live feeds have seen. */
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

/** Each player's state history by player ID, oldest first. */
export type PlayerStates = ReadonlyMap<string, readonly StoredPlayer[]>

/** Parses the session ID stored with a score. A reused ID is stored as `<sessionId>@<startedAtMs>`. */
export function parseWriterId(writer: string): { sessionId: string; startedAtMs: number | undefined } {
  const [sessionId = '', startedAt] = writer.split('@')
  return { sessionId, startedAtMs: startedAt === undefined ? undefined : Number(startedAt) }
}
