import type { Router } from 'express'
import { createRouter, methodNotAllowed } from '../../../platform/http/express.ts'
import { logQuietly } from '../../../platform/http/middleware/request-log.ts'
import { CONSOLE_PAGE_HEADERS } from '../../../platform/http/page-headers.ts'
import { guardedAccept } from '../../../platform/http/sockets.ts'
import { webAssets } from '../../../platform/http/static-files.ts'
import { WEB_ROOT } from '../../../platform/http/web-files.ts'
import type { Runtime } from '../../../base/runtime-port.ts'
import type { ConsoleFeeds, Demo } from '../../console/console-feeds.ts'
import type { AcceptWebSocket } from '../ports.ts'
import { type Middleware, requireWebSocket } from '../middleware/middleware.ts'
import { demoRequest } from '../../schemas/demo.ts'
import { validate } from '../validation/validate.ts'

export const CONSOLE_PATH = '/api/console'

const PAGES = {
  '/console': 'console.html',
  '/lab': 'lab.html',
  '/cards': 'cards.html',
}

export interface ConsoleRouterDeps {
  readonly consoleFeeds: Pick<ConsoleFeeds, 'admit'>
  /** Set only if the server runs under `gamemesh up`. */
  readonly demo?: Demo | undefined
  /** If set, the studio's game takes the place of the console at `/`. */
  readonly gameDir?: string | undefined
  readonly allowsGuests: boolean
  readonly acceptWebSocket: AcceptWebSocket
  readonly runtime: Runtime
}

/** Serves the pages that are built from `web/`, and the console's WebSocket. */
export function consoleRouter(deps: ConsoleRouterDeps, { allow, allowSocket, json }: Middleware): Router {
  const { consoleFeeds, demo, gameDir, allowsGuests, runtime, acceptWebSocket } = deps
  const router = createRouter()

  const pages = gameDir ? PAGES : { '/': PAGES['/console'], ...PAGES }
  for (const [path, file] of Object.entries(pages))
    router
      .route(path)
      .get(logQuietly, (_req, res) => res.sendFile(file, { root: WEB_ROOT, headers: CONSOLE_PAGE_HEADERS }))
      .all(methodNotAllowed)
  router.use('/assets', webAssets())

  // This route is part of the card game's page, and not of the API.
  router
    .route('/cards/server')
    .get(
      logQuietly,
      (_req, res) => void res.json({ allows_guests: allowsGuests, has_demo: demo !== undefined }),
    )
    .all(methodNotAllowed)

  router
    .route(CONSOLE_PATH)
    .head(methodNotAllowed)
    .get(allowSocket('region', 'operator'), requireWebSocket, (req, res) => {
      acceptWebSocket(req, res, guardedAccept(runtime, consoleFeeds.admit(res.locals.caller)))
    })
    .all(methodNotAllowed)

  if (demo)
    router
      .route('/api/demo')
      .post(allow('operator'), json, (req, res) => {
        demo.send(validate(demoRequest, req.body))
        res.json({})
      })
      .all(methodNotAllowed)

  return router
}
