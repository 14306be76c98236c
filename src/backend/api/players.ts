import type { Router } from 'express'
import { checkUser } from '../../platform/http/callers.ts'
import { createRouter, methodNotAllowed } from '../../platform/http/express.ts'
import { checkJsonObject } from '../../platform/http/middleware/body.ts'
import { RequestRejectedError } from '../../platform/http/problems.ts'
import { readingCost } from '../auth/player-rate-limiter.ts'
import { canReadServerMetadata, scoreWriteError } from '../auth/score-access.ts'
import type { PlayerWrite } from '../players/player-store.ts'
import type { AppDeps } from './deps.ts'
import type { Middleware } from './middleware.ts'
import {
  bestPlayersQuery,
  newPlayerParams,
  playerJson,
  playerParams,
  playerRequest,
  privatePlayerJson,
  rankingJson,
} from './schemas/player.ts'
import { validate } from './validate.ts'

/**
 * Routes for player scores and metadata. Scores are 64-bit integers, so these routes avoid `JSON.parse`,
 * which would round them.
 */
export function playersRouter(
  { players, scoreWriters }: AppDeps,
  { allow, exactJson, shedLoad, charge }: Middleware,
): Router {
  const router = createRouter()

  router
    .route('/game/players')
    .get(allow('player', 'game-server', 'operator'), shedLoad, async (req, res) => {
      const { limit } = validate(bestPlayersQuery, req.query)
      charge(res.locals.caller, readingCost(limit))
      res.type('json').send(rankingJson(await players.best(limit, res.locals.context)))
    })
    .all(methodNotAllowed)

  router
    .route('/game/players/:player_id')
    .put(allow('player', 'game-server', 'operator'), exactJson, shedLoad, async (req, res) => {
      const id = (res.locals.userId = validate(newPlayerParams, req.params).player_id)
      checkUser(res.locals.caller, id)
      checkJsonObject(req.body)
      const error = scoreWriteError(res.locals.caller, scoreWriters, req.body)
      if (error) throw error
      const update = validate(playerRequest, req.body)
      const write: PlayerWrite = {
        score: update.score ?? 'keep',
        metadata: 'metadata' in update ? { text: update.metadata } : 'keep',
        ...('server_metadata' in update && { serverMetadata: { text: update.server_metadata } }),
      }
      res.type('json').send(privatePlayerJson(id, await players.write(id, write, res.locals.context)))
    })
    .get(allow('player', 'game-server', 'operator'), shedLoad, async (req, res) => {
      const id = (res.locals.userId = validate(playerParams, req.params).player_id)
      const state = (await players.read([id], res.locals.context)).get(id)
      if (!state) throw new RequestRejectedError('player_not_found', `the player "${id}" has no score`)
      const toJson = canReadServerMetadata(res.locals.caller, id) ? privatePlayerJson : playerJson
      res.type('json').send(toJson(id, state))
    })
    .delete(allow('game-server', 'operator'), shedLoad, async (req, res) => {
      const id = (res.locals.userId = validate(playerParams, req.params).player_id)
      await players.remove(id, res.locals.context)
      res.status(204).end()
    })
    .all(methodNotAllowed)

  return router
}
