import type { PlayerState } from '#src/backend/players/player.ts'
import type { SessionStatus } from '#src/backend/sessions/session.ts'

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
  /** The client, and when it set its first score in the session. One writer's scores share this object. */
  readonly writer: { readonly sinceMs: number; readonly name: string }
  /** Increases with each of the writer's scores. */
  readonly count: number
  /** Unique within a run. */
  readonly score: bigint
  readonly sentMs: number
  /** Infinity until a server acknowledges the score. */
  savedMs: number
  /** The stamp that was acknowledged, in milliseconds. */
  stampMs?: number
}

/** An operator's request to delete a score. */
export interface ScoreDeletion {
  readonly userId: string
  readonly startedMs: number
  /** Infinity unless the deletion succeeded. */
  doneMs: number
}

/** Records everything that clients observe through live feeds. */
export class LiveHistory {
  readonly feeds: Feed[] = []
  readonly scores: SentScore[] = []
  readonly deletions: ScoreDeletion[] = []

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

/** A period in which a player had one score, or none. */
export interface StoredScore {
  readonly score: bigint | undefined
  readonly fromMs: number
  /** When a majority of replicas was known to have the score, or Infinity. */
  durableMs: number
}

/** Maps each player ID to the player's past scores, oldest first, and to the state on the surviving replicas. */
export type PlayerStates = ReadonlyMap<
  string,
  { readonly scores: readonly StoredScore[]; readonly final: PlayerState | undefined }
>
