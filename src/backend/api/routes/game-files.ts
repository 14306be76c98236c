import express, { type RequestHandler } from 'express'
import { existsInFolder } from '../../../platform/http/static-files.ts'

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
