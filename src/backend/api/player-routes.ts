import { z } from 'zod'
import type { RequestContext } from '../../base/request-context.ts'
import { type PlayerState, type Ranked, stateFields } from '../players/player.ts'
import type { PlayerWrite, WriteResult } from '../players/player-store.ts'
import { checkUser } from '../../platform/http/check-caller.ts'
import { readingCost } from '../auth/player-rate-limiter.ts'
import { RequestRejectedError } from '../../platform/http/problems.ts'
import type { Route } from '../../platform/http/router.ts'
import { bestPlayers, bestPlayersQuery, playerRequest, playerView } from './schemas/player.ts'
import { newUserId, userId } from './schemas/session.ts'
import { jsonAnswer, jsonBody, problemAnswer, REJECTED_BODY, UNAVAILABLE, validated } from './common.ts'

/** The players of the game. */
export interface PlayersPort {
  write(id: string, write: PlayerWrite, context: RequestContext): Promise<WriteResult>
  read(ids: readonly string[], context: RequestContext): Promise<ReadonlyMap<string, PlayerState>>
  best(limit: number, context: RequestContext): Promise<readonly Ranked[]>
}

const playerPath = z.object({ player_id: userId })
const newPlayerPath = z.object({ player_id: newUserId })

/** Scores have 64 bits, more than a number of JavaScript keeps: so the answers are written digit by digit. */
export function playerRoutes(players: PlayersPort): Route[] {
  return [writeRoute(players), readRoute(players), bestRoute(players)]
}

function writeRoute(players: PlayersPort): Route {
  return {
    method: 'PUT',
    path: '/game/players/{player_id}',
    callers: ['player', 'operator'],
    usesStore: true,
    takes: 'exact object',
    operation: {
      operationId: 'putPlayer',
      summary: 'Set the score of a player, at any server',
      tags: ['players'],
      requestParams: { path: newPlayerPath },
      requestBody: jsonBody(playerRequest),
      responses: {
        200: jsonAnswer('Stored, and the same at every server.', playerView),
        ...REJECTED_BODY,
        503: UNAVAILABLE,
      },
    },
    async handle({ params, body, context, caller }) {
      const { player_id: id } = validated(newPlayerPath, params)
      checkUser(caller, id)
      const given = validated(playerRequest, body)
      const metadata = 'metadata' in given ? { text: given.metadata } : 'keep'
      const state = await players.write(id, { score: given.score, metadata }, context)
      return { status: 200, body: playerText(id, state) }
    },
  }
}

function readRoute(players: PlayersPort): Route {
  return {
    method: 'GET',
    path: '/game/players/{player_id}',
    callers: ['player', 'operator'],
    usesStore: true,
    operation: {
      operationId: 'getPlayer',
      summary: 'The score of a player, at any server',
      tags: ['players'],
      requestParams: { path: playerPath },
      responses: {
        200: jsonAnswer('The player.', playerView),
        400: problemAnswer('The id is not valid.'),
        404: problemAnswer('The player has no score.'),
        503: UNAVAILABLE,
      },
    },
    async handle({ params, context }) {
      const { player_id: id } = validated(playerPath, params)
      const state = (await players.read([id], context)).get(id)
      if (!state) throw new RequestRejectedError('player_not_found', `the player "${id}" has no score`)
      return { status: 200, body: playerText(id, state) }
    },
  }
}

function bestRoute(players: PlayersPort): Route {
  return {
    method: 'GET',
    path: '/game/players',
    callers: ['player', 'operator'],
    usesStore: true,
    surcharge: (query) => readingCost(validated(bestPlayersQuery, query).limit),
    operation: {
      operationId: 'listBestPlayers',
      summary: 'The players with the highest scores',
      tags: ['players'],
      requestParams: { query: bestPlayersQuery },
      responses: {
        200: jsonAnswer('Best first; of equal scores the earlier one.', bestPlayers),
        400: problemAnswer('The query is not valid.'),
        503: UNAVAILABLE,
      },
    },
    async handle({ query, context }) {
      const best = await players.best(validated(bestPlayersQuery, query).limit, context)
      const rows = best.map(({ rank, id, state }) => `{"rank":${rank},${playerFields(id, state)}}`)
      return { status: 200, body: `{"players":[${rows.join(',')}]}` }
    },
  }
}

export function playerText(id: string, state: PlayerState): string {
  return `{${playerFields(id, state)}}`
}

function playerFields(id: string, state: PlayerState): string {
  return `"id":${JSON.stringify(id)},${stateFields(state)}`
}
