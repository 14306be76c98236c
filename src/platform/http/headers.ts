import type { IncomingHttpHeaders, IncomingMessage } from 'node:http'

/** The most headers that a request may have, which is also the default of Apache and Envoy. */
export const MAX_HEADERS = 100

/** Returns a header as one string. Repeated headers are joined with commas. */
export function getHeader(headers: IncomingHttpHeaders, name: string): string | undefined {
  const value = headers[name]
  return typeof value === 'string' ? value : value?.join(', ')
}

export function hasBody({ headers }: Pick<IncomingMessage, 'headers'>): boolean {
  return headers['transfer-encoding'] !== undefined || Number(headers['content-length']) > 0
}

// The content types and headers that Gamemesh reads or sends, in lowercase.

export const PROBLEM_TYPE = 'application/problem+json'
export const JSON_TYPE = 'application/json'

export const REQUEST_ID_HEADER = 'x-request-id'
export const TRACEPARENT_HEADER = 'traceparent'
export const TRACESTATE_HEADER = 'tracestate'
export const IDEMPOTENCY_KEY_HEADER = 'idempotency-key'

/** The player's location as `latitude,longitude` in degrees. A proxy or CDN sets it. */
export const CLIENT_LOCATION_HEADER = 'client-location'

/**
 * Indicates that another server forwarded this session start request, so the request must not be forwarded again.
 * `SESSION_ID_HEADER`, `EARLIER_ATTEMPTS_HEADER` and `DEADLINE_HEADER` are valid only if this header is present.
 */
export const FORWARDED_HEADER = 'gamemesh-forwarded'
/** The session ID that the forwarding server generated. */
export const SESSION_ID_HEADER = 'gamemesh-session-id'
/**
 * The number of servers that this start request was already sent to, with the same session ID. Omitted on the first
 * attempt.
 */
export const EARLIER_ATTEMPTS_HEADER = 'gamemesh-earlier-attempts'
/** The time until the forwarding server stops waiting for a response, in milliseconds. */
export const DEADLINE_HEADER = 'gamemesh-deadline-ms'
/**
 * Present if the forwarding server is tracing the request. The sampled flag in `traceparent` cannot serve this purpose:
 * any client can set the flag, and servers forward it even when they are not tracing.
 */
export const TRACED_HEADER = 'gamemesh-traced'

/** A sequence of mesh frames, encoded as in `mesh/wire`. */
export const FRAMES_TYPE = 'application/vnd.gamemesh.frames'
/** The advertised address of the node that sent the frames. */
export const FROM_HEADER = 'gossip-from'
/** The number of player records that the receiver ignored because their timestamps were too far in the future. */
export const SKIPPED_PLAYERS_HEADER = 'gossip-left-out'
