type Problem = Readonly<Record<string, unknown>> & { readonly request_id?: string; readonly limit?: string }

/**
 * Thrown when an argument is invalid, the server rejects a request, or no server responds in time. The `code` property
 * is stable, so you can branch on it.
 */
export class GamemeshError extends Error {
  /**
   * A server error code, such as `active_session_exists`, or one of the client's codes: `invalid_argument`,
   * `unsupported_runtime`, `unreachable`, `unexpected_response`, `ticket_timed_out`, `ticket_canceled`,
   * `ticket_rejected`, `session_ended`, `outcome_unknown` or `unexpected_exception`.
   */
  readonly code: string
  /** The HTTP status, if the error came from a server. */
  readonly status: number | undefined
  /**
   * The name of the limit that rejected the last attempt, such as `player_moves`. Undefined if no limit caused the
   * error. A newer server can send new names, so log the name, and branch on `code`.
   */
  readonly limit: string | undefined
  /** The ID of the failed request, which you can search for in the server's logs. */
  readonly requestId: string | undefined
  /** The server's problem document. Some codes add fields to it, such as `ticket`. */
  readonly problem: Problem | undefined
  /** How long to wait before trying again, from the `Retry-After` header. Zero if the server did not say. */
  readonly retryAfterMs: number

  constructor(code: string, message: string, status?: number, problem?: Problem, retryAfterMs = 0) {
    super(message)
    this.name = 'GamemeshError'
    this.code = code
    this.status = status
    this.limit = problem?.limit
    this.requestId = problem?.request_id
    this.problem = problem
    this.retryAfterMs = retryAfterMs
  }
}

export const UNEXPECTED_EXCEPTION = 'unexpected_exception'

export function errorWithCause(code: string, message: string, cause: unknown): GamemeshError {
  return Object.assign(new GamemeshError(code, message), { cause })
}

/** Sets the limit of an error that has no problem document of its own. */
export function withLimit(error: GamemeshError, limit: string | undefined): GamemeshError {
  return Object.assign(error, { limit })
}

/** Returns an `outcome_unknown` error. It omits the last error's message, which can say that nothing was changed. */
export function outcomeUnknown(last: GamemeshError): GamemeshError {
  if (last.code === 'outcome_unknown') return last

  const message = `The request may have taken effect. Its last attempt failed with ${last.code}.`
  return withLimit(errorWithCause('outcome_unknown', message, last), last.limit)
}

/** Every failure that the client expects is already a `GamemeshError`. Anything else is a bug or a missing API. */
export function toGamemeshError(thrown: unknown): GamemeshError {
  return thrown instanceof GamemeshError
    ? thrown
    : errorWithCause(UNEXPECTED_EXCEPTION, String(thrown), thrown)
}
