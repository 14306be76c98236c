import type { Router } from 'express'
import { createRouter, methodNotAllowed } from '../../../platform/http/express.ts'
import { logQuietly } from '../../../platform/http/middleware/request-log.ts'
import type { Readiness } from '../ports.ts'

/** Liveness and readiness probes. */
export function healthRouter(readiness: Readiness): Router {
  const router = createRouter()

  router
    .route('/health')
    .get(logQuietly, (_req, res) => void res.json({ status: 'ok' }))
    .all(methodNotAllowed)

  router
    .route('/ready')
    .get(logQuietly, async (_req, res) => {
      const checks = await readiness.check(res.locals.context.deadline)
      if (Object.values(checks).every((state) => state === 'ok')) res.json({ status: 'ready', checks })
      else res.status(503).set('retry-after', '1').json({ status: 'unready', checks })
    })
    .all(methodNotAllowed)

  return router
}
