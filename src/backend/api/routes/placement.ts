import type { Router } from 'express'
import type { Runtime } from '../../../base/runtime-port.ts'
import { createRouter, methodNotAllowed } from '../../../platform/http/express.ts'
import type { PlacementPort } from '../ports.ts'
import type { Middleware } from '../middleware/middleware.ts'
import { parseStart } from '../validation/start-request.ts'
import { explanationView } from '../views.ts'

/** Serves a dry run of placement, which explains where the main server would start a session. */
export function placementRouter(placement: PlacementPort, runtime: Runtime, middleware: Middleware): Router {
  const { allow, json, shedLoad } = middleware
  const router = createRouter()

  router
    .route('/api/placement/explain')
    .post(allow('operator'), json, shedLoad, async (req, res) => {
      const request = parseStart(req, res.locals, runtime)
      res.json(explanationView(await placement.explain(request, res.locals.context)))
    })
    .all(methodNotAllowed)

  return router
}
