import { z } from 'zod'
import type { ReportDiscard } from '../../../base/discards.ts'
import { isObject, tryParseJson } from '../../../base/exact-json.ts'
import { boundedArray } from '../../../platform/http/bounded.ts'
import { entryList, readEntries, readValue } from '../../../platform/tolerant-reader.ts'
import { isScore, isTimestamp, MAX_METADATA_LENGTH } from '../../players/player.ts'
import { MAX_KNOWN_SERVERS } from '../../regions/discovery/known-servers.ts'
import { userId } from '../../schemas/session.ts'

const runId = z.string().regex(/^[\w-]{1,24}$/)
const integer = z
  .string()
  .regex(/^-?\d{1,20}$/)
  .transform(BigInt)

/** Metadata is later copied into client messages without escaping. */
const metadata = z
  .string()
  .refine((json) => json.length <= MAX_METADATA_LENGTH && isObject(tryParseJson(json)))

const playerState = z.object({
  score: integer.refine(isScore),
  timestamp: integer.refine(isTimestamp),
  metadata: metadata.exactOptional(),
})

const scoreEvent = z.discriminatedUnion('type', [
  /** From a writer to a watcher. */
  z.object({ type: z.literal('score'), id: userId, state: playerState }),
  /** To a player's home: the sender writes or watches the player, or has stopped doing so. */
  z.object({ type: z.enum(['writer', 'watcher']), id: userId, hasStopped: z.literal(true).optional() }),
  /** From a player's home to a writer. */
  z.object({ type: z.literal('route'), id: userId, watchers: boundedArray(runId, MAX_KNOWN_SERVERS) }),
  /** To every server: the sender needs all scores above this one. An event without a score withdraws the floor. */
  z.object({ type: z.literal('floor'), score: integer.optional() }),
])

const scoreMessage = z.object({ from: runId, events: entryList })

export type Role = 'writer' | 'watcher'
export type ScoreEvent = z.output<typeof scoreEvent>
export type SendEvent = (runIds: readonly string[], event: ScoreEvent) => void

export function encodeScoreEvent(event: ScoreEvent): string {
  return JSON.stringify(event, (_key, value: unknown) => (typeof value === 'bigint' ? String(value) : value))
}

export function encodeScoreMessage(from: string, encodedEvents: readonly string[]): string {
  return `{"from":"${from}","events":[${encodedEvents.join(',')}]}`
}

/** Skips malformed events, so that one player's data cannot block the other events in a message. */
export function parseScoreMessage(
  json: string,
  reportDiscard: ReportDiscard,
): { from: string; events: ScoreEvent[] } {
  const { from = '', events = [] } =
    readValue(scoreMessage, tryParseJson(json), 'score_event', reportDiscard) ?? {}
  return { from, events: readEntries(scoreEvent, events, 'score_event', reportDiscard) }
}
