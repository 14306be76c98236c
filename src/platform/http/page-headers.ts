/** A page gets nothing from elsewhere, cannot be framed and sends nothing away. */
function policy(sources: string): Readonly<Record<string, string>> {
  return {
    'content-security-policy': `default-src 'none'; ${sources}; base-uri 'none'; form-action 'none'; frame-ancestors 'none'`,
    'referrer-policy': 'no-referrer',
  }
}

/** The console opens one WebSocket, also to other servers when its own one is gone. */
export const CONSOLE_PAGE_HEADERS = policy(
  "script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self' ws: wss: http: https:",
)

/** The form of a gossiper works without scripts. Its node tells its own page by the referrer. */
export const GOSSIPER_PAGE_HEADERS = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' data:; form-action 'self'; base-uri 'none'; frame-ancestors 'none'",
  'referrer-policy': 'same-origin',
} as const

/** Swagger UI sets inline styles and draws its icons from data URLs; "Try it out" calls this server. */
export const DOCS_PAGE_HEADERS = policy(
  "script-src 'self'; style-src 'self' 'unsafe-inline'; img-src 'self' data:; connect-src 'self'",
)
