import { isAddress } from '../mesh/wire/text.ts'
import { headerText, type HttpRequest, type HttpResponse } from '../platform/http/messages.ts'
import { RequestRejectedError } from '../platform/http/problems.ts'
import type { Route } from '../platform/http/router.ts'
import { FRAMES_TYPE, FROM_HEADER, JSON_TYPE, LEFT_OUT_HEADER } from '../platform/http/headers.ts'
import { type PlayerDeps, wallNanos } from './router.ts'

/** `POST /gossip`: a peer's full state against the own one, or frames of its engine against frames of this one's. */
export function gossipRoute(parts: PlayerDeps): Route {
  return {
    method: 'POST',
    path: '/gossip',
    callers: ['operator'],
    handle: (request) => exchange(request, parts),
  }
}

async function exchange({ headers, raw }: HttpRequest, parts: PlayerDeps): Promise<HttpResponse> {
  if (parts.certifiedPeers && raw.connection?.authorized !== true) {
    throw new RequestRejectedError(
      'certificate_required',
      'show a certificate that the authority of --tls-ca has signed',
    )
  }
  const type = (headerText(headers, 'content-type') ?? '').split(';', 1)[0]?.trim().toLowerCase() ?? ''
  const isFrames = type === FRAMES_TYPE && parts.frames !== undefined
  if (type !== JSON_TYPE && !isFrames) throw unsupported(type, parts)
  if (headers['content-encoding'] !== undefined)
    throw new RequestRejectedError('unsupported_media_type', 'bodies are taken without content encoding')
  const received = await raw.readBody()
  parts.events.gossipBytes('received', received.length)
  const answer = isFrames
    ? answerFrames(headerText(headers, FROM_HEADER) ?? '', received, parts)
    : answerState(received, parts)
  parts.events.gossipBytes('sent', answer.body.length)
  return { status: 200, ...answer }
}

interface GossipAnswer extends Omit<HttpResponse, 'status'> {
  readonly body: Uint8Array
}

function answerState(received: Uint8Array, parts: PlayerDeps): GossipAnswer {
  const { board, runtime, events } = parts
  const outcome = board.merge(textOf(received), wallNanos(runtime))
  if (!outcome.ok) throw new RequestRejectedError(CODES[outcome.code], outcome.detail)
  if (outcome.agesNanos.length > 0) events.merged(outcome.agesNanos)
  if (outcome.leftOut > 0) events.leftOut(outcome.leftOut)
  return {
    body: board.bytes(),
    ...(outcome.leftOut > 0 && { headers: { [LEFT_OUT_HEADER]: String(outcome.leftOut) } }),
  }
}

const CODES = { json: 'invalid_json', player: 'invalid_request', full: 'too_many_players' } as const

function answerFrames(from: string, received: Uint8Array, { frames }: PlayerDeps): GossipAnswer {
  if (!isAddress(from))
    throw new RequestRejectedError('invalid_request', `frames need the header ${FROM_HEADER}: host:port`)
  const answer = frames?.(from, received)
  return {
    contentType: FRAMES_TYPE,
    body: answer?.frames ?? new Uint8Array(),
    headers: answer ? { [FROM_HEADER]: answer.from } : {},
  }
}

const TEXT = new TextDecoder('utf-8', { fatal: true })

function textOf(bytes: Uint8Array): string {
  try {
    return TEXT.decode(bytes)
  } catch {
    throw new RequestRejectedError('invalid_json', 'the body is not UTF-8')
  }
}

function unsupported(type: string, { frames }: PlayerDeps): RequestRejectedError {
  const taken = frames ? `${JSON_TYPE} or ${FRAMES_TYPE}` : JSON_TYPE
  return new RequestRejectedError(
    'unsupported_media_type',
    type === FRAMES_TYPE
      ? 'this node exchanges full states: all of a cluster run with --delta, or none'
      : `a body here is ${taken}`,
  )
}
