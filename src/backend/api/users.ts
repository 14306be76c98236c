import type { Router } from 'express'
import { createRouter, methodNotAllowed } from '../../platform/http/express.ts'
import type { AppDeps } from './deps.ts'
import type { Middleware } from './middleware.ts'
import { userParams } from './schemas/session.ts'
import { validate } from './validate.ts'

/** An erasure takes longer than other requests, because a user can have thousands of sessions. */
const ERASURE_TIMEOUT_MS = 30_000

export function usersRouter({ sessions, players }: AppDeps, { allow, shedLoad }: Middleware): Router {
  const router = createRouter()

  router
    .route('/api/users/:user_id')
    .delete(allow('operator'), shedLoad, async (req, res) => {
      const { user_id: userId } = validate(userParams, req.params)
      res.locals.timeoutMs = ERASURE_TIMEOUT_MS
      const { context } = res.locals
      const endedSessions = await sessions.eraseUser(userId, context)
      await players.remove(userId, context, endedSessions)
      res.status(204).end()
    })
    .all(methodNotAllowed)

  return router
}
