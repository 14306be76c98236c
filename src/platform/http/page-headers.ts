/**
 * Returns headers with a Content Security Policy that allows only `sources`. The headers also block framing, form
 * submissions and referrers.
 */
export function securityHeaders(sources: string): Readonly<Record<string, string>> {
  return {
    'content-security-policy': `default-src 'none'; ${sources}; base-uri 'none'; form-action 'none'; frame-ancestors 'none'`,
    'referrer-policy': 'no-referrer',
  }
}

/**
 * The console may connect to any host, because it fails over to another server when the current server is unavailable.
 */
export const CONSOLE_PAGE_HEADERS = securityHeaders(
  "script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self' ws: wss: http: https:",
)

/**
 * Allows same-origin forms and referrers. The gossiper's page submits a form, and the gossiper checks the `Referer`
 * header to prevent CSRF.
 */
export const GOSSIPER_PAGE_HEADERS = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' data:; form-action 'self'; base-uri 'none'; frame-ancestors 'none'",
  'referrer-policy': 'same-origin',
} as const

/** Swagger UI needs inline styles, and its icons are data URLs. Its "Try it out" button calls this server. */
export const DOCS_PAGE_HEADERS = securityHeaders(
  "script-src 'self'; style-src 'self' 'unsafe-inline'; img-src 'self' data:; connect-src 'self'",
)
