import type { Router } from 'express'
import { createRouter, methodNotAllowed } from '../../../platform/http/express.ts'
import type { QueueOverview } from '../../matchmaking/queue-report.ts'
import type { Middleware } from '../middleware/middleware.ts'
import { queueListView } from '../../schemas/queue.ts'

/** Serves the state of the matchmaking queues, merged from all servers. */
export function queuesRouter(queueOverview: () => Promise<QueueOverview>, { allow }: Middleware): Router {
  const router = createRouter()

  router
    .route('/api/queues')
    .get(allow('operator'), async (_req, res) => {
      res.json(queueListView(await queueOverview()))
    })
    .all(methodNotAllowed)

  return router
}
