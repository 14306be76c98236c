import { isInteger, isObject, type Json, type JsonObject } from '../base/exact-json.ts'
import { OperatingError, errorMessage, isError } from '../base/errors.ts'
import { MAX_TTL } from '../mesh/wire/limits.ts'
import type { EventStreams } from './event-streams.ts'
import type { HttpRequest, HttpResponse, Query } from '../platform/http/messages.ts'
import { isProblemCode, RequestRejectedError } from '../platform/http/problems.ts'
import type { Route } from '../platform/http/router.ts'
import { metricsRoute } from '../platform/http/metrics-route.ts'
import type { KeyView, NodeControl } from './node-control.ts'

/** Keys in one list, and characters of JSON that they take; the last one may exceed it. */
const MAX_LISTED_KEYS = 10_000
export const MAX_LISTED_LENGTH = 8 * 1_048_576
const callers = ['operator'] as const
const DEFAULT_QUERY_MS = 5_000
const MAX_QUERY_MS = 60_000

/** The routes of a mesh node, which docs/mesh.md lists. */
export function meshRoutes(
  node: NodeControl,
  streams: EventStreams,
  toJson: (value: unknown) => string,
): Route[] {
  const routes: Route[] = [
    { method: 'GET', path: '/status', callers, handle: () => ok(node.status()) },
    { method: 'GET', path: '/members', callers, handle: () => ok({ members: node.members() }) },
    { method: 'GET', path: '/stats', callers, handle: () => ok(node.stats()) },
    {
      method: 'GET',
      path: '/rtt',
      callers,
      handle: ({ query }) => ok({ round_trips: roundTrips(node, query) }),
    },
    metricsRoute(node.metrics),
    {
      method: 'POST',
      path: '/leave',
      callers,
      handle() {
        node.leave()
        return { status: 202, body: { leaving: node.status().name } }
      },
    },
    {
      method: 'PATCH',
      path: '/metadata',
      callers,
      takes: 'value',
      handle({ body }) {
        if (!isObject(body)) throw invalid('the body is a JSON object: the new metadata of this node')
        node.describe(body)
        return { status: 204 }
      },
    },
    {
      method: 'GET',
      path: '/keys',
      callers,
      handle: ({ query }) => ok(listKeys(node, text(query, 'prefix') ?? '', toJson)),
    },
    ...keyRoutes(node),
    {
      method: 'POST',
      path: '/broadcast',
      callers,
      takes: 'value',
      async handle({ body }) {
        const { name, payload, ttl } = readFields(body, ['name', 'payload', 'ttl'])
        await node.broadcast(readName(name), payload ?? null, readInteger('ttl', ttl, 0, MAX_TTL))
        return ok({ sent: true })
      },
    },
    {
      method: 'POST',
      path: '/query',
      callers,
      takes: 'value',
      async handle({ body }) {
        const { name, payload, to, timeout_ms } = readFields(body, ['name', 'payload', 'to', 'timeout_ms'])
        const timeoutMs = readInteger('timeout_ms', timeout_ms, 1, MAX_QUERY_MS) ?? DEFAULT_QUERY_MS
        const question = { name: readName(name), payload: payload ?? null, to: readMembers(to), timeoutMs }
        return ok(await node.query(question))
      },
    },
    {
      method: 'GET',
      path: '/watch',
      callers,
      rejectsHead: true,
      handle: ({ query }) => streams.answer((listener) => node.watch(text(query, 'prefix') ?? '', listener)),
    },
    {
      method: 'GET',
      path: '/events',
      callers,
      rejectsHead: true,
      handle: ({ query }) =>
        streams.answer((listener) => node.onEvent(listener, text(query, 'rounds') === 'true')),
    },
  ]
  return routes.map((route) => ({ ...route, handle: (request) => withRejections(route, request) }))
}

function keyRoutes(node: NodeControl): Route[] {
  const path = '/keys/{key*}'
  const missing = (key: string) => new RequestRejectedError('key_not_found', `"${key}" has no value here`)
  return [
    {
      method: 'GET',
      path,
      callers,
      handle({ params: { key = '' } }) {
        const found = node.get(key)
        if (!found) throw missing(key)
        return ok(found)
      },
    },
    {
      method: 'PUT',
      path,
      callers,
      takes: 'value',
      handle({ params: { key = '' }, body }) {
        if (body === undefined) throw invalid('the body is the value, as JSON')
        node.set(key, body as Json)
        return ok(node.get(key))
      },
    },
    {
      method: 'DELETE',
      path,
      callers,
      handle({ params: { key = '' } }) {
        if (!node.delete(key)) throw missing(key)
        return { status: 204 }
      },
    },
  ]
}

/** Errors of the node that the client can do something about become refusals with their own text. */
async function withRejections(route: Route, request: HttpRequest): Promise<HttpResponse> {
  try {
    return await route.handle(request)
  } catch (error) {
    if (error instanceof RequestRejectedError) throw error
    if (error instanceof OperatingError)
      throw new RequestRejectedError(isProblemCode(error.code) ? error.code : 'overloaded', error.message)
    // The node throws these for names and values that it does not take.
    const isRejection =
      error instanceof RangeError ||
      error instanceof TypeError ||
      (isError(error) && error.name === 'ValueTypeError')
    throw isRejection ? invalid(errorMessage(error)) : error
  }
}

function listKeys(node: NodeControl, prefix: string, toJson: (value: unknown) => string) {
  const keys: KeyView[] = []
  let length = 0
  for (const key of node.keys(prefix)) {
    if (keys.length === MAX_LISTED_KEYS || length > MAX_LISTED_LENGTH) return { keys, more: true }
    keys.push(key)
    length += toJson(key).length
  }
  return { keys, more: false }
}

function roundTrips(node: NodeControl, query: Query) {
  const wanted = text(query, 'member')
  const members = node.members().filter(({ name, self }) => (wanted === undefined ? !self : name === wanted))
  if (wanted !== undefined && members.length === 0)
    throw new RequestRejectedError('unknown_member', `"${wanted}" is no member`)
  return members.map(({ name, address, state, rtt_ms }) => ({ name, address, state, rtt_ms }))
}

/** Of a parameter that came several times the first counts. */
function text(query: Query, name: string): string | undefined {
  const value = query[name]
  return typeof value === 'string' ? value : value?.[0]
}

function readFields(body: unknown, known: readonly string[]): Partial<JsonObject> {
  if (!isObject(body)) throw invalid(`the body is a JSON object with ${known.join(', ')}`)
  const unknown = Object.keys(body).find((field) => !known.includes(field))
  if (unknown !== undefined) throw invalid(`${unknown.slice(0, 80)}: there is no such field`)
  return body
}

function readName(value: Json | undefined): string {
  if (typeof value === 'string' && value !== '') return value
  throw invalid('name: a text is needed')
}

function readMembers(value: Json | undefined): readonly string[] | undefined {
  if (value === undefined) return undefined
  const list: readonly unknown[] = Array.isArray(value) ? value : [value]
  const names = list.filter((name) => typeof name === 'string')
  if (names.length > 0 && names.length === list.length) return names
  throw invalid('to: names of members')
}

function readInteger(field: string, value: Json | undefined, low: number, high: number): number | undefined {
  if (value === undefined || (isInteger(value) && value >= low && value <= high)) return value
  throw invalid(`${field}: a whole number from ${low} to ${high}`)
}

function ok(body: unknown): HttpResponse {
  return { status: 200, body }
}

function invalid(detail: string): RequestRejectedError {
  return new RequestRejectedError('invalid_request', detail)
}
