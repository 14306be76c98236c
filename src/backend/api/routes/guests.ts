import type { Router } from 'express'
import type { z } from 'zod'
import { forbidden } from '../../../platform/http/callers.ts'
import { createRouter, methodNotAllowed } from '../../../platform/http/express.ts'
import type { Authenticator } from '../../../platform/http/middleware/auth.ts'
import { RequestRejectedError } from '../../../platform/http/problems.ts'
import { BEARER_PREFIX } from '../../auth/access.ts'
import type { RateLimiter } from '../../admission/rate-limiter.ts'
import type { Guest, GuestTokens } from '../../auth/guest-tokens.ts'
import type { guestView } from '../../schemas/guest.ts'
import type { Middleware } from '../middleware/middleware.ts'
import { noQuery } from '../validation/validate.ts'

export interface GuestsRouterDeps {
  /** Undefined if guest login is off. */
  readonly guestTokens?: GuestTokens | undefined
  readonly access: Authenticator
  readonly rateLimiter: RateLimiter
}

export function guestsRouter(
  { guestTokens, access, rateLimiter }: GuestsRouterDeps,
  { charge }: Middleware,
): Router {
  const router = createRouter()

  router
    .route('/game/guests')
    .post(noQuery, async (req, res) => {
      if (!guestTokens)
        throw new RequestRejectedError(
          'guests_disabled',
          'guest login is off; to turn it on, set GUESTS=true and PLAYER_KEY on every server',
        )

      const { authorization } = req.headers
      if (authorization === undefined) {
        rateLimiter.chargeNewGuest(req.ip ?? '')
        res.status(201).json(toView(guestTokens.create()))
        return
      }

      // A renewal is an ordinary request, so another client at the same address cannot block it by creating guests.
      const caller = (res.locals.caller = await access.identify(req))
      charge(caller, 1)

      const guest = caller.kind === 'player' && guestTokens.renew(authorization.replace(BEARER_PREFIX, ''))
      if (!guest) throw forbidden('only a guest token can be renewed; to create a guest, send no token')
      res.json(toView(guest))
    })
    .all(methodNotAllowed)

  return router
}

function toView({ userId, token }: Guest): z.input<typeof guestView> {
  return { user_id: userId, token }
}
