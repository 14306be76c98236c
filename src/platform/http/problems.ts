import { errorMessage, isError, OperatingError } from '../../base/errors.ts'
import { MAX_HEADERS } from './headers.ts'

/** An error response, as defined by RFC 9457. */
export interface ProblemDocument {
  readonly type: string
  readonly title: string
  readonly status: number
  readonly detail: string
  readonly code: ProblemCode
  readonly request_id: string
  readonly limit?: string
  readonly errors?: readonly FieldError[]
}

export interface FieldError {
  readonly path: string
  readonly message: string
}

export interface Problem {
  readonly headers: Readonly<Record<string, string>>
  readonly document: ProblemDocument
}

interface ProblemKind {
  readonly status: number
  readonly title: string
  /**
   * The text that the client receives instead of the `OperatingError` message. That message may reveal hostnames and
   * other internal details.
   */
  readonly detail?: string
  readonly retryAfterSeconds?: number
}

const RETRY = 'Nothing was changed; try again.'
const RETRY_WITH_KEY =
  'Try again. When starting a session, reuse the same Idempotency-Key to avoid creating a duplicate.'

/** The error codes of all servers. `scripts/reference/error-advice.ts` explains each for docs/reference/errors.md. */
export const PROBLEM_KINDS = {
  invalid_request: { status: 400, title: 'Invalid request' },
  invalid_json: { status: 400, title: 'Invalid JSON' },
  region_name_reserved: { status: 400, title: 'Reserved region name' },
  /** A custom route or hook throws this error, and can override the status with any 4xx code. */
  rejected: { status: 400, title: 'Request rejected' },
  unauthorized: { status: 401, title: 'Authentication required' },
  forbidden: { status: 403, title: 'Permission denied' },
  certificate_required: { status: 403, title: 'Cluster certificate required' },
  cross_site: { status: 403, title: 'Cross-site request blocked' },
  not_found: { status: 404, title: 'Path not found' },
  guests_disabled: { status: 404, title: 'Guest login is off' },
  session_not_found: { status: 404, title: 'Session not found' },
  region_not_found: { status: 404, title: 'Region not found' },
  player_not_found: { status: 404, title: 'Player not found' },
  ticket_not_found: { status: 404, title: 'Ticket not found' },
  match_not_found: { status: 404, title: 'Match not found' },
  lobby_not_found: { status: 404, title: 'Lobby not found' },
  key_not_found: { status: 404, title: 'Key not found' },
  unknown_member: { status: 404, title: 'Member not found' },
  method_not_allowed: { status: 405, title: 'Method not allowed' },
  request_timeout: { status: 408, title: 'Request timeout' },
  session_id_taken: { status: 409, title: 'Session ID already in use' },
  active_session_exists: { status: 409, title: 'User already has an active session' },
  session_ended: { status: 409, title: 'Session has ended' },
  region_in_use: { status: 409, title: 'Region has live servers' },
  ticket_open: { status: 409, title: 'Player already has an open ticket' },
  ticket_number_used: { status: 409, title: 'Ticket number already used' },
  already_matched: { status: 409, title: 'Ticket is already matched' },
  too_many_matches: { status: 409, title: 'Player has too many open matches' },
  version_conflict: { status: 409, title: 'Match state has changed' },
  version_too_old: { status: 409, title: 'State version is too old' },
  match_ended: { status: 409, title: 'Match has ended' },
  match_not_started: { status: 409, title: 'Match has not started' },
  match_not_ended: { status: 409, title: 'Match has not ended' },
  lobby_full: { status: 409, title: 'Lobby is full' },
  lobby_closed: { status: 409, title: 'Lobby is closed' },
  settings_changed: { status: 409, title: 'Lobby settings have changed' },
  not_enough_players: { status: 409, title: 'Not enough players' },
  superseded: { status: 409, title: 'Game server was superseded' },
  payload_too_large: { status: 413, title: 'Request body too large' },
  uri_too_long: { status: 414, title: 'URL too long' },
  unsupported_media_type: { status: 415, title: 'Unsupported media type' },
  unsupported_encoding: { status: 415, title: 'Unsupported encoding' },
  expectation_failed: { status: 417, title: 'Unsupported Expect header' },
  host_not_served: { status: 421, title: 'Host not allowed' },
  illegal_move: { status: 422, title: 'Illegal move' },
  upgrade_required: { status: 426, title: 'WebSocket required' },
  registry_full: { status: 429, title: 'Region registry is full', retryAfterSeconds: 30 },
  region_full: { status: 429, title: 'Region is at capacity', retryAfterSeconds: 5 },
  region_draining: { status: 429, title: 'Region is draining', retryAfterSeconds: 5 },
  too_many_players: { status: 429, title: 'Player limit reached', retryAfterSeconds: 30 },
  too_many_streams: { status: 429, title: 'Too many open streams', retryAfterSeconds: 1 },
  rate_limited: { status: 429, title: 'Rate limit exceeded', retryAfterSeconds: 1 },
  cooldown: { status: 429, title: 'Player must wait before queuing again', retryAfterSeconds: 5 },
  too_many_uploads: { status: 429, title: 'Too many concurrent uploads', retryAfterSeconds: 1 },
  headers_too_large: {
    status: 431,
    title: 'Request headers too large',
    detail: `Send smaller headers, and at most ${MAX_HEADERS} of them.`,
  },
  internal: {
    status: 500,
    title: 'Internal server error',
    detail: 'The error was logged with this request_id.',
  },
  hook_failed: {
    status: 500,
    title: 'Application hook failed',
    detail: 'The error was logged with this request_id.',
  },
  rules_failed: {
    status: 500,
    title: 'Rules failed',
    detail: 'The rules of this game failed, and nothing was changed.',
  },
  store_unavailable: {
    status: 503,
    title: 'Session store unavailable',
    detail: RETRY,
    retryAfterSeconds: 1,
  },
  outcome_unknown: {
    status: 503,
    title: 'Outcome unknown',
    detail: `The request may or may not have taken effect. ${RETRY_WITH_KEY}`,
    retryAfterSeconds: 1,
  },
  deadline_exceeded: {
    status: 503,
    title: 'Deadline exceeded',
    detail: RETRY_WITH_KEY,
    retryAfterSeconds: 1,
  },
  overloaded: { status: 503, title: 'Server overloaded', detail: RETRY, retryAfterSeconds: 1 },
  match_not_running: { status: 503, title: 'Match is not running yet', detail: RETRY, retryAfterSeconds: 1 },
  match_unsupported: {
    status: 503,
    title: 'Newer server required',
    detail:
      'A newer version of Gamemesh wrote this match or ticket, or it is damaged. Try another server, or upgrade this server.',
    retryAfterSeconds: 1,
  },
  no_region: {
    status: 503,
    title: 'No region available',
    detail: `Every region is at capacity or unavailable. ${RETRY}`,
    retryAfterSeconds: 5,
  },
  shutting_down: {
    status: 503,
    title: 'Server is shutting down',
    detail: RETRY_WITH_KEY,
    retryAfterSeconds: 1,
  },
  not_saved: {
    status: 503,
    title: 'Update not saved',
    detail: 'The update was applied in memory but not saved.',
    retryAfterSeconds: 1,
  },
  player_key_missing: {
    status: 503,
    title: 'Player key not configured',
    detail: 'The cluster requires authentication. Set PLAYER_KEY on this server and restart it.',
    retryAfterSeconds: 5,
  },
  login_unavailable: {
    status: 503,
    title: 'Login service keys unavailable',
    detail: RETRY,
    retryAfterSeconds: 5,
  },
  node_closed: { status: 503, title: 'Node is shutting down', detail: RETRY, retryAfterSeconds: 1 },
} as const satisfies Record<string, ProblemKind>

