import type { RequestHandler, Router } from 'express'
import { errorOnlyLogger } from '../../../base/logger-port.ts'
import { createExpressApp, createRouter, methodNotAllowed, notFound } from '../../../platform/http/express.ts'
import { type HttpServer, listen } from '../../../platform/http/listen.ts'
import { errorHandler } from '../../../platform/http/middleware/error-handler.ts'
import { checkHost, checkRequest, defaultHeaders } from '../../../platform/http/middleware/request-checks.ts'
import { requestContext } from '../../../platform/http/middleware/request-context.ts'
import { webAssets } from '../../../platform/http/static-files.ts'
import { readPageFiles, loadPageRenderer } from '../../../platform/http/web-files.ts'
import { systemRuntime } from '../../../platform/system-runtime.ts'
import type { Epidemic } from '../epidemic/epidemic.ts'
import { checkEpidemicOptions } from '../epidemic/settings.ts'
import type { EpidemicOptions } from '../epidemic/options.ts'
import { readParameters } from './parameters.ts'
import { START } from './start.ts'
import { BoundedRuns, toRejection } from './bounded-runs.ts'
import { topologyView } from './topology-view.ts'

export interface ServeOptions {
  readonly host: string
  /** Pass 0 to use any free port. */
  readonly port: number
  /** Receives a log line whenever a request fails with an internal error. */
  readonly onError: (line: string) => void
  /** Requests that take longer than this are aborted. */
  readonly responseTimeoutMs?: number
}

export interface SimulatorServer {
  readonly url: string
  /** Waits briefly for in-flight requests to finish, then rejects the remaining requests with `shutting_down`. */
  close(): Promise<void>
}

/**
 * Serves the Lab page and its API. `simulation` provides the default options for both. Rejects if the address cannot be
 * bound.
 */
export async function serveSimulator({
  simulation: overrides,
  ...options
}: ServeOptions & { readonly simulation?: EpidemicOptions }): Promise<SimulatorServer> {
  const simulation = { ...START, ...overrides }
  checkEpidemicOptions(simulation)
  const server = await serveRouter(simulatorRouter(simulation), options)
  const { host } = options
  const shownHost = host.includes(':') ? `[${host}]` : host
  return { url: `http://${shownHost}:${server.port}/`, close: () => server.close(CLOSE_GRACE_MS) }
}

function simulatorRouter(simulation: EpidemicOptions): Router {
  const page = loadPageRenderer().lab(simulation, readPageFiles('lab'))
  const runs = new BoundedRuns()
  const run =
    (view: (epidemic: Epidemic) => unknown): RequestHandler =>
    async (req, res) => {
      try {
        const options = readParameters(new URL(req.url, 'http://localhost').searchParams, simulation)
        const epidemic = await runs.run(options, res.locals.context.deadline.signal)
        res.type('json').send(`${JSON.stringify(view(epidemic))}\n`)
      } catch (error) {
        throw toRejection(error)
      }
    }
  const router = createRouter()
  router
    .route('/')
    .get((_req, res) => void res.set('content-security-policy', PAGE_POLICY).send(page))
    .all(methodNotAllowed)
  router
    .route('/api/stats')
    .get(run((epidemic) => epidemic.report()))
    .all(methodNotAllowed)
  router.route('/api/topology').get(run(topologyView)).all(methodNotAllowed)
  return router.use('/assets', webAssets())
}

export const MAX_TARGET_LENGTH = 1_024
const RESPONSE_TIMEOUT_MS = 10_000
const CLOSE_GRACE_MS = 200
const LIMITS = { keepAliveMs: 5_000, stalledMs: 30_000, maxConnections: 256 }

/** The page loads nothing from other origins, and runs only this server's scripts. */
const PAGE_POLICY =
  "default-src 'none'; script-src 'self'; style-src 'self'; img-src data:; form-action 'self'; base-uri 'none'; frame-ancestors 'none'"

/** Prevents other sites from framing or embedding responses. The Lab page overrides the policy with `PAGE_POLICY`. */
const SECURITY_HEADERS = {
  'content-security-policy': "default-src 'none'; frame-ancestors 'none'",
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'no-referrer',
}

export function serveRouter(router: Router, options: ServeOptions): Promise<HttpServer> {
  const { host, port, onError, responseTimeoutMs = RESPONSE_TIMEOUT_MS } = options
  const log = errorOnlyLogger(onError)
  const runtime = systemRuntime({ log })
  const app = createExpressApp().use(
    requestContext({ runtime, log, requestTimeoutMs: responseTimeoutMs }),
    defaultHeaders(SECURITY_HEADERS),
    checkRequest(MAX_TARGET_LENGTH),
    checkHost({ names: [host], allowsLocalNames: true, remedy: "use the server's IP address or localhost" }),
    router,
    notFound('the available routes are /, /api/stats and /api/topology'),
    errorHandler(runtime),
  )
  return listen(app, { host, port, log, limits: LIMITS })
}
