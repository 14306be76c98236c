import type { Router } from 'express'
import { createRouter, methodNotAllowed } from '../../../platform/http/express.ts'
import { lobbyMatchId } from '../../matches/lobbies/codes.ts'
import { lobbyCodeParams } from '../../schemas/lobby-code.ts'
import type { Middleware } from '../middleware/middleware.ts'
import { validate } from '../validation/validate.ts'

/** Converts a lobby's code to its match ID, which needs the cluster's key. */
export function lobbyCodesRouter(tokenKey: string, { allow }: Middleware): Router {
  const router = createRouter()

  router
    .route('/api/lobby-codes/:code')
    .get(allow('operator'), (req, res) => {
      res.json({ match_id: lobbyMatchId(tokenKey, validate(lobbyCodeParams, req.params).code) })
    })
    .all(methodNotAllowed)

  return router
}
