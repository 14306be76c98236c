import express, { type RequestHandler, type Router } from 'express'
import { createRouter } from '../../../platform/http/express.ts'
import { existsInFolder } from '../../../platform/http/static-files.ts'

/** A page with status 200 would hide a mistyped API call or health check, or a missing asset. */
const RESERVED_PATH = /^\/+(game|api|assets|console|lab|docs|health|ready|metrics)(\/|$)/

/** Serves the studio's built game. Mount it after the routers, so that no API request waits for the disk. */
export function gameFiles(folder: string, shedLoad: RequestHandler): RequestHandler {
  const serve = express.static(folder, {
    setHeaders(res) {
      res.locals.routeName = '/{file}'
      res.locals.logging = 'quiet'
      // Browsers must revalidate, because a new build can change a file without renaming it.
      res.setHeader('cache-control', 'no-cache')
    },
  })

  return async (req, res, next) => {
    // The studio's own routes come next, and must not be shed like files.
    const isRead = req.method === 'GET' || req.method === 'HEAD'
    if (isRead && (await existsInFolder(folder, req.path)))
      await shedLoad(req, res, () => serve(req, res, next))
    else next()
  }
}

/**
 * Serves the game's page for its own routes, as Vite does in development: `/tv` gets `tv.html` if that file exists, and
 * otherwise `index.html`. Run it after the studio's routes.
 */
export function gamePages(folder: string, shedLoad: RequestHandler): Router {
  const serve = gameFiles(folder, shedLoad)

  return createRouter().use(async (req, res, next) => {
    const isFilePath = req.path.includes('.')
    if (isFilePath || RESERVED_PATH.test(req.path) || !req.accepts('html')) return next()

    const page = `${req.path}.html`
    req.url = (await existsInFolder(folder, page)) ? page : '/index.html'
    await serve(req, res, next)
  })
}
