import { setTimeout as delay } from 'node:timers/promises'
import type { RequestHandler, Router } from 'express'
import { createRouter, methodNotAllowed } from './express.ts'
import { logQuietly } from './middleware/request-log.ts'

/** Returns the metrics in the Prometheus text format. */
export type MetricsSource = () => Promise<{ readonly contentType: string; readonly text: string }>

/** Rendering takes milliseconds of CPU time, so all scrapes that arrive within this time share one result. */
const BATCH_WINDOW_MS = 50

/** `guards` run first. Without any, the metrics are public. */
export function metricsRouter(metrics: MetricsSource, ...guards: RequestHandler[]): Router {
  let pending: ReturnType<MetricsSource> | undefined
  async function render() {
    await delay(BATCH_WINDOW_MS)
    pending = undefined
    return metrics()
  }

  const router = createRouter()
  router
    .route('/metrics')
    .get(logQuietly, ...guards, async (_req, res) => {
      const { contentType, text } = await (pending ??= render())
      res.type(contentType).send(text)
    })
    .all(methodNotAllowed)
  return router
}