export type ProblemCode = keyof typeof PROBLEM_KINDS

/** Rejects a request with a problem document. The error message is sent to the client. */
export class RequestRejectedError extends OperatingError {
  readonly code: ProblemCode
  override readonly stateChanged: 'no' | 'unknown'
  readonly errors: readonly FieldError[] | undefined
  readonly headers: Readonly<Record<string, string>> | undefined

  constructor(code: ProblemCode, message: string, extras: RejectionExtras = {}) {
    super(message)
    this.code = code
    this.stateChanged = code === 'not_saved' ? 'unknown' : 'no'
    this.errors = extras.errors
    this.headers = extras.headers
  }
}

type RejectionExtras = Partial<Pick<RequestRejectedError, 'errors' | 'headers'>>

/** Returns the error code to send to the client. Unexpected errors map to `internal`. */
export function problemCode(error: unknown): ProblemCode {
  return error instanceof OperatingError && isProblemCode(error.code) ? error.code : 'internal'
}

/**
 * Suppose that Ann joins a lobby, and the store fails after her ticket is written but before she is seated. The call
 * that failed has changed nothing, but her request has, so its 503 must not promise otherwise. `shutting_down` makes no
 * such promise. `match_unsupported` is kept, because it tells the operator to upgrade.
 */
function codeAfterWrite(code: ProblemCode): ProblemCode {
  if (code === 'shutting_down' || code === 'match_unsupported') return code
  return problemKind(code).status === 503 ? 'outcome_unknown' : code
}

