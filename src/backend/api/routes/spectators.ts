import type { Router } from 'express'
import type { Runtime } from '../../../base/runtime-port.ts'
import { createRouter, methodNotAllowed, sendSerializedJson } from '../../../platform/http/express.ts'
import { logQuietly } from '../../../platform/http/middleware/request-log.ts'
import { RateLimiter } from '../../admission/rate-limiter.ts'
import type { SpectatorCache } from '../../matches/spectators/spectator-cache.ts'
import { matchParams } from '../../schemas/match-requests.ts'
import { spectatorBody } from '../../schemas/spectator.ts'
import { createMiddleware, type MiddlewareDeps } from '../middleware/middleware.ts'
import { noQuery, validate } from '../validation/validate.ts'

/** The extra rate limit units of a poll that reads the store, as every poll of a random ID does. */
export const READ_COST = 9

export interface SpectatorsRouterDeps extends Pick<
  MiddlewareDeps,
  'access' | 'loadShedder' | 'newcomers' | 'rateLimiter'
> {
  readonly spectators: Pick<SpectatorCache, 'poll'>
  readonly runtime: Runtime
}

export function spectatorsRouter({
  spectators,
  access,
  loadShedder,
  newcomers,
  rateLimiter,
  runtime,
}: SpectatorsRouterDeps): Router {
  // Polls have their own rate limits, so that an audience cannot use up those of the players at its address.
  const { allowStrictly, charge } = createMiddleware({
    access,
    loadShedder,
    newcomers,
    rateLimiter: new RateLimiter(runtime),
  })
  const allowSpectator = allowStrictly('player', 'game-server', 'operator')
  const router = createRouter()

  router
    .route('/game/matches/:match_id/public')
    .get(logQuietly, allowSpectator, noQuery, loadShedder.lowPriorityMiddleware, async (req, res) => {
      const matchId = (res.locals.matchId = validate(matchParams, req.params).match_id)
      newcomers.checkRead(res.locals)
      // An account has one byte budget, whether it plays or watches.
      const budget = (res.locals.budget = rateLimiter.openBudget(res.locals.caller, { isSpectating: true }))
      try {
        const response = await spectators.poll(matchId, () => charge(res.locals.caller, READ_COST), budget)
        // Most responses come from the cache, without a store call that checks the budget.
        budget?.admit('read')
        sendSerializedJson(res, spectatorBody(response))
      } catch (error) {
        // One cached failure would otherwise be logged for every spectator.
        res.locals.wasShed = true
        throw error
      }
    })
    .all(methodNotAllowed)

  return router
}
