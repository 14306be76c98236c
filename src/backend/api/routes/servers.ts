import type { Router } from 'express'
import { createRouter, methodNotAllowed } from '../../../platform/http/express.ts'
import type { ServerDirectory } from '../ports.ts'
import type { Middleware } from '../middleware/middleware.ts'
import { serverView } from '../views.ts'

/** Serves this server's view of the mesh. */
export function serversRouter(servers: Pick<ServerDirectory, 'members'>, { allow }: Middleware): Router {
  const router = createRouter()

  router
    .route('/api/servers')
    .get(allow('region', 'operator'), (_req, res) => {
      res.json({ servers: servers.members().map(serverView) })
    })
    .all(methodNotAllowed)

  return router
}
