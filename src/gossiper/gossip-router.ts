import { TLSSocket } from 'node:tls'
import type { Request, RequestHandler, Router } from 'express'
import { isAddress } from '../mesh/wire/strings.ts'
import { createRouter, methodNotAllowed } from '../platform/http/express.ts'
import { FRAMES_TYPE, FROM_HEADER, JSON_TYPE, SKIPPED_PLAYERS_HEADER } from '../platform/http/headers.ts'
import type { Auth } from '../platform/http/middleware/auth.ts'
import { rawBody } from '../platform/http/middleware/body.ts'
import { RequestRejectedError } from '../platform/http/problems.ts'
import { MAX_GOSSIP_BYTES } from './peer-client.ts'
import { type GossiperAppDeps, wallNanos } from './router.ts'

/** The maximum combined size of all request bodies that the server is reading at one time. */
export const MAX_TOTAL_BODY_BYTES = 128 * 1024 * 1024

interface GossipResponse {
  readonly headers: Readonly<Record<string, string>>
  readonly body: Uint8Array
}

/** `POST /gossip` exchanges either full state or mesh frames with a peer. */
export function gossipRouter(deps: GossiperAppDeps, { allow }: Auth): Router {
  const router = createRouter()
  const body = rawBody({ maxBytes: MAX_GOSSIP_BYTES, maxTotalBytes: MAX_TOTAL_BODY_BYTES })

  router
    .route('/gossip')
    .post(allow('operator'), checkPeer(deps), body, (req, res) => {
      const received: Uint8Array = req.body
      deps.events.gossipBytes('received', received.length)
      const response =
        deps.exchangeFrames && mediaType(req) === FRAMES_TYPE
          ? exchangeFrames(req.get(FROM_HEADER) ?? '', received, deps.exchangeFrames)
          : exchangeState(received, deps)
      deps.events.gossipBytes('sent', response.body.length)
      res.set(response.headers).send(response.body)
    })
    .all(methodNotAllowed)

  return router
}

/** Validates the client certificate and headers first, so that a large body is read only from a legitimate peer. */
function checkPeer(deps: GossiperAppDeps): RequestHandler {
  const supported = deps.exchangeFrames ? [JSON_TYPE, FRAMES_TYPE] : [JSON_TYPE]
  return (req, _res, next) => {
    if (deps.requiresPeerCertificate && !(req.socket instanceof TLSSocket && req.socket.authorized))
      throw new RequestRejectedError(
        'certificate_required',
        'present a certificate signed by the CA in --tls-ca',
      )
    const type = mediaType(req)
    if (type === FRAMES_TYPE && !deps.exchangeFrames)
      throw unsupported(
        'this node is not running with --delta; set --delta on every node in the cluster or on none',
      )
    if (!supported.includes(type)) throw unsupported(`send the body as ${supported.join(' or ')}`)
    if (req.headers['content-encoding'] !== undefined)
      throw unsupported('send the body uncompressed, without a Content-Encoding header')
    next()
  }
}

const MERGE_ERRORS = { json: 'invalid_json', player: 'invalid_request' } as const

function exchangeState(received: Uint8Array, { board, runtime, events }: GossiperAppDeps): GossipResponse {
  const outcome = board.merge(decodeUtf8(received), wallNanos(runtime))
  if (!outcome.ok) throw new RequestRejectedError(MERGE_ERRORS[outcome.code], outcome.detail)
  const { agesNanos, leftOut } = outcome
  if (agesNanos.length > 0) events.merged(agesNanos)
  if (leftOut > 0) events.leftOut(leftOut)
  return {
    headers: { 'content-type': JSON_TYPE, ...(leftOut > 0 && { [SKIPPED_PLAYERS_HEADER]: String(leftOut) }) },
    body: board.bytes(),
  }
}

function exchangeFrames(
  from: string,
  received: Uint8Array,
  exchange: NonNullable<GossiperAppDeps['exchangeFrames']>,
): GossipResponse {
  if (!isAddress(from))
    throw new RequestRejectedError(
      'invalid_request',
      `the ${FROM_HEADER} header is required and must be host:port`,
    )
  const response = exchange(from, received)
  return { headers: { 'content-type': FRAMES_TYPE, [FROM_HEADER]: response.from }, body: response.frames }
}

function mediaType(req: Request): string {
  return (req.headers['content-type'] ?? '').split(';', 1)[0]?.trim().toLowerCase() ?? ''
}

const utf8 = new TextDecoder('utf-8', { fatal: true })

function decodeUtf8(bytes: Uint8Array): string {
  try {
    return utf8.decode(bytes)
  } catch {
    throw new RequestRejectedError('invalid_json', 'the body is not valid UTF-8')
  }
}

function unsupported(detail: string): RequestRejectedError {
  return new RequestRejectedError('unsupported_media_type', detail)
}
