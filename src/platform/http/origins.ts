import type { IncomingHttpHeaders } from 'node:http'

// These checks stop a malicious web page from using a visitor's browser to reach a private server. The `Host` check
// blocks DNS rebinding, and the cross-site checks block cross-site request forgery (CSRF).

export interface AllowedHosts {
  /** Hostnames that are allowed in addition to IP addresses and `localhost`. Ports are ignored. */
  readonly names: readonly string[]
  /**
   * Also allows hostnames without a dot, such as Docker Compose service names. An attacker cannot register such a name
   * as a domain.
   */
  readonly allowsLocalNames?: boolean
  /** Tells the client how to fix a rejected request. */
  readonly remedy: string
}

/**
 * Matches an IPv6 address in brackets, or an IPv4 address in any notation. A host that ends in a number is always IPv4,
 * because top-level domains are never numeric.
 */
const IP_ADDRESS = /(?:(?:^|\.)(?:\d+|0x[0-9a-f]*)\.?|^\[[0-9a-f:.]+\])(?::\d*)?$/i
const LOCAL_NAME = /^[^.]*\.?(?::\d*)?$/

export function isAllowedHost(host: string, { names, allowsLocalNames = false }: AllowedHosts): boolean {
  if ((allowsLocalNames && LOCAL_NAME.test(host)) || IP_ADDRESS.test(host)) return true
  const name = hostname(host)
  return name === 'localhost' || name.endsWith('.localhost') || names.some((own) => hostname(own) === name)
}

/**
 * Matches a browser's User-Agent, which a page cannot change on cross-site requests. PowerShell is excluded because its
 * User-Agent also starts with `Mozilla/`.
 */
const BROWSER_USER_AGENT = /^Mozilla\/(?!.*PowerShell\/)/

/**
 * Returns true if a browser sent the request from a page on another site, which may be a CSRF attack.
 *
 * Uses `Sec-Fetch-Site` if present. Browsers send that header only to HTTPS and loopback addresses, so the fallback is
 * to require a `Referer` that matches this host. A malicious page can omit `Referer` but cannot forge it.
 */
export function isCrossSite(headers: IncomingHttpHeaders): boolean {
  const { 'sec-fetch-site': site, 'user-agent': userAgent = '', referer = '', host = '' } = headers
  if (site !== undefined) return site === 'cross-site'
  if (!BROWSER_USER_AGENT.test(userAgent)) return false
  return !URL.canParse(referer) || hostname(new URL(referer).host) !== hostname(host)
}

const LOOPBACK_NAME = /^(?:(?:.*\.)?localhost|127\.[\d.]+|\[::1\])$/

/**
 * Returns true if the `Origin` header is not a loopback address, this host or one of `names`. Ports are ignored,
 * because a game in development is usually served from another port on the same host.
 */
export function isForeignOrigin(
  { origin, host = '' }: IncomingHttpHeaders,
  names: readonly string[],
): boolean {
  if (origin === undefined) return false
  const page = URL.canParse(origin) ? hostname(new URL(origin).host) : ''
  return page === '' || !(LOOPBACK_NAME.test(page) || [host, ...names].map(hostname).includes(page))
}

/** Lowercases the host and removes its port and trailing dot. */
function hostname(host: string): string {
  return host.toLowerCase().replace(/:\d*$/, '').replace(/\.$/, '')
}
