import { lookup } from 'node:dns/promises'
import type { Express } from 'express'
import type { Logger } from '../base/logger-port.ts'
import { createExpressApp, notFound } from '../platform/http/express.ts'
import { type HttpServer, listen, type ListenOptions, type ServerLimits } from '../platform/http/listen.ts'
import { metricsRouter } from '../platform/http/metrics-router.ts'
import { createAuth } from '../platform/http/middleware/auth.ts'
import { errorHandler } from '../platform/http/middleware/error-handler.ts'
import { checkHost, checkRequest, defaultHeaders } from '../platform/http/middleware/request-checks.ts'
import { requestContext } from '../platform/http/middleware/request-context.ts'
import { logQuietly, type RequestEvents, requestLog } from '../platform/http/middleware/request-log.ts'
import { webAssets } from '../platform/http/static-files.ts'
import { gossipRouter } from './gossip-router.ts'
import { type GossiperAppDeps, playersRouter } from './router.ts'
import { sharedToken } from './shared-token.ts'

const REQUEST_TIMEOUT_MS = 30_000
/** The limit is high because player metadata is sent in the query string. */
const MAX_URL_LENGTH = 16 * 1024
const LIMITS: Partial<ServerLimits> = { requestTimeoutMs: REQUEST_TIMEOUT_MS, stalledMs: 30_000 }

export function createGossiperApp(deps: GossiperAppDeps): Express {
  const { runtime, log, hostNames } = deps
  const auth = createAuth(sharedToken(deps.token))
  const events: RequestEvents = {
    requestFinished: (route, ...rest) =>
      deps.events.requestFinished(route === 'unmatched' ? 'other' : route, ...rest),
  }
  const app = createExpressApp()

  app.use(requestContext({ runtime, log, requestTimeoutMs: REQUEST_TIMEOUT_MS }))
  app.use(requestLog({ runtime, log, events }), logQuietly, defaultHeaders(), checkRequest(MAX_URL_LENGTH))
  if (hostNames)
    app.use(
      checkHost({
        names: hostNames,
        remedy: "use this node's IP address or localhost, or add the hostname with --hosts",
      }),
    )

  app.use(playersRouter(deps, auth))
  app.use(gossipRouter(deps, auth))
  app.use(metricsRouter(deps.metrics, auth.allow('operator')))
  app.use('/assets', webAssets())

  app.use(notFound('no route matches this path; docs/gossip/gossiper.md lists the routes'))
  app.use(errorHandler(runtime))
  return app
}

interface GossiperListenOptions extends Pick<ListenOptions, 'port' | 'tls'> {
  /**
   * The host to listen on. An empty string means all interfaces. As in Go, "localhost" resolves to its IPv4 address.
   */
  readonly host: string
  readonly log: Logger
  readonly maxConnections?: number
}

export async function listenForPlayers(
  app: Express,
  { host, maxConnections, ...options }: GossiperListenOptions,
): Promise<HttpServer> {
  return listen(app, {
    ...options,
    host: host === '' ? undefined : (await lookup(host, { order: 'ipv4first' })).address,
    limits: { ...LIMITS, ...(maxConnections !== undefined && { maxConnections }) },
  })
}
