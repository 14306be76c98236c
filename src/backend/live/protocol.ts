import { z } from 'zod'
import { isObject, parseBigIntJson, tryParseJson } from '../../base/exact-json.ts'
import { msToNanos, nanosToMs } from '../../mesh/crdt/hlc.ts'
import { holdsScore, needsNewStamp, type PlayerRow, type PlayerWrite } from '../players/player-row.ts'
import type { Session } from '../sessions/session.ts'
import { boundedArray } from '../../platform/http/bounded.ts'
import { MAX_OPEN_SEATS } from '../matches/async/async-match.ts'
import { matchParams, requiredUpdateId } from '../schemas/match-requests.ts'
import { scoreUpdate } from '../schemas/player.ts'
import { fieldErrors } from '../schemas/problem.ts'
import { type liveQuery, nearestRegions, sessionView, userId } from '../schemas/session.ts'

/**
 * The live feed protocol, which is documented in docs/reference/protocol.md. Every socket starts with the complete
 * state, so a client that reconnects does not need the messages it missed.
 */

/** WebSocket close codes. Application codes are 4000 plus the matching HTTP status. */
export const CLOSE = {
  /** The session has ended, and its final state has been sent. */
  ended: 1000,
  /** The server is shutting down, full, or cut off from the store. The client can reconnect to any other server. */
  restart: 1012,
  /** The client is not reading its messages fast enough. */
  slow: 1013,
  /** The message has no type, or is a move without a valid `update_id`. */
  invalid: 4400,
  unauthorized: 4401,
  /** The token does not permit the message, or has a different role than the socket's first token. */
  forbidden: 4403,
  sessionNotFound: 4404,
  /**
   * The player has too many WebSockets, so the server closed the oldest. The client must not reconnect, because that
   * would evict another of the player's WebSockets.
   */
  replaced: 4409,
  /** The store was restored from a backup, so the client's versions are meaningless. The client must start again. */
  restored: 4410,
  tooManyMessages: 4429,
} as const

/** Large enough for a player token or a player's metadata. */
export const MAX_MESSAGE_BYTES = 16 * 1024
export const MAX_WATCHED_PLAYERS = 100

const STAMP_ERROR = `must be an integer from 0 to ${Number.MAX_SAFE_INTEGER}`

const stampMs = z
  .bigint(STAMP_ERROR)
  .refine((value) => value >= 0n && value <= Number.MAX_SAFE_INTEGER, STAMP_ERROR)
  .transform(Number)

/**
 * Authenticates the client. To stay connected, the client sends a new token before the current token expires. Unknown
 * fields are ignored, because rejecting them would lock a newer client out.
 */
const tokenMessage = z.object({ type: z.literal('token'), token: z.string('must be a string') })

const clientMessage = z.discriminatedUnion('type', [
  tokenMessage,
  /**
   * Sets the player's score. `write` is its stamp in milliseconds, which the server echoes once the score is saved.
   */
  scoreUpdate.extend({
    type: z.literal('score'),
    write: stampMs.optional(),
    /**
     * Protected metadata cannot be set over a WebSocket. The schema keeps the field, so that the server can reject it.
     */
    protected_metadata: z.unknown().optional(),
  }),
  /** Replaces the list of players that the client watches. */
  z.strictObject({
    type: z.literal('watch'),
    players: z.union(
      [z.enum(['top', 'all']), boundedArray(userId, MAX_WATCHED_PLAYERS)],
      'must be "top", "all" or an array of user IDs',
    ),
  }),
  /** Replaces the asynchronous matches that the client has open, and sets whether it watches the player's list. */
  z.strictObject({
    type: z.literal('watch_matches'),
    ids: boundedArray(matchParams.shape.match_id, MAX_OPEN_SEATS).default([]),
    list: z.boolean('must be true or false').default(false),
  }),
  /** Checks that the connection still works, and optionally updates the player's nearest regions. */
  z.strictObject({ type: z.literal('ping'), nearest: nearestRegions.optional() }),
])

/**
 * The response needs the `update_id`. `Moves` checks the other fields, and reports errors without closing the socket.
 */
const moveEnvelope = z.object({ type: z.literal('move'), update_id: requiredUpdateId })

export type FeedQuery = z.infer<typeof liveQuery>
export type ClientMessage = z.infer<typeof clientMessage | typeof moveEnvelope>
export type Watch = 'top' | 'all' | readonly string[]
export type ScoreMessage = Extract<ClientMessage, { type: 'score' }>

/** A message that the server does not apply. */
type UnusableMessage =
  | { readonly type: 'malformed'; readonly reason: string }
  | { readonly type: 'rejected'; readonly response: string; readonly isScore: boolean }

/** A response quotes the client's names only up to this length, so that it stays small. */
const MAX_QUOTED_LENGTH = 64
const NOT_ASCII = /[^ -~]/g

/**
 * Parses a client message. A message with an unknown type, field or value may come from a newer client, so it is only
 * rejected. A malformed message closes the socket.
 */
export function parseClientMessage(text: string): ClientMessage | UnusableMessage {
  // Most messages are plain pings, and parsing them would take a sixth of a full server's CPU time.
  if (text === '{"type":"ping"}') return { type: 'ping' }

  const json = tryParseJson(text)
  if (!isObject(json) || typeof json['type'] !== 'string')
    return { type: 'malformed', reason: 'the message must be a JSON object with a type' }

  if (json['type'] === 'move') {
    const { data, error } = moveEnvelope.safeParse(json)
    return data ?? { type: 'malformed', reason: `update_id ${error.issues[0]?.message}` }
  }

  // A token message has no numbers, and its unknown fields are ignored.
  const { data, error } = clientMessage.safeParse(json['type'] === 'token' ? json : parseBigIntJson(text))
  if (data) return data

  const isScore = json['type'] === 'score'
  const write = isScore && Number.isSafeInteger(json['write']) ? json['write'] : undefined
  const response = JSON.stringify({ type: 'error', ...describeRejection(quote(json['type']), error), write })
  return { type: 'rejected', response, isScore }
}

