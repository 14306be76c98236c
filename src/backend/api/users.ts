import type { Router } from 'express'
import type { RequestContext } from '../../base/request-context.ts'
import { createRouter, methodNotAllowed } from '../../platform/http/express.ts'
import type { TicketService } from '../matches/ticket-service.ts'
import type { PlayerService } from '../players/player-service.ts'
import type { SessionsPort } from './ports.ts'
import type { Middleware } from './middleware.ts'
import { userParams } from './schemas/session.ts'
import { validate } from './validate.ts'

/** An erasure takes longer than other requests, because a user can have thousands of sessions. */
const MIN_ERASURE_TIMEOUT_MS = 30_000
/** Extends the socket's idle timeout past the erasure's deadline, so that the client gets the timeout response. */
const RESPONSE_MARGIN_MS = 10_000
/**
 * An erasure blocks score writes from the user's most recent sessions, up to this number. Ended sessions are included,
 * because they can still have a write in flight.
 */
const RECENT_SESSIONS = 8

export interface UsersRouterDeps {
  readonly sessions: Pick<SessionsPort, 'listByUser' | 'eraseUser'>
  readonly players: Pick<PlayerService, 'blockSessions' | 'erase'>
  readonly tickets: Pick<TicketService, 'erase'>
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
      await eraseUser(deps, userId, res.locals.context)
      res.status(204).end()
    })
    .all(methodNotAllowed)

  return router
}

async function eraseUser(
  { sessions, players, tickets }: UsersRouterDeps,
  userId: string,
  context: RequestContext,
) {
  const { sessions: recent } = await sessions.listByUser({ userId, limit: RECENT_SESSIONS }, context)
  // Block score writes before deleting the sessions. Blocking needs the session IDs, and a retried erasure could not
  // look up the IDs of deleted sessions.
  if (recent.some(({ status }) => status === 'active')) await players.blockSessions(userId, recent, context)
  const ended = await sessions.eraseUser(userId, context)
  await players.erase(userId, [...ended, ...recent], context)
  await tickets.erase(userId, context)
}
