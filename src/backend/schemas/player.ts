/// <reference types="zod-openapi" />
import { z } from 'zod'
import type { BigIntJson } from '../../base/exact-json.ts'
import {
  isScore,
  MAX_BEST_PLAYERS,
  MAX_METADATA_LENGTH,
  MAX_SCORE,
  MIN_SCORE,
  type PlayerState,
  type RankedPlayer,
  readMetadata,
  stateJsonFields,
} from '../players/player.ts'
import type { ScorePage } from '../players/player-store.ts'
import { pageSize } from './session-list.ts'
import { regionName, userId } from './session.ts'

const INT64 = { type: 'integer', format: 'int64' } as const
/** Without `additionalProperties`, type generators treat this schema as an empty object. */
const ANY_OBJECT = { type: 'object', additionalProperties: true } as const

const SCORE_DESCRIPTION =
  'A signed 64-bit integer. The server keeps every digit, but JavaScript’s `JSON.parse` rounds values beyond 2^53.'

const score = z
  .bigint('must be a whole number')
  .refine(isScore, `must be between ${MIN_SCORE} and ${MAX_SCORE}`)
  .meta({
    override: { ...INT64, examples: [1500] },
    description: `${SCORE_DESCRIPTION} Send it without a decimal point or exponent: \`1500.0\` is rejected.`,
  })

const metadataText = z.unknown().transform((value, context) => {
  const result = readMetadata(value as BigIntJson)
  if (result.ok) return result.text
  context.addIssue({ code: 'custom', message: result.detail })
  return z.NEVER
})

const METADATA_LIMITS = `It can have up to ${MAX_METADATA_LENGTH} characters of JSON. An empty object deletes it.`

const metadata = metadataText.meta({
  override: { ...ANY_OBJECT, examples: [{ team: 'red' }] },
  description: `Public data that every player can read. ${METADATA_LIMITS}`,
})

const protectedMetadataField = metadataText.meta({
  override: { ...ANY_OBJECT, examples: [{ coins: 250 }] },
  description: `Data that only game servers and operators can write, and that other players cannot read. ${METADATA_LIMITS}`,
})

export const playerParams = z.object({ player_id: userId })

export const scoreUpdate = z.strictObject({ score, metadata: metadata.optional() })

export const playerRequest = scoreUpdate
  .extend({ score: score.optional(), protected_metadata: protectedMetadataField.optional() })
  .refine((body) => body.score !== undefined || ('protected_metadata' in body && !('metadata' in body)), {
    path: ['score'],
    message: 'is required unless the request sets only protected_metadata',
  })
  .meta({
    id: 'PlayerRequest',
    description:
      'Omitted fields keep their stored values. `score` is required unless the request sets only `protected_metadata`.',
  })

const playerFields = {
  id: userId,
  score: z.bigint().meta({ override: INT64, description: SCORE_DESCRIPTION }),
  timestamp: z.bigint().meta({
    override: INT64,
    description:
      'The stamp of the last update, in nanoseconds since the Unix epoch. It never decreases, and can be ahead of the actual time. JavaScript’s `JSON.parse` rounds it.',
  }),
  metadata: z.unknown().optional().meta({
    override: ANY_OBJECT,
    description: 'Public data that every player can read. Absent if there is none.',
  }),
}

export const playerView = z
  .strictObject({
    ...playerFields,
    protected_metadata: z.unknown().optional().meta({
      override: ANY_OBJECT,
      description:
        'Data from game servers and operators. Absent if there is none, or if the caller is another player.',
    }),
  })
  .partial({ score: true, timestamp: true })
  .meta({ id: 'Player', description: '`score` and `timestamp` are absent if the player has no score.' })

const rankedPlayer = z
  .strictObject({
    rank: z.int().min(1).meta({ description: 'Players with equal scores share a rank.' }),
    ...playerFields,
  })
  .meta({ id: 'RankedPlayer' })

export const bestPlayers = z.strictObject({ players: z.array(rankedPlayer) }).meta({ id: 'BestPlayers' })

/**
 * Serializes a player. The stored metadata JSON is copied into the output without being parsed, so that one player's
 * large metadata cannot slow down every leaderboard response.
 */
export function playerJson(id: string, state: PlayerState | undefined, protectedMetadata?: string): string {
  const fields = [`"id":${JSON.stringify(id)}`]
  if (state) fields.push(stateJsonFields(state))
  if (protectedMetadata !== undefined) fields.push(`"protected_metadata":${protectedMetadata}`)
  return `{${fields.join(',')}}`
}

export function rankingJson(ranking: readonly RankedPlayer[]): string {
  const players = ranking.map(({ rank, id, state }) => `{"rank":${rank},${playerJson(id, state).slice(1)}`)
  return `{"players":[${players.join(',')}]}`
}

export const bestPlayersQuery = z.strictObject({
  limit: pageSize('players', MAX_BEST_PLAYERS, MAX_BEST_PLAYERS),
})

export const scoreListQuery = z.strictObject({
  cursor: z
    .string('must appear only once')
    .regex(/^[A-Za-z0-9_-]{2,}$/, 'must be the next_cursor value from a previous page')
    .transform((cursor) => Buffer.from(cursor, 'base64url').toString())
    .optional()
    .meta({
      override: { type: 'string', minLength: 1 },
      description: 'The `next_cursor` value from the previous page.',
    }),
})

export const scorePage = z
  .strictObject({
    scores: z.array(z.strictObject({ id: userId, score: playerFields.score })),
    next_cursor: z.string().optional().meta({
      description:
        'Pass this as `cursor` to get the next page. Absent on the last page. A page can be empty even if more pages follow.',
    }),
  })
  .meta({ id: 'ScorePage' })

export function scorePageJson({ scores, next }: ScorePage): string {
  const items = scores.map((player) => `{"id":${JSON.stringify(player.id)},"score":${player.score}}`)
  const cursor = next === undefined ? '' : `,"next_cursor":"${Buffer.from(next).toString('base64url')}"`
  return `{"scores":[${items.join(',')}]${cursor}}`
}

export const gameRegions = z
  .strictObject({
    regions: z.array(
      z.strictObject({
        region: regionName,
        url: z.string().optional().meta({
          description: 'The URL that players connect to. Absent if the region has no PLAYER_URL.',
          example: 'https://eu.game.example',
        }),
      }),
    ),
    server_region: regionName.optional().meta({
      description: 'The region of the server that responded. Absent on a main server.',
    }),
    central_placement: z.literal(true).optional().meta({
      description:
        'Present on a main server whose placement policy is not based on latency. Clients should then send starts to this server.',
    }),
  })
  .meta({ id: 'GameRegions' })

export type GameRegionsView = z.infer<typeof gameRegions>
