import type { Router } from 'express'
import { createRouter, methodNotAllowed } from '../../../platform/http/express.ts'
import type { ClusterFailures } from '../../console/cluster-failures.ts'
import type { TicketService } from '../../matchmaking/ticket-service.ts'
import type { PlayerService } from '../../players/player-service.ts'
import type { SessionsPort } from '../ports.ts'
import type { Middleware } from '../middleware/middleware.ts'
import { userParams } from '../../schemas/session.ts'
import { validate } from '../validation/validate.ts'

/** An erasure takes longer than other requests, because a user can have thousands of sessions. */
const MIN_ERASURE_TIMEOUT_MS = 30_000
/** Extends the socket's idle timeout past the erasure's deadline, so that the client gets the timeout response. */
const RESPONSE_MARGIN_MS = 10_000

export interface UsersRouterDeps {
  readonly sessions: Pick<SessionsPort, 'eraseUser'>
  readonly players: Pick<PlayerService, 'erase'>
  readonly tickets: Pick<TicketService, 'erase'>
  readonly failures: ClusterFailures
  readonly requestTimeoutMs: number
}

export function usersRouter(deps: UsersRouterDeps, { allow, shedLoad }: Middleware): Router {
  const router = createRouter()

  router
    .route('/api/users/:user_id')
    .delete(allow('operator'), shedLoad, async (req, res) => {
      const { user_id: userId } = validate(userParams, req.params)
      res.locals.timeoutMs = Math.max(MIN_ERASURE_TIMEOUT_MS, deps.requestTimeoutMs)
      res.setTimeout(res.locals.timeoutMs + RESPONSE_MARGIN_MS)
      const { context } = res.locals
      await deps.players.erase(userId, () => deps.sessions.eraseUser(userId, context), context)
      await deps.tickets.erase(userId, context)
      // This comes last, because the rules can fail on the user's `leave`.
      await deps.failures.erase(userId, context.deadline)
      res.status(204).end()
    })
    .all(methodNotAllowed)

  return router
}
