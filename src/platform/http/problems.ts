import { errorMessage, isError, OperatingError } from '../../base/errors.ts'

/** An error response, as defined by RFC 9457. */
export interface ProblemDocument {
  readonly type: string
  readonly title: string
  readonly status: number
  readonly detail: string
  readonly code: ProblemCode
  readonly request_id: string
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
  /** Sent instead of the message of an operating error, which may name hosts and other internals. */
  readonly detail?: string
  readonly retryAfterSeconds?: number
}

const RETRY = 'Nothing was changed; try again.'

/** Status and title of each error code, for all servers. docs/SPEC.md has the same table, as `problemTable` writes it. */
export const PROBLEM_KINDS = {
  invalid_request: { status: 400, title: 'The request is not valid' },
  invalid_json: { status: 400, title: 'The body is not valid JSON' },
  region_name_reserved: { status: 400, title: 'The region name is reserved' },
  /** Thrown by a studio's route or hook, which chooses the status. */
  rejected: { status: 400, title: 'The application rejected the request' },
  unauthorized: { status: 401, title: 'The request needs a valid token' },
  forbidden: { status: 403, title: 'The caller may not do this' },
  certificate_required: { status: 403, title: 'Gossip needs a certificate of the cluster' },
  cross_site: { status: 403, title: 'A page of another site must not change scores' },
  not_found: { status: 404, title: 'There is nothing at this path' },
  session_not_found: { status: 404, title: 'There is no such session' },
  region_not_found: { status: 404, title: 'There is no such region' },
  player_not_found: { status: 404, title: 'The player has no score' },
  key_not_found: { status: 404, title: 'There is no such key' },
  unknown_member: { status: 404, title: 'There is no such live member' },
  method_not_allowed: { status: 405, title: 'The path does not take this method' },
  request_timeout: { status: 408, title: 'The request took too long to arrive' },
  session_id_taken: { status: 409, title: 'The session id belongs to another session' },
  active_session_exists: { status: 409, title: 'The user is in a session' },
  session_ended: { status: 409, title: 'The session has ended' },
  payload_too_large: { status: 413, title: 'The body is too large' },
  uri_too_long: { status: 414, title: 'The URI is too long' },
  unsupported_media_type: { status: 415, title: 'The body is not of a type that is taken here' },
  unsupported_encoding: { status: 415, title: 'The body is encoded in a way that is not taken here' },
  expectation_failed: { status: 417, title: 'The expectation cannot be met' },
  host_not_served: { status: 421, title: 'The server does not go by that host name' },
  upgrade_required: { status: 426, title: 'The path takes WebSockets only' },
  registry_full: { status: 429, title: 'The registry takes no more regions', retryAfterSeconds: 30 },
  region_full: { status: 429, title: 'The region is at capacity', retryAfterSeconds: 5 },
  too_many_players: { status: 429, title: 'The node keeps no more players', retryAfterSeconds: 30 },
  too_many_streams: { status: 429, title: 'Too many streams are open', retryAfterSeconds: 1 },
  rate_limited: { status: 429, title: 'The player sends too many requests', retryAfterSeconds: 1 },
  too_busy: { status: 429, title: 'Too many bodies are on their way', retryAfterSeconds: 1 },
  headers_too_large: { status: 431, title: 'The headers are too large' },
  internal: {
    status: 500,
    title: 'The server has a fault',
    detail: 'The fault is logged under this request_id.',
  },
  hook_failed: {
    status: 500,
    title: 'A hook of the application failed',
    detail: 'The error is logged under this request_id.',
  },
  store_unavailable: {
    status: 503,
    title: 'The session store does not answer',
    detail: RETRY,
    retryAfterSeconds: 1,
  },
  outcome_unknown: {
    status: 503,
    title: 'It is not known whether the request was carried out',
    detail: 'Try again: with the same Idempotency-Key a start is carried out once, and an exit always is.',
    retryAfterSeconds: 1,
  },
  deadline_exceeded: {
    status: 503,
    title: 'The request could not be answered in time',
    detail: 'Try again, a start with the same Idempotency-Key.',
    retryAfterSeconds: 1,
  },
  overloaded: { status: 503, title: 'The server has too much to do', detail: RETRY, retryAfterSeconds: 1 },
  no_region: {
    status: 503,
    title: 'No region can take the session',
    detail: `Every region is at capacity or unavailable. ${RETRY}`,
    retryAfterSeconds: 5,
  },
  shutting_down: {
    status: 503,
    title: 'The server stopped before it could answer',
    detail: 'Try again, a start with the same Idempotency-Key.',
    retryAfterSeconds: 1,
  },
  not_saved: {
    status: 503,
    title: 'The update could not be saved',
    detail: 'It counts on the nodes that run.',
    retryAfterSeconds: 1,
  },
  player_key_missing: {
    status: 503,
    title: 'The cluster is protected, and this server has no player key',
    detail: 'Its operator has to set PLAYER_KEY and restart it.',
    retryAfterSeconds: 5,
  },
  login_unavailable: {
    status: 503,
    title: 'The keys of the login service cannot be read',
    detail: RETRY,
    retryAfterSeconds: 5,
  },
  node_closed: { status: 503, title: 'The node is leaving', detail: RETRY, retryAfterSeconds: 1 },
} as const satisfies Record<string, ProblemKind>

