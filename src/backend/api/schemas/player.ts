/// <reference types="zod-openapi" />
import { z } from 'zod'
import type { BigIntJson } from '../../../base/exact-json.ts'
import {
  isScore,
  MAX_METADATA_LENGTH,
  MAX_SCORE,
  MIN_SCORE,
  type PlayerState,
  type Ranked,
  readMetadata,
  stateFields,
} from '../../players/player.ts'
import { newUserId, regionName, userId } from './session.ts'

export const MAX_BEST_PLAYERS = 100

const INT64 = { type: 'integer', format: 'int64' } as const

const score = z
  .bigint('must be a whole number')
  .refine(isScore, `must be from ${MIN_SCORE} to ${MAX_SCORE}`)
  .meta({
    override: { ...INT64, examples: [1500] },
    description: 'A signed 64-bit integer, exact to the last digit.',
  })

const metadata = z
  .unknown()
  .transform((value, context) => {
    const read = readMetadata(value as BigIntJson)
    if (read.ok) return read.text
    context.addIssue({ code: 'custom', message: read.detail })
    return z.NEVER
  })
  .meta({
    override: { type: 'object', examples: [{ team: 'red' }] },
    description: `Anything that the game keeps with its player, at most ${MAX_METADATA_LENGTH} characters of JSON. An empty object removes it.`,
  })

export const playerParams = z.object({ player_id: userId })
export const newPlayerParams = z.object({ player_id: newUserId })

export const playerRequest = z.object({ score, metadata: metadata.optional() }).meta({
  id: 'PlayerRequest',
  description: 'Without `metadata` the present one stays.',
})

const playerFields = {
  id: userId,
  score: z.bigint().meta({ override: INT64 }),
  timestamp: z
    .bigint()
    .meta({ override: INT64, description: 'When it was written, in nanoseconds since 1970. It only grows.' }),
  metadata: z
    .unknown()
    .optional()
    .meta({ override: { type: 'object' } }),
}

export const playerView = z.strictObject(playerFields).meta({ id: 'Player' })

const rankedPlayer = z
  .strictObject({
    rank: z.int().min(1).meta({ description: 'Players with equal scores share a rank.' }),
    ...playerFields,
  })
  .meta({ id: 'RankedPlayer' })

export const bestPlayers = z.strictObject({ players: z.array(rankedPlayer) }).meta({ id: 'BestPlayers' })

/** Metadata is stored as JSON and inserted as is. Parsing it for each response would let one player slow down all rankings. */
export function playerJson(id: string, state: PlayerState): string {
  return `{"id":${JSON.stringify(id)},${stateFields(state)}}`
}

export function rankingJson(ranking: readonly Ranked[]): string {
  const players = ranking.map(({ rank, id, state }) => `{"rank":${rank},${playerJson(id, state).slice(1)}`)
  return `{"players":[${players.join(',')}]}`
}

export const bestPlayersQuery = z.object({
  limit: z
    .string('must be given once')
    .refine(
      (text) => /^[1-9]\d{0,2}$/.test(text) && Number(text) <= MAX_BEST_PLAYERS,
      `must be a whole number from 1 to ${MAX_BEST_PLAYERS}`,
    )
    .transform(Number)
    .default(MAX_BEST_PLAYERS)
    .meta({
      override: { type: 'integer', minimum: 1, maximum: MAX_BEST_PLAYERS, default: MAX_BEST_PLAYERS },
    }),
})

export const gameRegions = z
  .strictObject({
    regions: z.array(
      z.strictObject({
        region: regionName,
        url: z.string().optional().meta({
          description: 'Where players reach a server of the region. Absent if it has no PLAYER_URL.',
          example: 'https://eu.game.example',
        }),
      }),
    ),
  })
  .meta({ id: 'GameRegions' })

export type GameRegionsView = z.infer<typeof gameRegions>
