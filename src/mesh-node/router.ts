import type { ErrorRequestHandler, Request, Router } from 'express'
import { OperatingError, errorMessage, isError } from '../base/errors.ts'
import { isInteger, isObject, type Json, type JsonObject, parseJson } from '../base/exact-json.ts'
import { NodeFullError } from '../mesh/sdk/errors.ts'
import { MAX_TTL } from '../mesh/wire/limits.ts'
import { createRouter, methodNotAllowed } from '../platform/http/express.ts'
import type { Auth } from '../platform/http/middleware/auth.ts'
import { exactJsonBody } from '../platform/http/middleware/body.ts'
import { isProblemCode, RequestRejectedError } from '../platform/http/problems.ts'
import type { EventStreams } from './event-streams.ts'
import { toJsonLine } from './json-lines.ts'
import type { KeyView, NodeControl } from './node-control.ts'

type Query = Request['query']

/** The size limit for a request body. The largest allowed value fits, even if every character is escaped. */
export const MAX_BODY_BYTES = 262_144
/**
 * The maximum number of keys in a listing, and the listing's maximum length. The last key may push a listing over the
 * length limit.
 */
const MAX_LISTED_KEYS = 10_000
export const MAX_LISTED_LENGTH = 8 * 1_048_576
const DEFAULT_QUERY_MS = 5_000
const MAX_QUERY_MS = 60_000

/** The mesh node's HTTP routes, documented in docs/reference/mesh-nodes.md. */
export function meshRouter(node: NodeControl, streams: EventStreams, { allow }: Auth): Router {
  const operator = allow('operator')
  const json = exactJsonBody(parseJson, { maxBytes: MAX_BODY_BYTES })
  const router = createRouter()

  const views: Record<string, (query: Query) => unknown> = {
    '/status': () => node.status(),
    '/members': () => ({ members: node.members() }),
    '/stats': () => node.stats(),
    '/rtt': (query) => ({ round_trips: roundTrips(node, query) }),
    '/keys': (query) => listKeys(node, queryParam(query, 'prefix') ?? ''),
  }
  for (const [path, view] of Object.entries(views))
    router
      .route(path)
      .get(operator, (req, res) => void res.json(view(req.query)))
      .all(methodNotAllowed)

  router
    .route('/leave')
    .post(operator, (_req, res) => {
      node.leave()
      res.status(202).json({ leaving: node.status().name })
    })
    .all(methodNotAllowed)

  router
    .route('/metadata')
    .patch(operator, json, (req, res) => {
      if (!isObject(req.body)) throw invalid('the body must be a JSON object with the metadata to set')
      node.describe(req.body)
      res.status(204).end()
    })
    .all(methodNotAllowed)

  router
    .route('/keys/*key')
    .get(operator, (req, res) => {
      const found = node.get(keyParam(req))
      if (!found) throw keyNotFound(keyParam(req))
      res.json(found)
    })
    .put(operator, json, (req, res) => {
      if (req.body === undefined) throw invalid('the body must be the value to store, as JSON')
      node.set(keyParam(req), req.body as Json)
      res.json(node.get(keyParam(req)))
    })
    .delete(operator, (req, res) => {
      if (!node.delete(keyParam(req))) throw keyNotFound(keyParam(req))
      res.status(204).end()
    })
    .all(methodNotAllowed)

  router
    .route('/broadcast')
    .post(operator, json, async (req, res) => {
      const { name, payload, ttl } = parseFields(req.body, ['name', 'payload', 'ttl'])
      await node.broadcast(parseName(name), payload ?? null, parseInteger('ttl', ttl, 0, MAX_TTL))
      res.json({ sent: true })
    })
    .all(methodNotAllowed)

  router
    .route('/query')
    .post(operator, json, async (req, res) => {
      const { name, payload, to, timeout_ms } = parseFields(req.body, ['name', 'payload', 'to', 'timeout_ms'])
      const timeoutMs = parseInteger('timeout_ms', timeout_ms, 1, MAX_QUERY_MS) ?? DEFAULT_QUERY_MS
      res.json(
        await node.query({
          name: parseName(name),
          payload: payload ?? null,
          to: parseMembers(to),
          timeoutMs,
        }),
      )
    })
    .all(methodNotAllowed)

  router
    .route('/watch')
    .head(methodNotAllowed)
    .get(operator, ({ query }, res) => {
      streams.open(res, (listener) => node.watch(queryParam(query, 'prefix') ?? '', listener))
    })
    .all(methodNotAllowed)

  router
    .route('/events')
    .head(methodNotAllowed)
    .get(operator, ({ query }, res) => {
      streams.open(res, (listener) => node.onEvent(listener, queryParam(query, 'rounds') === 'true'))
    })
    .all(methodNotAllowed)

  return router.use(exposeNodeErrors)
}

