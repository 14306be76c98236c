import { createServer, type Server } from 'node:http'
import type { Express } from 'express'
import { createExpressApp, notFound } from '#src/platform/http/express.ts'
import { errorHandler, type ExtendProblem } from '#src/platform/http/middleware/error-handler.ts'
import { requestContext } from '#src/platform/http/middleware/request-context.ts'
import { requestLog } from '#src/platform/http/middleware/request-log.ts'
import { prepareRequest } from '#src/platform/http/prepare-request.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { recordingLogger } from '#support/recording-logger.ts'

export const TIMEOUT_MS = 5_000

/** The dependencies of the middleware, on virtual time. */
export function testDeps() {
  const { runtime, advance } = manualRuntime()
  const { log, lines } = recordingLogger()
  const measurements: unknown[][] = []
  return {
    runtime,
    advance,
    log,
    requestTimeoutMs: TIMEOUT_MS,
    events: { requestFinished: (...args: unknown[]) => void measurements.push(args) },
    measurements,
    logLines: () => lines.map((line): Record<string, unknown> => JSON.parse(line)),
  }
}

/** An app with the middleware that every server has, around the given routes. */
export function testApp(addRoutes: (app: Express) => unknown, deps = testDeps(), extend?: ExtendProblem) {
  const app = createExpressApp()
  app.use(requestContext(deps), requestLog(deps))
  addRoutes(app)
  app.use(notFound('no such path'), errorHandler(deps.runtime, extend))
  return { ...deps, app }
}

const servers: Server[] = []

export function closeServers(): void {
  for (const server of servers.splice(0)) server.close().closeAllConnections()
}

/** Serves the app until `closeServers` is called, for requests that supertest cannot send. Returns the port. */
export async function serve(app: Express): Promise<number> {
  const server = createServer({ requireHostHeader: false }, (req, res) => {
    prepareRequest(req, res)
    app(req, res)
  })
  servers.push(server)
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  return (server.address() as { port: number }).port
}
