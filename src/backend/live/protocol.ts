import { z } from 'zod'
import { parseBigIntJson, tryParseJson } from '../../base/exact-json.ts'
import type { PlayerUpdate } from '../players/player.ts'
import type { Session } from '../sessions/session.ts'
import { boundedArray } from '../../platform/http/bounded.ts'
import { playerRequest } from '../api/schemas/player.ts'
import { userId } from '../api/schemas/session.ts'

/**
 * The messages of a live feed. What the server sends is always a whole present state, so a client needs no history: after a
 * break it gets what is true now. docs/client.md describes all of them.
 */

/** Why a server closes a feed. Codes from 4000 on are ours: 4000 plus the HTTP status that fits. */
export const CLOSE = {
  /** The session has ended, and the client knows it. */
  ended: 1000,
  /** The server is stopping or full. Any other one goes on with the feed. */
  restart: 1012,
  /** The client does not read what it gets. */
  slow: 1013,
  invalid: 4400,
  unauthorized: 4401,
  /** The token can only read. */
  forbidden: 4403,
  sessionNotFound: 4404,
  /** The player has opened too many newer sockets. A client that reconnects would evict one of those. */
  replaced: 4409,
  tooManyMessages: 4429,
} as const

/** Tokens of login services and a player's metadata fit. */
export const MAX_MESSAGE_BYTES = 16 * 1024
export const MAX_WATCHED_PLAYERS = 100

const WRITE_NUMBER = `must be a whole number from 0 to ${Number.MAX_SAFE_INTEGER}`

const writeNumber = z
  .bigint(WRITE_NUMBER)
  .refine((value) => value >= 0n && value <= Number.MAX_SAFE_INTEGER, WRITE_NUMBER)
  .transform(Number)

/** Authenticates the client, and renews its token before the last one expires. */
const tokenMessage = z.object({ type: z.literal('token'), token: z.string('must be a string') })

const clientMessage = z.discriminatedUnion(
  'type',
  [
    tokenMessage,
    /** The player's own score. `write` grows from message to message and returns once the score is stored. */
    playerRequest.extend({ type: z.literal('score'), write: writeNumber.optional() }),
    /** The players whose scores the client wants, in place of those before. */
    z.object({
      type: z.literal('watch'),
      players: z.union(
        [z.literal('all'), boundedArray(userId, MAX_WATCHED_PLAYERS)],
        'must be "all" or an array of user IDs',
      ),
    }),
    /** Checks that the connection still works. */
    z.object({ type: z.literal('ping') }),
  ],
  'must be a JSON object whose type is token, score, watch or ping',
)

export type ClientMessage = z.infer<typeof clientMessage>
export type ScoreMessage = Extract<ClientMessage, { type: 'score' }>

/** RFC 6455 allows 123 bytes. Reasons never quote the client's input, so they are ASCII. */
const MAX_REASON_LENGTH = 123

/** An invalid message comes with the reason for closing its socket. */
export function readClientMessage(text: string): ClientMessage | { type: 'invalid'; reason: string } {
  const { data, error } = clientMessage.safeParse(parseBigIntJson(text))
  if (data) return data
  const [issue] = error.issues
  const field = issue?.path.join('.')
  const reason = `${field && field !== 'type' ? field : 'the message'} ${issue?.message}`
  return { type: 'invalid', reason: reason.slice(0, MAX_REASON_LENGTH) }
}

/** Reads the first message of an unauthenticated client, without the far more expensive exact parsing of numbers. */
export function readToken(text: string): string | undefined {
  return tokenMessage.safeParse(tryParseJson(text)).data?.token
}

export function updateIn(message: ScoreMessage): PlayerUpdate {
  return { score: message.score, metadata: 'metadata' in message ? { text: message.metadata } : 'keep' }
}

/** `url` is where players reach a server of the session's region. */
export function sessionMessage(session: Session, url: string | undefined): string {
  return JSON.stringify({
    type: 'session',
    version: session.version,
    session_id: session.sessionId,
    user_id: session.userId,
    region: session.region,
    started_at: new Date(session.startedAtMs).toISOString(),
    status: session.status,
    ...(session.status !== 'active' && { exited_at: new Date(session.exitedAtMs).toISOString() }),
    ...(url !== undefined && { url }),
  })
}

/** Players by id, each as `GET /game/players/{id}` answers it. */
export type PlayerTexts = ReadonlyMap<string, string>

export interface PlayersMessage {
  readonly players: PlayerTexts
  readonly text: string
}

/** Ten thousand clients that do not read must not take much memory: so messages are small. */
const MAX_PLAYERS_LENGTH = 16 * 1024

/** As many messages as it takes. */
export function playersMessages(players: PlayerTexts): PlayersMessage[] {
  const messages: PlayersMessage[] = []
  let batch = new Map<string, string>()
  let length = 0
  const finish = () => {
    messages.push({ players: batch, text: `{"type":"players","players":[${[...batch.values()].join(',')}]}` })
    batch = new Map()
    length = 0
  }
  for (const [id, text] of players) {
    if (batch.size > 0 && length + text.length > MAX_PLAYERS_LENGTH) finish()
    batch.set(id, text)
    length += text.length
  }
  if (batch.size > 0) finish()
  return messages
}

export function savedMessage(write: number, supersededBy: number | undefined): string {
  return JSON.stringify({ type: 'saved', write, superseded_by: supersededBy })
}

export const PONG_MESSAGE = '{"type":"pong"}'
