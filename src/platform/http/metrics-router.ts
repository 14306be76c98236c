import type { RequestHandler, Router } from 'express'
import { createRouter, methodNotAllowed } from './express.ts'
import { logQuietly } from './middleware/request-log.ts'

/** Returns the metrics in the Prometheus text format. */
export type MetricsSource = () => Promise<{ readonly contentType: string; readonly text: string }>

/** Serves `GET /metrics`. The middleware in `guards` controls access. Without guards, the metrics are public. */
export function metricsRouter(metrics: MetricsSource, ...guards: RequestHandler[]): Router {
  const router = createRouter()
  // Concurrent requests share one rendering, which costs many times as much as a request.
  let rendering: ReturnType<MetricsSource> | undefined
  router
    .route('/metrics')
    .get(logQuietly, ...guards, async (_req, res) => {
      rendering ??= metrics().finally(() => (rendering = undefined))
      const { contentType, text } = await rendering
      res.type(contentType).send(text)
    })
    .all(methodNotAllowed)
  return router
}
