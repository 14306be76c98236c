import { headerText, type RawRequest, type RequestHeaders } from './messages.ts'
import { RequestRejectedError } from './problems.ts'
import { hostOfTarget } from './router.ts'

/**
 * Web pages can make a browser send requests to servers that only the browser's machine reaches. Two things give them away:
 * the host that was asked for, and the site of the page.
 */

/** The names by which a server may be called. */
export interface ServedHosts {
  /** Besides addresses and `localhost`. A port in them is ignored. */
  readonly names: readonly string[]
  /** Names without a dot are served too. */
  readonly servesLocalNames?: boolean
  /** What to do about a name that is missing. */
  readonly remedy: string
}

/** No domain ends in a number: such a host is an IPv4 address in one of its forms. An IPv6 address stands in brackets. */
const ADDRESS = /(?:(?:^|\.)(?:\d+|0x[0-9a-f]*)\.?|^\[[0-9a-f:.]+\])(?::\d*)?$/i

/** A name without a dot belongs to the own network, such as that of a Compose service. */
const LOCAL_NAME = /^[^.]*\.?(?::\d*)?$/

/**
 * The refusal of a request whose host is no name of this server. It may be one of DNS rebinding: its owner makes it point to
 * this machine, so that a page from there may call a server here. No browser leaves the header out.
 */
export function hostFault(
  request: Pick<RawRequest, 'target' | 'headers'>,
  { names, servesLocalNames = false, remedy }: ServedHosts,
): RequestRejectedError | undefined {
  const host = requestedHost(request)
  if (host === undefined || (servesLocalNames && LOCAL_NAME.test(host)) || ADDRESS.test(host))
    return undefined
  const name = nameIn(host)
  if (name === 'localhost' || name.endsWith('.localhost') || names.some((own) => nameIn(own) === name))
    return undefined
  return new RequestRejectedError('host_not_served', `this server is not known as ${host}: ${remedy}`)
}

/** The host that the client asked for, with its port. */
function requestedHost({ target, headers }: Pick<RawRequest, 'target' | 'headers'>): string | undefined {
  return hostOfTarget(target) ?? headerText(headers, 'host')
}

/** In lower case, without port, and without the dot that a full name may end in. */
function nameIn(host: string): string {
  return host.toLowerCase().replace(/:\d*$/, '').replace(/\.$/, '')
}

/** All browsers send it, and no page can change it on requests to other sites. PowerShell is the known program that does too. */
const BROWSER = /^Mozilla\/(?!.*PowerShell\/)/

/**
 * Whether a page of another site made a browser send the request. Browsers say so by `Sec-Fetch-Site`, but only to HTTPS and
 * loopback addresses. Elsewhere a browser has to name a page of this host as `Referer`: other pages can leave that header out,
 * and cannot forge it.
 */
export function isFromOtherSite(request: RawRequest): boolean {
  const { headers } = request
  const site = headerText(headers, 'sec-fetch-site')
  if (site !== undefined) return site === 'cross-site'
  if (!BROWSER.test(headerText(headers, 'user-agent') ?? '')) return false
  const page = headerText(headers, 'referer') ?? ''
  return !URL.canParse(page) || nameIn(new URL(page).host) !== nameIn(requestedHost(request) ?? '')
}

const OWN_MACHINE = /^(?:(?:.*\.)?localhost|127\.[\d.]+|\[::1\])$/

/**
 * Whether a page of another machine sent the request, by the `Origin` that browsers add to all requests whose answer a page can
 * read. Pages of this host on other ports are not foreign: games under development are served from there.
 */
export function isFromForeignPage(headers: RequestHeaders, ownNames: readonly string[]): boolean {
  const origin = headerText(headers, 'origin')
  if (origin === undefined) return false
  const page = URL.canParse(origin) ? nameIn(new URL(origin).host) : ''
  const own = [headerText(headers, 'host') ?? '', ...ownNames].map(nameIn)
  return page === '' || !(OWN_MACHINE.test(page) || own.includes(page))
}

/** Lets pages of all sites read the answer: it takes a token, or `isFromForeignPage` has refused the others. */
export const READABLE_BY_PAGES = {
  'access-control-allow-origin': '*',
  'access-control-expose-headers': 'retry-after, x-request-id',
}

/** What browsers ask before a page sends JSON or a token (a preflight request). They remember the answer for two hours. */
export const ALLOWED_TO_PAGES = {
  'access-control-allow-methods': 'GET, POST, PUT',
  'access-control-allow-headers':
    'authorization, content-type, idempotency-key, x-request-id, traceparent, tracestate',
  'access-control-max-age': '7200',
}