export type ProblemCode = keyof typeof PROBLEM_KINDS

/** A request that is answered with a problem document. Its message is written for the client. */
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

interface RejectionExtras {
  readonly errors?: readonly FieldError[]
  readonly headers?: Readonly<Record<string, string>>
}

/** The code that clients see. Any error that we did not anticipate is `internal`. */
export function problemCode(error: unknown): ProblemCode {
  return error instanceof OperatingError && isProblemCode(error.code) ? error.code : 'internal'
}

/** Maps an error to a response. Only messages that were written for clients are exposed. */
export function toProblem(error: unknown, requestId: string): Problem {
  if (!(error instanceof OperatingError) && isClientError(error)) {
    const document = { ...problemDocumentOf('rejected', requestId, error.message), status: error.status }
    const retryAfter = error.headers?.['retry-after'] ?? error.headers?.['Retry-After']
    return { headers: retryAfter === undefined ? {} : { 'retry-after': String(retryAfter) }, document }
  }
  const code = problemCode(error)
  const { detail, retryAfterSeconds } = problemKind(code)
  const rejection = error instanceof RequestRejectedError ? error : undefined
  return {
    headers: {
      ...(retryAfterSeconds !== undefined && { 'retry-after': String(retryAfterSeconds) }),
      ...rejection?.headers,
    },
    document: {
      ...problemDocumentOf(code, requestId, rejection?.message ?? detail ?? errorMessage(error)),
      ...(rejection?.errors && { errors: rejection.errors }),
    },
  }
}

/** The shape of errors from `http-errors`, which Express and its middleware use. */
interface ClientError extends Error {
  readonly status: number
  readonly headers?: Readonly<Record<string, string | number>>
}

export function isClientError(error: unknown): error is ClientError {
  // `expose` is false if the message is not meant for clients, such as the path of a file that `sendFile` cannot find.
  if (!isError(error) || ('expose' in error && error.expose === false)) return false
  const status = 'status' in error ? error.status : undefined
  return typeof status === 'number' && Number.isInteger(status) && status >= 400 && status < 500
}

const MAX_DETAIL_LENGTH = 1024

/** Without a detail, that of the table or the title is sent. */
export function problemDocumentOf(code: ProblemCode, requestId: string, detail?: string): ProblemDocument {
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

/** The table as Markdown, for docs/SPEC.md. */
export function problemTable(): string {
  const rows = Object.entries<ProblemKind>(PROBLEM_KINDS).map(
    ([code, kind]) => `| \`${code}\` | ${kind.status} | ${kind.title} | ${kind.retryAfterSeconds ?? ''} |`,
  )
  return ['| code | status | meaning | Retry-After, s |', '|---|---|---|---|', ...rows].join('\n')
}
