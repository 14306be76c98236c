import type { Router } from 'express'
import { checkUser } from '../../platform/http/callers.ts'
import { createRouter, methodNotAllowed } from '../../platform/http/express.ts'
import { checkJsonObject } from '../../platform/http/middleware/body.ts'
import { RequestRejectedError } from '../../platform/http/problems.ts'
import { readingCost } from '../auth/player-rate-limiter.ts'
import type { AppDeps } from './deps.ts'
import type { Middleware } from './middleware.ts'
import {
  bestPlayersQuery,
  newPlayerParams,
  playerJson,
  playerParams,
  playerRequest,
  rankingJson,
} from './schemas/player.ts'
import { validate } from './validate.ts'

/**
 * Routes for player scores and metadata. Scores are 64-bit integers, so these routes avoid `JSON.parse`,
 * which would round them.
 */
export function playersRouter(
  { players }: AppDeps,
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
      const update = validate(playerRequest, req.body)
      const metadata = 'metadata' in update ? { text: update.metadata } : 'keep'
      const state = await players.write(id, { score: update.score, metadata }, res.locals.context)
      res.type('json').send(playerJson(id, state))
    })
    .get(allow('player', 'game-server', 'operator'), shedLoad, async (req, res) => {
      const id = (res.locals.userId = validate(playerParams, req.params).player_id)
      const state = (await players.read([id], res.locals.context)).get(id)
      if (!state) throw new RequestRejectedError('player_not_found', `the player "${id}" has no score`)
      res.type('json').send(playerJson(id, state))
    })
    .all(methodNotAllowed)

  return router
}
