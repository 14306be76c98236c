import type { IncomingHttpHeaders } from 'node:http'
import type { Request, RequestHandler } from 'express'
import type { Runtime } from '../../../base/runtime-port.ts'
import { checkUser } from '../../../platform/http/callers.ts'
import {
  CLIENT_LOCATION_HEADER,
  DEADLINE_HEADER,
  EARLIER_ATTEMPTS_HEADER,
  FORWARDED_HEADER,
  getHeader,
  IDEMPOTENCY_KEY_HEADER,
  SESSION_ID_HEADER,
} from '../../../platform/http/headers.ts'
import type { RequestLocals } from '../../../platform/http/locals.ts'
import { RequestRejectedError } from '../../../platform/http/problems.ts'
import { parseLocation } from '../../regions/location.ts'
import type { PlacedStartRequest } from '../../regions/ports.ts'
import { isRegionName } from '../../regions/region.ts'
import { isRandomSessionId, sessionIdForKey } from '../../sessions/session.ts'
import type { Authenticator } from '../../../platform/http/middleware/auth.ts'
import { IDEMPOTENCY_KEY, startRequest, toStartRequest } from '../../schemas/session.ts'
import { validate } from './validate.ts'

/** Validates the body and headers of a session start request, and chooses the session ID. */
export function parseStart(
  { headers, body }: Request,
  locals: RequestLocals,
  runtime: Runtime,
): PlacedStartRequest {
  const request = toStartRequest(validate(startRequest, body))
  const { userId } = request
  locals.userId = userId
  checkUser(locals.caller, userId)
  const key = parseIdempotencyKey(headers)
  const location = request.location ?? parseLocation(getHeader(headers, CLIENT_LOCATION_HEADER) ?? '')
  return {
    ...request,
    ...chooseSessionId(userId, key, locals.isForwarded ? headers : {}, runtime),
    ...(location && { location }),
    ...(key !== undefined && { idempotencyKey: key }),
  }
}

function parseIdempotencyKey(headers: IncomingHttpHeaders): string | undefined {
  const key = getHeader(headers, IDEMPOTENCY_KEY_HEADER)
  if (key === undefined || IDEMPOTENCY_KEY.test(key)) return key
  throw new RequestRejectedError(
    'invalid_request',
    'Idempotency-Key must be 1 to 255 visible ASCII characters',
  )
}

/**
 * Derives the session ID from the idempotency key, if there is one. Otherwise, uses the ID that the
 * forwarding server sent, or generates a new ID.
 */
function chooseSessionId(
  userId: string,
  key: string | undefined,
  forwardedHeaders: IncomingHttpHeaders,
  runtime: Runtime,
): Pick<PlacedStartRequest, 'sessionId' | 'idFrom' | 'mayRepeat'> {
  if (key !== undefined) return { sessionId: sessionIdForKey(userId, key), idFrom: 'here', mayRepeat: true }
  const sessionId = getHeader(forwardedHeaders, SESSION_ID_HEADER)
  if (sessionId === undefined) return { sessionId: runtime.newId(), idFrom: 'here', mayRepeat: false }
  if (!isRandomSessionId(sessionId))
    throw new RequestRejectedError(
      'invalid_request',
      `${SESSION_ID_HEADER} must be a lowercase version 4 UUID`,
    )
  return {
    sessionId,
    idFrom: 'elsewhere',
    mayRepeat: forwardedHeaders[EARLIER_ATTEMPTS_HEADER] !== undefined,
  }
}

const POSITIVE_INTEGER = /^[1-9]\d{0,8}$/
/**
 * The minimum timeout for a forwarded request. A healthy store needs much less time. The main server never sends a
 * shorter timeout, but a client could forge a tiny timeout to cause 503 errors.
 */
const MIN_TIMEOUT_MS = 100

export interface ForwardingDeps {
  readonly access: Authenticator
  readonly requestTimeoutMs: number
}

/**
 * Sets `locals.isForwarded` if another server forwarded the request, and shortens the timeout to the forwarding
 * server's deadline. When authentication is off, a client can forge the forwarding headers, but the headers affect only
 * that client's own request.
 */
export function detectForwarding({ access, requestTimeoutMs }: ForwardingDeps): RequestHandler {
  return ({ headers }, { locals }, next) => {
    const isTrusted = locals.caller.kind === 'main' || !access.requiresCredential(['main'])
    locals.isForwarded = isTrusted && isRegionName(getHeader(headers, FORWARDED_HEADER) ?? '')
    const remainingMs = getHeader(headers, DEADLINE_HEADER) ?? ''
    if (locals.isForwarded && POSITIVE_INTEGER.test(remainingMs))
      locals.timeoutMs = Math.min(requestTimeoutMs, Math.max(MIN_TIMEOUT_MS, Number(remainingMs)))
    next()
  }
}
