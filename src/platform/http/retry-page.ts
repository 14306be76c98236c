import { createHash } from 'node:crypto'
import type { Request, Response } from 'express'
import { securityHeaders } from './page-headers.ts'

/**
 * The delay is random, so that rejected browsers do not all return at once. A `<meta>` refresh is only the fallback,
 * because it merely scrolls if the URL has a fragment, such as an invite code.
 */
const SCRIPT = 'setTimeout(() => location.reload(), 2000 + Math.random() * 4000)'

/** The page uses no other file, not even an icon, because an overloaded server might reject that too. */
const PAGE = `<!doctype html>
<html lang="en">
  <head>
    <meta charset="utf-8">
    <meta name="viewport" content="width=device-width, initial-scale=1">
    <meta name="color-scheme" content="light dark">
    <title>The server is busy</title>
    <link rel="icon" href="data:,">
    <script>${SCRIPT}</script>
    <noscript><meta http-equiv="refresh" content="5"></noscript>
  </head>
  <body style="margin: 30vh 1rem 0; font: 1rem/1.5 system-ui, sans-serif; text-align: center">
    <h1>The server is busy</h1>
    <p>This page will try again in a few seconds.</p>
  </body>
</html>
`

const SCRIPT_HASH = createHash('sha256').update(SCRIPT).digest('base64')
const HEADERS = securityHeaders(
  `script-src 'sha256-${SCRIPT_HASH}'; style-src 'unsafe-inline'; img-src data:`,
)

/** Returns true for a browser's navigation. Browsers do not send `Sec-Fetch-Mode` over plain HTTP. */
export function wantsPage(req: Request): boolean {
  return req.method === 'GET' && req.accepts('json', 'html') === 'html'
}

/** Sends a page that reloads itself, with the status that `res` already has. */
export function sendRetryPage(res: Response): void {
  res.set(HEADERS).type('html').send(PAGE)
}