/** An `OperatingError` that a limit has caused has the name of that limit. */
type ErrorMembers = Pick<OperatingError, 'retryAfterSeconds'> & { readonly limit?: string }

/** Maps an error to a response. Only messages that were written for clients are exposed. */
export function toProblem(error: unknown, requestId: string, hasWritten = false): Problem {
  if (!(error instanceof OperatingError) && isClientError(error)) {
    const document = {
      ...createProblemDocument('rejected', requestId, errorMessage(error)),
      status: error.status,
    }
    const retryAfter = Number(error.headers?.['retry-after'] ?? error.headers?.['Retry-After'])
    const isValid = Number.isSafeInteger(retryAfter) && retryAfter >= 0
    return { headers: isValid ? { 'retry-after': String(retryAfter) } : {}, document }
  }
  const code = hasWritten ? codeAfterWrite(problemCode(error)) : problemCode(error)
  const { detail, retryAfterSeconds: defaultSeconds } = problemKind(code)
  const { retryAfterSeconds = defaultSeconds, limit }: ErrorMembers =
    error instanceof OperatingError ? error : {}
  // The message of a replaced code could say that nothing was changed.
  const rejection = error instanceof RequestRejectedError && code === error.code ? error : undefined
  return {
    headers: {
      ...(retryAfterSeconds !== undefined && { 'retry-after': String(retryAfterSeconds) }),
      ...(code === 'unauthorized' && { 'www-authenticate': 'Bearer' }),
      ...rejection?.headers,
    },
    document: {
      ...createProblemDocument(code, requestId, rejection?.message ?? detail ?? errorMessage(error)),
      ...(limit !== undefined && { limit }),
      ...(rejection?.errors && { errors: rejection.errors }),
    },
  }
}

/** The shape of errors from `http-errors`, which Express and its middleware use. */
interface ClientError extends Error {
  readonly status: number
  readonly headers?: Readonly<Record<string, string | number>>
}

/**
 * A 4xx `status` alone does not make an error safe to show. HTTP clients also set it, on errors whose messages contain
 * internal URLs.
 */
export function isClientError(error: unknown): error is ClientError {
  if (!isError(error) || !('expose' in error) || error.expose !== true) return false
  const status = 'status' in error ? error.status : undefined
  return typeof status === 'number' && Number.isInteger(status) && status >= 400 && status < 500
}

export const MAX_DETAIL_LENGTH = 1024

/** `detail` defaults to the standard detail for `code`. If the code has none, its title is used. */
export function createProblemDocument(
  code: ProblemCode,
  requestId: string,
  detail?: string,
): ProblemDocument {
  const kind = problemKind(code)
  return {
    type: `urn:gamemesh:problem:${code}`,
    title: kind.title,
    status: kind.status,
    detail: (detail ?? kind.detail ?? kind.title).slice(0, MAX_DETAIL_LENGTH),
    code,
    request_id: requestId,
  }
}

export function isProblemCode(code: string): code is ProblemCode {
  return Object.hasOwn(PROBLEM_KINDS, code)
}

export function problemKind(code: ProblemCode): ProblemKind {
  return PROBLEM_KINDS[code]
}
