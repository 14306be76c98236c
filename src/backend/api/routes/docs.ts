import { join } from 'node:path'
import type { Router } from 'express'
import { createRouter, methodNotAllowed } from '../../../platform/http/express.ts'
import { logQuietly } from '../../../platform/http/middleware/request-log.ts'
import { DOCS_PAGE_HEADERS } from '../../../platform/http/page-headers.ts'
import { WEB_ROOT } from '../../../platform/http/web-files.ts'
import { openApiDocument } from '../openapi/openapi.ts'

/** The build copies Swagger UI here, so that the page needs no CDN and works offline. */
const SWAGGER_UI_ROOT = join(WEB_ROOT, 'swagger-ui')
const SWAGGER_UI_FILES = ['swagger-ui.css', 'swagger-ui-bundle.js', 'favicon-32x32.png']

/** The page loads its scripts from files, so that its Content-Security-Policy can forbid inline scripts. */
const DOCS_PAGE = `<!doctype html>
<html lang="en">
  <head>
    <meta charset="utf-8">
    <meta name="viewport" content="width=device-width, initial-scale=1">
    <title>Gamemesh API</title>
    <link rel="icon" href="docs/favicon-32x32.png">
    <link rel="stylesheet" href="docs/swagger-ui.css">
  </head>
  <body>
    <main id="swagger-ui"></main>
    <noscript>This page needs JavaScript. The API is also described in <a href="openapi.json">openapi.json</a>.</noscript>
    <script src="docs/swagger-ui-bundle.js"></script>
    <script src="docs/show.js"></script>
  </body>
</html>
`

const DOCS_SCRIPT = `SwaggerUIBundle({ url: 'openapi.json', dom_id: '#swagger-ui', deepLinking: true })
`

/** The OpenAPI document, and Swagger UI to browse it. */
export function docsRouter(version: string, role: 'main' | 'regional'): Router {
  const router = createRouter()

  let document: string | undefined
  router
    .route('/openapi.json')
    .get((_req, res) => {
      document ??= JSON.stringify(openApiDocument(version, role))
      res.type('json').send(document)
    })
    .all(methodNotAllowed)

  router
    .route('/docs')
    .get((_req, res) => void res.set(DOCS_PAGE_HEADERS).send(DOCS_PAGE))
    .all(methodNotAllowed)

  router
    .route('/docs/show.js')
    .get((_req, res) => void res.type('js').send(DOCS_SCRIPT))
    .all(methodNotAllowed)

  const headers = { 'cache-control': 'public, max-age=3600' }
  for (const file of SWAGGER_UI_FILES)
    router
      .route(`/docs/${file}`)
      .get(logQuietly, (_req, res) => res.sendFile(file, { root: SWAGGER_UI_ROOT, headers }))
      .all(methodNotAllowed)

  return router
}
