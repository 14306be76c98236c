import type { IncomingHttpHeaders } from 'node:http'
import type { Runtime } from '../../base/runtime-port.ts'
import { checkUser } from '../../platform/http/callers.ts'
import {
  CLIENT_LOCATION_HEADER,
  DEADLINE_HEADER,
  EARLIER_ATTEMPTS_HEADER,
  FORWARDED_HEADER,
  getHeader,
  IDEMPOTENCY_KEY_HEADER,
  SESSION_ID_HEADER,
} from '../../platform/http/headers.ts'
import type { RequestLocals } from '../../platform/http/locals.ts'
import { RequestRejectedError } from '../../platform/http/problems.ts'
import { parseLocation } from '../regions/location.ts'
import type { PlacedStartRequest } from '../regions/ports.ts'
import { isRegionName } from '../regions/region.ts'
import { isRandomSessionId, sessionIdForKey } from '../sessions/session.ts'
import type { AppDeps } from './deps.ts'
import { IDEMPOTENCY_KEY, startRequest } from './schemas/session.ts'
import { validate } from './validate.ts'

/** An Express request, or one start in a batch. */
export interface StartMessage {
  readonly headers: IncomingHttpHeaders
  readonly body: unknown
}

/** Validates the body and headers of a start, and chooses its session ID. */
export function parseStart(
  { headers, body }: StartMessage,
  locals: RequestLocals,
  runtime: Runtime,
): PlacedStartRequest {
  const { user_id: userId, region, latencies_ms: latencies, ...rest } = validate(startRequest, body)
  locals.userId = userId
  checkUser(locals.caller, userId)
  const key = parseIdempotencyKey(headers)
  const location = rest.location ?? parseLocation(getHeader(headers, CLIENT_LOCATION_HEADER) ?? '')
  return {
    userId,
    ...chooseSessionId(userId, key, locals.isForwarded ? headers : {}, runtime),
    ...(region !== undefined && { preferredRegion: region }),
    ...(latencies && { latenciesMs: new Map(Object.entries(latencies)) }),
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

/** An idempotency key determines the ID. Without one, the forwarding server's ID is used, or else a new one. */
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
/** A healthy store responds well within this. Main never asks for less, and a client that does must not cause a 503. */
const MIN_TIMEOUT_MS = 100

/**
 * Marks a start that another server forwarded, and limits its timeout to how long that server will wait. In an open cluster
 * anyone can send these headers, but they affect only the sender's own start.
 */
export function detectForwarding(
  headers: IncomingHttpHeaders,
  locals: RequestLocals,
  { access, requestTimeoutMs }: Pick<AppDeps, 'access' | 'requestTimeoutMs'>,
): void {
  const isTrusted = locals.caller.kind === 'main' || !access.requiresCredential(['main'])
  locals.isForwarded = isTrusted && isRegionName(getHeader(headers, FORWARDED_HEADER) ?? '')
  const remainingMs = getHeader(headers, DEADLINE_HEADER) ?? ''
  if (locals.isForwarded && POSITIVE_INTEGER.test(remainingMs))
    locals.timeoutMs = Math.min(requestTimeoutMs, Math.max(MIN_TIMEOUT_MS, Number(remainingMs)))
}
