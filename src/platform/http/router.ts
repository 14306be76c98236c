import type { ZodOpenApiOperationObject } from 'zod-openapi'
import { assert } from '../../base/errors.ts'
import type { Callers } from './callers.ts'
import type { HttpRequest, HttpResponse, PathParams, Query } from './messages.ts'
import { RequestRejectedError } from './problems.ts'

/** One operation of a server over HTTP. */
export interface Route {
  /** A GET route answers HEAD too. */
  readonly method: 'GET' | 'PUT' | 'POST' | 'PATCH' | 'DELETE'
  /** Literal but for segments like `{id}`. A last segment `{name*}` takes the rest of the path, slashes included. */
  readonly path: string
  /**
   * The body that is read before `handle`: a JSON object, one whose integers are exact bigints, or any JSON value or none.
   * Absent: the body is not read.
   */
  readonly takes?: 'object' | 'exact object' | 'value'
  /** HEAD is refused: the GET changes something, or its answer has no end. */
  readonly rejectsHead?: true
  /** Its requests are logged at debug level: probes and heartbeats come every few seconds. */
  readonly quiet?: boolean
  /** The callers that a protected server accepts here. */
  readonly callers: Callers
  /** A WebSocket may bring its token as the first message: web pages cannot send it in a header. */
  readonly tokenMayFollow?: true
  /** Refused with `overloaded` while too many requests wait for the session store. */
  readonly usesStore?: true
  /** What a request takes from a player's rate limit, in addition to one unit. */
  readonly surcharge?: (query: Query) => number
  /** What the OpenAPI document says; absent for pages. */
  readonly operation?: ZodOpenApiOperationObject
  handle(request: HttpRequest): Promise<HttpResponse> | HttpResponse
}

/** The routes of one path template, by method. */
export interface Match {
  readonly template: string
  readonly routes: ReadonlyMap<string, Route>
  readonly params: PathParams
}

interface Template {
  readonly path: string
  readonly segments: readonly string[]
  readonly routes: Map<string, Route>
}

const NO_PARAMS: PathParams = {}

/** Finds routes by path. A path without parameters is looked up as it came; others are compared segment by segment. */
export class Router {
  readonly #templates: Template[] = []
  readonly #literal = new Map<string, Match>()

  constructor(routes: readonly Route[]) {
    for (const route of routes) this.#add(route)
    // Literal segments win over parameters, whatever the order of the routes.
    this.#templates.sort((a, b) => parameterCount(a) - parameterCount(b))
  }

  match(path: string): Match | undefined {
    return this.#literal.get(path) ?? this.#search(path)
  }

  #add(route: Route): void {
    let template = this.#templates.find(({ path }) => path === route.path)
    if (!template) {
      template = { path: route.path, segments: route.path.slice(1).split('/'), routes: new Map() }
      this.#templates.push(template)
      if (parameterCount(template) === 0) {
        this.#literal.set(route.path, { template: route.path, routes: template.routes, params: NO_PARAMS })
      }
    }
    assert(!template.routes.has(route.method), `two routes for ${route.method} ${route.path}`)
    template.routes.set(route.method, route)
  }

  #search(path: string): Match | undefined {
    const segments = pathSegments(path)
    for (const template of this.#templates) {
      const params = matchSegments(template.segments, segments)
      if (params) return { template: template.path, routes: template.routes, params }
    }
    return undefined
  }
}

function parameterCount(template: Template): number {
  return template.segments.filter(isParameter).length
}

function isParameter(segment: string): boolean {
  return segment.startsWith('{')
}

function matchSegments(template: readonly string[], segments: readonly string[]): PathParams | undefined {
  const takesRest = template.at(-1)?.endsWith('*}') === true
  if (takesRest ? segments.length < template.length : segments.length !== template.length) return undefined
  const params: Record<string, string> = {}
  for (const [index, expected] of template.entries()) {
    const isRest = takesRest && index === template.length - 1
    const given = (isRest ? segments.slice(index).join('/') : segments[index]) ?? ''
    if (isParameter(expected) && given !== '') params[expected.slice(1, isRest ? -2 : -1)] = given
    else if (given !== expected) return undefined
  }
  return params
}

/** The route for a method of the match; HEAD gets that of GET. */
export function routeFor({ routes }: Match, method: string): Route | undefined {
  if (method !== 'HEAD') return routes.get(method)
  const route = routes.get('GET')
  return route?.rejectsHead ? undefined : route
}

export function allowedMethods({ routes }: Match): string[] {
  return [...routes.values()].flatMap(({ method, rejectsHead }) =>
    method === 'GET' && !rejectsHead ? ['GET', 'HEAD'] : [method],
  )
}

/** A page or one of its files: always the same text. */
export function textRoute(
  path: string,
  contentType: string,
  body: string,
  headers?: HttpResponse['headers'],
): Route {
  const response: HttpResponse = { status: 200, contentType, body, ...(headers && { headers }) }
  return { method: 'GET', path, callers: 'everyone', handle: () => response }
}

export const HTML = 'text/html; charset=utf-8'
export const JAVASCRIPT = 'text/javascript; charset=utf-8'
export const CSS = 'text/css; charset=utf-8'

export interface RequestTarget {
  /** As it came. */
  readonly path: string
  readonly rawQuery: string
}

const ABSOLUTE_FORM = /^https?:\/\/([^/?]*)/i

/** The host in a target of absolute form, with its port. It counts instead of the `Host` header (RFC 9112, 3.2.2). */
export function hostOfTarget(target: string): string | undefined {
  return ABSOLUTE_FORM.exec(target)?.[1]
}

/** Takes the origin form `/path?query` and the absolute form that a proxy sends (RFC 9112, 3.2). */
export function parseTarget(target: string, maxLength: number): RequestTarget {
  if (target.length > maxLength) {
    throw new RequestRejectedError('uri_too_long', `a URI has at most ${maxLength} characters here`)
  }
  const local = target.startsWith('/') ? target : withoutAuthority(target)
  const queryAt = local.indexOf('?')
  if (queryAt < 0) return { path: local || '/', rawQuery: '' }
  return { path: local.slice(0, queryAt) || '/', rawQuery: local.slice(queryAt + 1) }
}

function withoutAuthority(target: string): string {
  if (ABSOLUTE_FORM.test(target) && URL.canParse(target)) return target.replace(ABSOLUTE_FORM, '')
  throw new RequestRejectedError('invalid_request', 'the request target is neither a path nor an http URL')
}

/** Decoded one by one, so that an encoded slash stays inside its segment. */
function pathSegments(path: string): string[] {
  return path
    .slice(1)
    .split('/')
    .map((segment) => decoded(segment, 'path'))
}

const NO_QUERY: Query = {}

export function parseQuery(rawQuery: string): Query {
  if (rawQuery === '') return NO_QUERY
  const query = Object.create(null) as Record<string, string | string[]>
  for (const pair of rawQuery.split('&')) {
    if (pair === '') continue
    const equalsAt = pair.indexOf('=')
    const name = queryText(equalsAt < 0 ? pair : pair.slice(0, equalsAt))
    const value = equalsAt < 0 ? '' : queryText(pair.slice(equalsAt + 1))
    const before = query[name]
    query[name] = before === undefined ? value : [before, value].flat()
  }
  return query
}

function queryText(text: string): string {
  return decoded(text.replaceAll('+', ' '), 'query')
}

function decoded(text: string, where: string): string {
  if (!text.includes('%')) return text
  try {
    return decodeURIComponent(text)
  } catch {
    throw new RequestRejectedError('invalid_request', `the ${where} is not valid percent-encoded UTF-8`)
  }
}
