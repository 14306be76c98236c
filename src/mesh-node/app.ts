import type { Express, Response } from 'express'
import type { Logger } from '../base/logger-port.ts'
import type { Runtime } from '../base/runtime-port.ts'
import { createExpressApp, notFound } from '../platform/http/express.ts'
import { metricsRouter, type MetricsSource } from '../platform/http/metrics-router.ts'
import { createAuth } from '../platform/http/middleware/auth.ts'
import { errorHandler } from '../platform/http/middleware/error-handler.ts'
import { checkHost, checkRequest, defaultHeaders } from '../platform/http/middleware/request-checks.ts'
import { requestContext } from '../platform/http/middleware/request-context.ts'
import { requestLog } from '../platform/http/middleware/request-log.ts'
import type { EventStreams } from './event-streams.ts'
import { toJsonLine } from './json-lines.ts'
import { nodeAccess, type NodeAccess } from './node-access.ts'
import type { NodeControl } from './node-control.ts'
import { meshRouter } from './router.ts'

/** Timeout for non-streaming responses. It must be longer than the maximum query timeout. */
export const RESPONSE_TIMEOUT_MS = 65_000
const MAX_URL_LENGTH = 2_048

export interface ServerDeps {
  readonly runtime: Runtime
  readonly log: Logger
}

export interface MeshAppDeps extends ServerDeps {
  readonly node: NodeControl
  readonly access: NodeAccess
  /** Hostnames accepted in the Host header, in addition to IP addresses and `localhost`. */
  readonly hostNames: readonly string[]
}

/** The HTTP API of a mesh node. */
export function createMeshApp(deps: MeshAppDeps, streams: EventStreams): Express {
  const { node, access, hostNames } = deps
  const app = createBaseApp(deps)
  app.response.json = function json(this: Response, body: unknown) {
    if (!this.hasHeader('content-type')) this.type('json')
    return this.send(toJsonLine(body))
  }
  app.use(checkHost({ names: hostNames, remedy: "use the node's address or localhost" }))

  const auth = createAuth(nodeAccess(access))
  app.use(meshRouter(node, streams, auth))
  app.use(metricsRouter(node.metrics, auth.allow('operator')))

  app.use(notFound('no route matches this path; docs/reference/mesh-nodes.md lists the routes'))
  // The problem type is `about:blank`, which is how the CLI distinguishes a mesh node from other Gamemesh servers.
  app.use(errorHandler(deps.runtime, () => ({ type: 'about:blank' })))
  return app
}

/** Serves only `GET /metrics`, without authentication, for a scraper that cannot use the mesh port. */
export function createMetricsApp(metrics: MetricsSource, deps: ServerDeps): Express {
  return createBaseApp(deps).use(
    metricsRouter(metrics),
    notFound('this port serves only /metrics'),
    errorHandler(deps.runtime),
  )
}

function createBaseApp({ runtime, log }: ServerDeps): Express {
  return createExpressApp().use(
    requestContext({ runtime, log, requestTimeoutMs: RESPONSE_TIMEOUT_MS }),
    requestLog({ runtime, log }),
    defaultHeaders(),
    checkRequest(MAX_URL_LENGTH),
  )
}
