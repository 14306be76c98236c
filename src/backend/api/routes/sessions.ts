import type { Response, Router } from 'express'
import { checkUser, forbidden, sessionOwner } from '../../../platform/http/callers.ts'
import { createRouter, methodNotAllowed } from '../../../platform/http/express.ts'
import { logQuietly } from '../../../platform/http/middleware/request-log.ts'
import { readingCost } from '../../admission/rate-limiter.ts'
import type { Session } from '../../sessions/session.ts'
import type { RegionNames } from '../../regions/region-names.ts'
import type { SessionsPort } from '../ports.ts'
import type { Middleware } from '../middleware/middleware.ts'
import { sessionListQuery } from '../../schemas/session-list.ts'
import {
  exitRequest,
  exitView,
  heartbeatView,
  relocatedSessionView,
  relocationRequest,
  sessionParams,
  sessionView,
} from '../../schemas/session.ts'
import { noQuery, validate } from '../validation/validate.ts'
import { sessionPageView } from '../views.ts'

export interface SessionsRouterDeps {
  readonly sessions: SessionsPort
  readonly regionNames: Pick<RegionNames, 'assertKnown'>
}

/** Routes for existing sessions. Any server can handle any session. */
export function sessionsRouter(
  { sessions, regionNames }: SessionsRouterDeps,
  middleware: Middleware,
): Router {
  const { allow, json, shedLoad, charge } = middleware
  const router = createRouter()

  router
    .route('/game/exit')
    .post(allow('player', 'game-server', 'operator'), json, shedLoad, async (req, res) => {
      const { context, caller } = res.locals
      const id = (res.locals.sessionId = validate(exitRequest, req.body).session_id)
      const session = await sessions.exit(id, context, sessionOwner(caller))
      res.locals.userId = session.userId
      res.json(exitView(session))
    })
    .all(methodNotAllowed)

  router
    .route('/game/sessions/:session_id/heartbeat')
    .post(logQuietly, allow('player', 'game-server', 'operator'), noQuery, shedLoad, async (req, res) => {
      const { context, caller } = res.locals
      const id = (res.locals.sessionId = validate(sessionParams, req.params).session_id)
      const result = await sessions.keepAlive(id, context, sessionOwner(caller))
      res.locals.userId = result.session.userId
      res.json(heartbeatView(result))
    })
    .all(methodNotAllowed)

  router
    .route('/game/sessions/:session_id/relocate')
    .post(allow('operator'), noQuery, json, shedLoad, async (req, res) => {
      const { context } = res.locals
      const id = (res.locals.sessionId = validate(sessionParams, req.params).session_id)
      const { region } = validate(relocationRequest, req.body)
      await regionNames.assertKnown(region, context.deadline)
      await sendSession(res, await sessions.relocate(id, region, context))
    })
    .all(methodNotAllowed)

  router
    .route('/game/sessions/:session_id')
    .get(allow('player', 'game-server', 'operator'), noQuery, shedLoad, async (req, res) => {
      const { context, caller } = res.locals
      const id = (res.locals.sessionId = validate(sessionParams, req.params).session_id)
      await sendSession(res, await sessions.find(id, context, sessionOwner(caller)))
    })
    .all(methodNotAllowed)

  router
    .route('/game/sessions')
    .get(allow('player', 'game-server', 'operator'), shedLoad, async (req, res) => {
      const { context, caller } = res.locals
      const { user_id: userId = '', region, status, limit, cursor } = validate(sessionListQuery, req.query)
      charge(caller, readingCost(limit))
      const page = { limit, ...(cursor && { after: cursor }) }
      if (region !== undefined) {
        if (caller.kind === 'player') throw forbidden('players can list only their own sessions')
        res.json(sessionPageView(await sessions.listActive({ region, ...page }, context)))
        return
      }
      checkUser(caller, userId)
      res.locals.userId = userId
      const query = { userId, ...(status && { status }), ...page }
      res.json(sessionPageView(await sessions.listByUser(query, context)))
    })
    .all(methodNotAllowed)

  async function sendSession(res: Response, session: Session): Promise<void> {
    res.locals.userId = session.userId
    // `epoch` counts the session's relocations. If it is 0, skip reading the relocation history.
    const relocations = session.epoch > 0 && (await sessions.listRelocations(session, res.locals.context))
    res.json(relocations ? relocatedSessionView(session, relocations) : sessionView(session))
  }

  return router
}
