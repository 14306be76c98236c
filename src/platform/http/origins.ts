import type { IncomingHttpHeaders } from 'node:http'

// A web page can make a browser send requests to servers that only the browser's machine can reach. Two things give such a
// request away: the host that it names, and the site of the page.

export interface AllowedHosts {
  /** Allowed in addition to IP addresses and `localhost`. Ports are ignored. */
  readonly names: readonly string[]
  /** Also allows names without a dot, such as those of Compose services. Nobody can register them as a domain. */
  readonly allowsLocalNames?: boolean
  /** Tells the client how to fix a rejected request. */
  readonly remedy: string
}

/** No domain ends in a number, so such a host is some form of IPv4 address. IPv6 addresses are in brackets. */
const IP_ADDRESS = /(?:(?:^|\.)(?:\d+|0x[0-9a-f]*)\.?|^\[[0-9a-f:.]+\])(?::\d*)?$/i
const LOCAL_NAME = /^[^.]*\.?(?::\d*)?$/

export function isAllowedHost(host: string, { names, allowsLocalNames = false }: AllowedHosts): boolean {
  if ((allowsLocalNames && LOCAL_NAME.test(host)) || IP_ADDRESS.test(host)) return true
  const name = hostname(host)
  return name === 'localhost' || name.endsWith('.localhost') || names.some((own) => hostname(own) === name)
}

/** Every browser sends this, and a page cannot change it on cross-site requests. PowerShell sends it too. */
const BROWSER_USER_AGENT = /^Mozilla\/(?!.*PowerShell\/)/

/**
 * Whether a page on another site made a browser send the request. Browsers report this in `Sec-Fetch-Site`, but only to HTTPS and
 * loopback addresses. Elsewhere the `Referer` must name this host: another site can omit that header but cannot forge it.
 */
export function isCrossSite(headers: IncomingHttpHeaders): boolean {
  const { 'sec-fetch-site': site, 'user-agent': userAgent = '', referer = '', host = '' } = headers
  if (site !== undefined) return site === 'cross-site'
  if (!BROWSER_USER_AGENT.test(userAgent)) return false
  return !URL.canParse(referer) || hostname(new URL(referer).host) !== hostname(host)
}

const LOOPBACK_NAME = /^(?:(?:.*\.)?localhost|127\.[\d.]+|\[::1\])$/

/**
 * Whether the `Origin` header names a page on another machine. Pages on other ports of this host do not count, because games
 * under development are served from there.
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
