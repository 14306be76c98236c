import type { Router } from 'express'
import { parseBigIntJson } from '../../../base/exact-json.ts'
import { type Caller, checkUser } from '../../../platform/http/callers.ts'
import { createRouter, methodNotAllowed, sendSerializedJson } from '../../../platform/http/express.ts'
import { parseJsonObject } from '../../../platform/http/middleware/body.ts'
import { RequestRejectedError } from '../../../platform/http/problems.ts'
import type { RateLimiter } from '../../admission/rate-limiter.ts'
import { canReadProtectedMetadata, scoreWriteError, type ScoreWriters } from '../../auth/score-access.ts'
import { toState } from '../../players/player-row.ts'
import type { PlayerService } from '../../players/player-service.ts'
import type { Middleware } from '../middleware/middleware.ts'
import {
  bestPlayersQuery,
  playerJson,
  playerParams,
  playerRequest,
  rankingJson,
  scoreListQuery,
  scorePageJson,
} from '../../schemas/player.ts'
import { noQuery, validate } from '../validation/validate.ts'

export interface PlayersRouterDeps {
  readonly players: Omit<PlayerService, 'erase'>
  readonly scoreWriters: ScoreWriters
  readonly rateLimiter: Pick<RateLimiter, 'openBudget'>
}

/**
 * Routes for player scores and metadata. Scores are 64-bit integers, so these routes avoid `JSON.parse`, which would
 * round them.
 */
export function playersRouter(
  { players, scoreWriters, rateLimiter }: PlayersRouterDeps,
  { allow, jsonBytes, shedLoad, newcomers }: Middleware,
): Router {
  const router = createRouter()

  router
    .route('/game/players')
    .get(allow('player', 'game-server', 'operator'), shedLoad, async (req, res) => {
      const { limit } = validate(bestPlayersQuery, req.query)
      newcomers.checkRead(res.locals)
      const best = await players.cachedBest(limit, res.locals.context)
      // The ranking is cached, so no store call has checked the budget. Strangers' metadata decides its size, so it
      // uses the spectators' budget, and cannot keep the guests at an address from reading their matches.
      res.locals.budget = rateLimiter.openBudget(res.locals.caller, { isSpectating: true })?.admit('read')
      sendSerializedJson(res, rankingJson(best))
    })
    .all(methodNotAllowed)

  router
    .route('/game/players/:player_id')
    .put(allow('player', 'game-server', 'operator'), noQuery, jsonBytes, shedLoad, async (req, res) => {
      const id = (res.locals.userId = validate(playerParams, req.params).player_id)
      checkUser(res.locals.caller, id)
      const update = parseUpdate(req.body, res.locals.caller, scoreWriters)
      const { score, protected_metadata: protectedMetadata } = update
      const metadata = 'metadata' in update ? { text: update.metadata } : 'keep'
      const { context } = res.locals
      if ('protected_metadata' in update) await players.writeProtectedMetadata(id, protectedMetadata, context)
      const state =
        score === undefined
          ? (await players.read([id], context)).get(id)
          : toState(await players.write(id, { score, metadata }, context))
      sendSerializedJson(res, playerJson(id, state, protectedMetadata))
    })
    .get(allow('player', 'game-server', 'operator'), noQuery, shedLoad, async (req, res) => {
      const id = (res.locals.userId = validate(playerParams, req.params).player_id)
      const { caller, context } = res.locals
      const [states, protectedMetadata] = await Promise.all([
        players.read([id], context),
        canReadProtectedMetadata(caller, id) ? players.readProtectedMetadata(id, context) : undefined,
      ])
      if (!states.has(id) && protectedMetadata === undefined)
        throw new RequestRejectedError('player_not_found', `the player "${id}" has no score`)
      sendSerializedJson(res, playerJson(id, states.get(id), protectedMetadata))
    })
    .delete(allow('game-server', 'operator'), noQuery, shedLoad, async (req, res) => {
      const id = (res.locals.userId = validate(playerParams, req.params).player_id)
      await players.removeScore(id, res.locals.context)
      res.status(204).end()
    })
    .all(methodNotAllowed)

  router
    .route('/api/scores')
    .get(allow('operator'), shedLoad, async (req, res) => {
      const { cursor } = validate(scoreListQuery, req.query)
      sendSerializedJson(res, scorePageJson(await players.listScores(cursor, res.locals.context)))
    })
    .all(methodNotAllowed)

  return router
}

/** Returns the metadata as strings, so that the request does not hold parsed JSON while it waits for the store. */
function parseUpdate(bytes: Uint8Array, caller: Caller, writers: ScoreWriters) {
  const body = parseJsonObject(bytes, parseBigIntJson)
  const error = scoreWriteError(caller, writers, body)
  if (error) throw error
  return validate(playerRequest, body)
}
