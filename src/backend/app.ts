import { readFileSync } from 'node:fs'
import type { RequestListener } from 'node:http'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import express, { type NextFunction, type Request, type Response, type Router } from 'express'
import { hostFault } from '../platform/http/web-pages.ts'
import type { Application } from '../platform/http/application.ts'
import { DOCS_ASSETS } from './api/docs-page.ts'
import { RequestRejectedError } from '../platform/http/problems.ts'
import { BodyBudget, serveRequest, transportFault } from '../platform/http/request-listener.ts'
import { MAX_BATCH_BYTES, START_BATCH_PATH } from './api/schemas/start-batch.ts'

/** Any body that a route of a game server takes fits many times. */
export const MAX_BODY_BYTES = 16 * 1024

/** The bodies of all batches that are being read. */
const MAX_BATCHES_BYTES = 64 * MAX_BATCH_BYTES

/** The frequent requests of games go straight to the application: Express would only hand it over, for a tenth of its cost. */
const PAST_EXPRESS: ReadonlySet<string | undefined> = new Set(['/game/start', '/game/exit', START_BATCH_PATH])

/** Express serves the docs' files and hands the rest over. `allowedHosts`: names with a dot by which the server is called. */
export function createExpressListener(
  application: Application,
  allowedHosts: readonly string[],
): RequestListener {
  const budget = new BodyBudget(MAX_BODY_BYTES)
  const batchBudget = new BodyBudget(MAX_BATCH_BYTES, MAX_BATCHES_BYTES)
  const hosts = {
    names: allowedHosts,
    servesLocalNames: true,
    remedy: 'add the name to ALLOWED_HOSTS of the server if it is its own',
  }
  const app = express()
  app.disable('x-powered-by')
  app.disable('etag')
  app.use(
    '/docs',
    docsAssets(),
    (_error: unknown, request: Request, response: Response, _next: NextFunction) =>
      serveRequest(
        application,
        budget,
        request,
        response,
        new RequestRejectedError('not_found', 'this file cannot be sent'),
      ),
  )
  app.use((request: Request, response: Response) => serveRequest(application, budget, request, response))
  // Express's own answer to an error would show the stack.
  app.use((error: unknown, _request: Request, response: Response, _next: NextFunction) => {
    response.destroy()
    application.reportError(error)
  })
  return (request, response) => {
    const { url = '', headers } = request
    const fault = transportFault(request) ?? hostFault({ target: url, headers }, hosts)
    // Express routes by path; what has none goes straight to the application, which refuses it.
    if (!fault && url.startsWith('/') && !PAST_EXPRESS.has(url)) app(request, response)
    else {
      const bounds = url === START_BATCH_PATH ? batchBudget : budget
      serveRequest(application, bounds, request, response, fault)
    }
  }
}

/** The files change only with the installed version. */
const ASSET_HEADERS = { 'cache-control': 'public, max-age=3600', 'x-content-type-options': 'nosniff' }

/** Serves what the docs page needs of Swagger UI from the installed package: the page works without the internet. */
function docsAssets(): Router {
  const root = dirname(createRequire(import.meta.url).resolve('swagger-ui-dist/package.json'))
  const router = express.Router({ caseSensitive: true, strict: true })
  for (const name of DOCS_ASSETS) {
    let bytes: Buffer | undefined
    router.get(`/${name}`, (_request, response) => {
      // `sendFile` leaves its file open if the connection breaks while the response waits behind another.
      bytes ??= readFileSync(join(root, name))
      response.set(ASSET_HEADERS).type(name).send(bytes)
    })
  }
  return router
}
