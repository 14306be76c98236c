/** Allows only the given sources. The page cannot be framed, submit forms, or send a referrer. */
function securityHeaders(sources: string): Readonly<Record<string, string>> {
  return {
    'content-security-policy': `default-src 'none'; ${sources}; base-uri 'none'; form-action 'none'; frame-ancestors 'none'`,
    'referrer-policy': 'no-referrer',
  }
}

/** The console can connect anywhere, because it fails over to another server when its own is unavailable. */
export const CONSOLE_PAGE_HEADERS = securityHeaders(
  "script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self' ws: wss: http: https:",
)

/** A gossiper's page submits a form, and the gossiper uses the referrer to check that the form came from that page. */
export const GOSSIPER_PAGE_HEADERS = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' data:; form-action 'self'; base-uri 'none'; frame-ancestors 'none'",
  'referrer-policy': 'same-origin',
} as const

/** Swagger UI needs inline styles and data URLs for its icons. Its "Try it out" button calls this server. */
export const DOCS_PAGE_HEADERS = securityHeaders(
  "script-src 'self'; style-src 'self' 'unsafe-inline'; img-src 'self' data:; connect-src 'self'",
)
