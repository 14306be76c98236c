import type { IncomingHttpHeaders, IncomingMessage } from 'node:http'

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

/** The player's place as a proxy knows it: latitude and longitude in degrees, with a comma between. */
export const CLIENT_LOCATION_HEADER = 'client-location'

/** Marks a start that another server passed on. It is never passed on again. */
export const FORWARDED_HEADER = 'gamemesh-forwarded'
/** The session id that the forwarding server drew; read only together with the mark above. */
export const SESSION_ID_HEADER = 'gamemesh-session-id'
/** The number of servers that were asked before with the same session id; absent: none. Read only with the mark. */
export const EARLIER_ATTEMPTS_HEADER = 'gamemesh-earlier-attempts'
/** Whole milliseconds that the forwarding server still waits; read only together with the mark above. */
export const DEADLINE_HEADER = 'gamemesh-deadline-ms'
/**
 * The forwarding server traces the request. The sampled flag of `traceparent` does not say so: clients set it, and a server
 * that does not trace the request passes it on unchanged.
 */
export const TRACED_HEADER = 'gamemesh-traced'

/** Frames of the mesh engine, one after the other, in the format of `gossip/wire`. */
export const FRAMES_TYPE = 'application/vnd.gamemesh.frames'
/** The address that the sender of frames advertises. */
export const FROM_HEADER = 'gossip-from'
/** The number of players in a body that were left out because their timestamps lie too far ahead. */
export const LEFT_OUT_HEADER = 'gossip-left-out'
