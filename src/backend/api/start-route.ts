import { z } from 'zod'
import type { Runtime } from '../../base/runtime-port.ts'
import { parseLocation } from '../regions/location.ts'
import type { PlacedStartRequest, RegionAnswer } from '../regions/ports.ts'
import { isRandomSessionId, sessionIdForKey } from '../sessions/session.ts'
import type { StartResult } from '../sessions/ports.ts'
import { checkUser } from '../../platform/http/check-caller.ts'
import {
  headerText,
  type HttpRequest,
  type HttpResponse,
  type RequestHeaders,
} from '../../platform/http/messages.ts'
import { RequestRejectedError } from '../../platform/http/problems.ts'
import type { Route } from '../../platform/http/router.ts'
import {
  CLIENT_LOCATION_HEADER,
  EARLIER_ATTEMPTS_HEADER,
  IDEMPOTENCY_KEY_HEADER,
  SESSION_ID_HEADER,
} from '../../platform/http/headers.ts'
import { startAnswer, startRequest } from './schemas/session.ts'
import { jsonAnswer, jsonBody, problemAnswer, REJECTED_BODY, UNAVAILABLE, validated } from './common.ts'
import type { StartPort } from './ports.ts'
import { startedView } from './session-routes.ts'

const IDEMPOTENCY_KEY = /^[\x21-\x7e]{1,255}$/

const requestHeaders = z.object({
  [IDEMPOTENCY_KEY_HEADER]: z.string().regex(IDEMPOTENCY_KEY).optional().meta({
    description: 'Makes the start repeatable: the same user and key always give the same session.',
  }),
  [CLIENT_LOCATION_HEADER]: z.string().optional().meta({
    description:
      "The player's latitude and longitude, for proxies that know them. It counts if the body has no `location`; other texts are ignored.",
    example: '52.5,13.4',
  }),
})

export function startRoute(starts: StartPort, runtime: Runtime): Route {
  return {
    method: 'POST',
    path: '/game/start',
    takes: 'object',
    callers: ['player', 'main', 'operator'],
    usesStore: true,
    operation: {
      operationId: 'startSession',
      summary: 'Start a session, or get the one that the player is in',
      tags: ['sessions'],
      requestParams: { header: requestHeaders },
      requestBody: jsonBody(startRequest),
      responses: {
        200: jsonAnswer('The session that there was already, as it is now.', startAnswer),
        201: jsonAnswer('A new session.', startAnswer),
        ...REJECTED_BODY,
        409: problemAnswer(
          'The user is in a session (`active_session_exists`, under the policy `reject`), or the session id belongs to another session.',
        ),
        429: problemAnswer(
          'The player sends too many requests, or the start was sent directly to a region that is at capacity (`region_full`).',
        ),
        503: UNAVAILABLE,
      },
    },
    handle: (request) => answer(starts, runtime, request),
  }
}

async function answer(starts: StartPort, runtime: Runtime, request: HttpRequest): Promise<HttpResponse> {
  const placed = placedStart(request, runtime)
  const answered = await starts.start(placed, request.isForwarded, request.context)
  return answered.kind === 'session' ? startedSession(answered.result) : relayed(answered.answer)
}

export function placedStart(request: HttpRequest, runtime: Runtime): PlacedStartRequest {
  const { user_id: userId, region, latencies_ms: latencies, ...given } = validated(startRequest, request.body)
  checkUser(request.caller, userId)
  const key = idempotencyKey(request.headers)
  const location = given.location ?? parseLocation(headerText(request.headers, CLIENT_LOCATION_HEADER) ?? '')
  return {
    userId,
    ...sessionName(userId, key, request, runtime),
    ...(region !== undefined && { preferredRegion: region }),
    ...(latencies && { latenciesMs: new Map(Object.entries(latencies)) }),
    ...(location && { location }),
    ...(key !== undefined && { idempotencyKey: key }),
  }
}

function idempotencyKey(headers: RequestHeaders): string | undefined {
  const key = headerText(headers, IDEMPOTENCY_KEY_HEADER)
  if (key === undefined || IDEMPOTENCY_KEY.test(key)) return key
  throw new RequestRejectedError(
    'invalid_request',
    'Idempotency-Key must be 1 to 255 visible ASCII characters',
  )
}

/** A client's key names the session; else the forwarding server has drawn its id, else this server does. */
function sessionName(
  userId: string,
  key: string | undefined,
  { headers, isForwarded }: HttpRequest,
  runtime: Runtime,
): Pick<PlacedStartRequest, 'sessionId' | 'idFrom' | 'mayRepeat'> {
  if (key !== undefined) return { sessionId: sessionIdForKey(userId, key), idFrom: 'here', mayRepeat: true }
  const given = isForwarded ? headerText(headers, SESSION_ID_HEADER) : undefined
  if (given === undefined) return { sessionId: runtime.newId(), idFrom: 'here', mayRepeat: false }
  const mayRepeat = headerText(headers, EARLIER_ATTEMPTS_HEADER) !== undefined
  if (isRandomSessionId(given)) return { sessionId: given, idFrom: 'elsewhere', mayRepeat }
  throw new RequestRejectedError(
    'invalid_request',
    `${SESSION_ID_HEADER} must be a UUID of version 4 in lower case`,
  )
}

function startedSession({ outcome, session }: StartResult): HttpResponse {
  return { status: outcome === 'created' ? 201 : 200, body: startedView(session) }
}

function relayed({ status, body, contentType, retryAfter }: RegionAnswer): HttpResponse {
  return {
    status,
    body,
    contentType,
    ...(retryAfter !== undefined && { headers: { 'retry-after': retryAfter } }),
  }
}
