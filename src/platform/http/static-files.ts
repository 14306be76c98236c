import { access } from 'node:fs/promises'
import { join } from 'node:path'
import type { RequestHandler } from 'express'
import expressStaticGzip from 'express-static-gzip'
import { WEB_ROOT } from './web-files.ts'

/** Serves the scripts, styles and images of all pages. Mount it at `/assets`. */
export function webAssets(): RequestHandler {
  const serve = expressStaticGzip(join(WEB_ROOT, 'assets'), {
    enableBrotli: true,
    index: false,
    serveStatic: {
      redirect: false,
      // Assets can be cached forever, because their file names contain a content hash.
      setHeaders: (res) => res.setHeader('cache-control', 'public, max-age=31536000, immutable'),
    },
  })
  return (req, res, next) => {
    res.locals.routeName = '/assets/{file}'
    res.locals.logging = 'quiet'
    void serve(req, res, next)
  }
}

/** Returns true if the URL's path names a file or a subfolder. */
export async function existsInFolder(folder: string, urlPath: string): Promise<boolean> {
  try {
    // The inner join resolves "..", so that the path stays inside the folder.
    await access(join(folder, join('/', decodeURIComponent(urlPath))))
    return true
  } catch {
    return false
  }
}
