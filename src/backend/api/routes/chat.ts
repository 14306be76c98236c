import type { Router } from 'express'
import { createRouter, methodNotAllowed } from '../../../platform/http/express.ts'
import { createAuth } from '../../../platform/http/middleware/auth.ts'
import { jsonBody } from '../../../platform/http/middleware/body.ts'
import { logQuietly } from '../../../platform/http/middleware/request-log.ts'
import type { Chat } from '../../chat/chat.ts'
import { chatRequest, matchParams } from '../../schemas/match-requests.ts'
import { MAX_BODY_BYTES, type MiddlewareDeps, strictly } from '../middleware/middleware.ts'
import { memberId } from '../validation/match-request.ts'
import { noQuery, validate } from '../validation/validate.ts'

export interface ChatRouterDeps extends MiddlewareDeps {
  readonly chat: Pick<Chat, 'send'>
}

export function chatRouter({ chat, access, rateLimiter, loadShedder, newcomers }: ChatRouterDeps): Router {
  // The usual middleware would charge the allowance that pays for the player's moves.
  const auth = createAuth(access, ({ caller }) => rateLimiter.chargeChat(caller))
  const allow = strictly(auth)('player', 'operator')
  const router = createRouter()

  router
    .route('/game/matches/:match_id/chat')
    .post(logQuietly, allow, noQuery, jsonBody({ maxBytes: MAX_BODY_BYTES }), async (req, res) => {
      const { caller, context } = res.locals
      const matchId = (res.locals.matchId = validate(matchParams, req.params).match_id)
      const { text, user_id: requestedId } = validate(chatRequest, req.body)
      const userId = (res.locals.userId = memberId(caller, requestedId))
      await loadShedder.admitWhenIdle()
      newcomers.checkRead(res.locals)

      // If the row must be read, that read must not use up the byte budget of the players at the sender's address.
      res.locals.priority = 'low'
      res.locals.budget = rateLimiter.openBudget(caller, { isSpectating: true })
      await chat.send({ matchId, userId, text }, context)
      res.status(204).end()
    })
    .all(methodNotAllowed)

  return router
}