/** Express splits a wildcard parameter at slashes, so rejoin the segments to get the key. */
function keyParam({ params }: Request): string {
  return [params['key']].flat().join('/')
}

function keyNotFound(key: string): RequestRejectedError {
  return new RequestRejectedError('key_not_found', `key "${key}" does not exist`)
}

/** If the client can fix an error, converts it to an HTTP error with the same message. */
const exposeNodeErrors: ErrorRequestHandler = (error: unknown, _req, _res, _next) => {
  if (error instanceof RequestRejectedError) throw error
  // A 503 would invite a retry, which does not help a full node.
  if (error instanceof NodeFullError) throw new RequestRejectedError('payload_too_large', error.message)
  if (error instanceof OperatingError)
    throw new RequestRejectedError(isProblemCode(error.code) ? error.code : 'overloaded', error.message)
  // The mesh node throws these error types when a name or value is invalid.
  const isInvalidInput =
    error instanceof RangeError ||
    error instanceof TypeError ||
    (isError(error) && error.name === 'ValueTypeError')
  throw isInvalidInput ? invalid(errorMessage(error)) : error
}

function listKeys(node: NodeControl, prefix: string) {
  const keys: KeyView[] = []
  let length = 0
  for (const key of node.keys(prefix)) {
    if (keys.length === MAX_LISTED_KEYS || length > MAX_LISTED_LENGTH) return { keys, more: true }
    keys.push(key)
    length += toJsonLine(key).length
  }
  return { keys, more: false }
}

function roundTrips(node: NodeControl, query: Query) {
  const memberName = queryParam(query, 'member')
  const members = node
    .members()
    .filter(({ name, self }) => (memberName === undefined ? !self : name === memberName))
  if (memberName !== undefined && members.length === 0)
    throw new RequestRejectedError('unknown_member', `"${memberName}" is not a member of the mesh`)
  return members.map(({ name, address, state, rtt_ms }) => ({ name, address, state, rtt_ms }))
}

/** Returns the first value of a repeated parameter. */
function queryParam(query: Query, name: string): string | undefined {
  const [value] = [query[name]].flat()
  return typeof value === 'string' ? value : undefined
}

function parseFields(body: unknown, known: readonly string[]): Partial<JsonObject> {
  if (!isObject(body)) throw invalid(`the body must be a JSON object with the fields ${known.join(', ')}`)
  const unknown = Object.keys(body).find((field) => !known.includes(field))
  if (unknown !== undefined) throw invalid(`unknown field "${unknown.slice(0, 80)}"`)
  return body
}

function parseName(value: Json | undefined): string {
  if (typeof value === 'string' && value !== '') return value
  throw invalid('"name" must be a non-empty string')
}

function parseMembers(value: Json | undefined): readonly string[] | undefined {
  if (value === undefined) return undefined
  const list: readonly unknown[] = Array.isArray(value) ? value : [value]
  const names = list.filter((name) => typeof name === 'string')
  if (names.length > 0 && names.length === list.length) return names
  throw invalid('"to" must be a member name or a non-empty array of member names')
}

function parseInteger(field: string, value: Json | undefined, min: number, max: number): number | undefined {
  if (value === undefined || (isInteger(value) && value >= min && value <= max)) return value
  throw invalid(`"${field}" must be an integer from ${min} to ${max}`)
}

function invalid(detail: string): RequestRejectedError {
  return new RequestRejectedError('invalid_request', detail)
}