function describeRejection(type: string, error: z.ZodError) {
  const unknownField = error.issues.find((issue) => issue.code === 'unrecognized_keys')
  if (unknownField) {
    const field = quote([...unknownField.path, unknownField.keys[0]].join('.'))
    const detail = `This server does not support the field "${field}" in a "${type}" message.`
    return { code: 'unsupported_message', detail, message_type: type, field }
  }

  const [issue] = fieldErrors(error)
  if (!issue || issue.path === 'type') {
    const detail = `This server does not support "${type}" messages.`
    return { code: 'unsupported_message', detail, message_type: type }
  }

  const field = quote(issue.path)
  // The message is an object, so only the parser can reject all of it.
  if (field === '')
    return { code: 'invalid_message', detail: 'The message is nested too deeply.', message_type: type }
  return { code: 'invalid_message', detail: `${field} ${issue.message}`, message_type: type, field }
}

function quote(name: string): string {
  return name.slice(0, MAX_QUOTED_LENGTH).replace(NOT_ASCII, '?')
}

/**
 * Returns the token in a client's first message, or undefined if there is no token. This function uses `JSON.parse`, so
 * that unauthenticated clients cannot trigger the much slower BigInt parser.
 */
export function parseTokenMessage(text: string): string | undefined {
  return tokenMessage.safeParse(tryParseJson(text)).data?.token
}

export function toPlayerWrite(message: ScoreMessage, { startedAtMs }: Session): PlayerWrite {
  return {
    score: message.score,
    metadata: 'metadata' in message ? { text: message.metadata } : 'keep',
    stamp: message.write === undefined ? undefined : msToNanos(message.write),
    sessionStartedAtMs: startedAtMs,
  }
}

/** `url` is the address that players use to reach the session's region. */
export function sessionMessage(session: Session, generation: number, url: string | undefined): string {
  // `version` already counts the session's relocations, so the message omits `epoch`.
  return JSON.stringify({
    type: 'session',
    generation,
    version: session.version,
    ...sessionView(session),
    epoch: undefined,
    url,
  })
}

/** Maps player IDs to JSON in the format of `GET /game/players/{id}`. A removed player maps to undefined. */
export type SerializedPlayers = ReadonlyMap<string, string | undefined>

export interface PlayersMessage {
  readonly players: SerializedPlayers
  readonly text: string
}

/** Small messages limit the server's memory use if thousands of clients stop reading. */
const MAX_PLAYERS_MESSAGE_LENGTH = 16 * 1024

/** Splits the players into as many messages as the size limit requires. Each message is built on demand. */
export function* playersMessages(players: SerializedPlayers): Generator<PlayersMessage, void> {
  let batch = new Map<string, string | undefined>()
  let length = 0
  for (const [id, text] of players) {
    const added = (text ?? id).length
    if (batch.size > 0 && length + added > MAX_PLAYERS_MESSAGE_LENGTH) {
      yield { players: batch, text: playersText(batch) }
      batch = new Map()
      length = 0
    }
    batch.set(id, text)
    length += added
  }
  if (batch.size > 0) yield { players: batch, text: playersText(batch) }
}

/** Lists the top players, so that a client can drop those who left the top while it was not watching. */
export function topMessage(ids: readonly string[]): string {
  return JSON.stringify({ type: 'top', ids })
}

function playersText(players: SerializedPlayers): string {
  const changed = [...players.values()].filter((text) => text !== undefined)
  const removed = [...players.keys()].filter((id) => players.get(id) === undefined)
  const removedField = removed.length > 0 ? `,"removed":${JSON.stringify(removed)}` : ''
  return `{"type":"players","players":[${changed.join(',')}]${removedField}}`
}

/** Builds the response to a score with the stamp `write`. `row` is the player's row after the write. */
export function savedMessage(write: number, score: bigint, row: PlayerRow, nowMs: number): string {
  const stamp = msToNanos(write)
  const ifLost = !holdsScore(row, score, stamp) && {
    superseded_by: Math.floor(nanosToMs(row.timestamp)),
    resend: needsNewStamp(row, stamp, msToNanos(nowMs)) || undefined,
  }
  return JSON.stringify({ type: 'saved', write, time: Math.ceil(nowMs), ...ifLost })
}

/** Builds the message that rejects a score. The client must not resend the score. */
export function rejectedMessage(write: number | undefined, detail: string): string {
  return JSON.stringify({ type: 'error', code: 'forbidden', detail, write })
}

export const PONG_MESSAGE = '{"type":"pong"}'
export const BUSY_MESSAGE = '{"type":"busy"}'
export const QUEUED_MESSAGE = '{"type":"queued"}'

/**
 * At 400 kbit/s, a view of 64 KiB takes 1.4 s to arrive, and a pong waits behind it. A browser reveals nothing about a
 * message until it is complete, so the client would conclude that the server has frozen, and download the view again
 * on a new socket. The server therefore sends this notice before each message of more than `LARGE_MESSAGE_BYTES`.
 */
export const LARGE_MESSAGE_NOTICE = '{"type":"large_message"}'
export const LARGE_MESSAGE_BYTES = 16 * 1024
