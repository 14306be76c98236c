import { tryParseJson } from '../../base/exact-json.ts'
import { DeadlineExceededError, errorMessage } from '../../base/errors.ts'
import type { RequestContext } from '../../base/request-context.ts'
import { LIMIT_OWNERS, type LimitName } from '../admission/admission.ts'
import type { ClusterCredentials } from '../auth/cluster-credentials.ts'
import {
  DEADLINE_HEADER,
  EARLIER_ATTEMPTS_HEADER,
  FORWARDED_HEADER,
  getHeader,
  IDEMPOTENCY_KEY_HEADER,
  JSON_TYPE,
  PROBLEM_TYPE,
  REQUEST_ID_HEADER,
  SESSION_ID_HEADER,
  TRACED_HEADER,
  TRACEPARENT_HEADER,
  TRACESTATE_HEADER,
} from '../../platform/http/headers.ts'
import { relayedProblem, relayedSession } from '../schemas/relayed.ts'
import { RegionUnreachableError } from '../regions/errors.ts'
import type {
  ForwardFailure,
  ForwardResult,
  IncomingResponse,
  PlacedStartRequest,
  RegionClient,
  RegionGateway,
  StartAttempt,
} from '../regions/ports.ts'
import type { RegionInstance } from '../regions/region.ts'

/** A typical start response is about 300 bytes. */
const MAX_RESPONSE_BYTES = 16 * 1024

/** Forwards a session start to a regional server and validates the response. */
export class Forwarder implements RegionGateway {
  readonly #client: RegionClient
  readonly #localRegion: string
  readonly #credentials: Pick<ClusterCredentials, 'issue'>

  constructor(client: RegionClient, localRegion: string, credentials: Pick<ClusterCredentials, 'issue'>) {
    this.#client = client
    this.#localRegion = localRegion
    this.#credentials = credentials
  }

  async forwardStart(
    target: RegionInstance,
    request: StartAttempt,
    context: RequestContext,
  ): Promise<ForwardResult> {
    const { region, instance } = target
    const span = context.deadline.span?.startCall('forward start', {
      'gamemesh.to_region': region,
      'gamemesh.to_instance': instance,
    })
    const result = await this.#send(target, request, span ? { ...context, trace: span.trace } : context)
    span?.end(
      { 'gamemesh.outcome': result.kind === 'failed' ? result.reason : result.response.status },
      result.kind === 'failed',
    )
    return result
  }

  async #send(
    target: RegionInstance,
    request: StartAttempt,
    context: RequestContext,
  ): Promise<ForwardResult> {
    try {
      const response = await this.#client.send({
        method: 'POST',
        url: `${target.baseUrl}/game/start`,
        headers: this.#buildHeaders(target, request, context),
        body: JSON.stringify(request.forwardedBody),
        signal: context.deadline.signal,
        maxResponseBytes: MAX_RESPONSE_BYTES,
      })
      return checkResponse(response, request)
    } catch (error) {
      const reason = error instanceof DeadlineExceededError ? 'timeout' : 'unreachable'
      // If the client disconnected early, do not count the error as a failure of the region.
      const countsAsFailure = reason === 'unreachable' || context.deadline.remainingMs() <= 0
      const mayHaveSucceeded = !(error instanceof RegionUnreachableError) || error.stateChanged === 'unknown'
      return { kind: 'failed', reason, detail: errorMessage(error), countsAsFailure, mayHaveSucceeded }
    }
  }

  #buildHeaders(
    { region, isAuthenticated }: RegionInstance,
    request: StartAttempt,
    { deadline, requestId, trace }: RequestContext,
  ) {
    const headers: Record<string, string> = {
      'content-type': JSON_TYPE,
      [FORWARDED_HEADER]: this.#localRegion,
      [REQUEST_ID_HEADER]: requestId,
      [DEADLINE_HEADER]: String(Math.ceil(deadline.remainingMs())),
    }
    // Send the credential only to authenticated servers. An unauthenticated server's URL may belong to an attacker.
    if (isAuthenticated) headers['authorization'] = `Bearer ${this.#credentials.issue('forward', region)}`
    if (request.idempotencyKey === undefined) headers[SESSION_ID_HEADER] = request.sessionId
    else headers[IDEMPOTENCY_KEY_HEADER] = request.idempotencyKey
    if (request.earlierAttempts > 0) headers[EARLIER_ATTEMPTS_HEADER] = String(request.earlierAttempts)
    if (deadline.span) headers[TRACED_HEADER] = 'true'
    if (trace) headers[TRACEPARENT_HEADER] = trace.traceparent
    if (trace?.tracestate !== undefined) headers[TRACESTATE_HEADER] = trace.tracestate
    return headers
  }
}

const MAX_LOGGED_LENGTH = 300

/**
 * Validates a regional server's response. The response must be either a session for the requesting user, or a rejection
 * that every other region would also return. Any other response counts as a failure, so that a broken or malicious
 * server cannot send arbitrary responses to the client.
 */
function checkResponse(response: IncomingResponse, request: PlacedStartRequest): ForwardResult {
  const { status, body } = response
  if (status === 200 || status === 201) return checkSession(response, status, request)
  const code = readProblemCode(response)
  const isFinal = status === 400 || status === 409 || (code === 'rejected' && status < 500)
  if (isFinal) return checkRejection(response)
  // In the next three cases, the regional server is healthy and did not start a session.
  const notRun = { countsAsFailure: false, mayHaveSucceeded: false }
  if (status === 429)
    return failure(code === 'region_full' ? 'region_full' : 'full', 'responded with 429', notRun)
  if (code === 'overloaded')
    return { ...failure('full', 'is overloaded', notRun), limit: readLimit(response) }
  if (code === 'hook_failed') return failure('rejected', 'its beforeStart hook failed', notRun)
  // After a 5xx, the session may have been stored. A lower status means that no session was started.
  return failure('rejected', `responded with ${status}: ${body.slice(0, MAX_LOGGED_LENGTH)}`, {
    mayHaveSucceeded: status >= 500,
  })
}

function readProblemCode({ body }: IncomingResponse): string | undefined {
  return relayedProblem.safeParse(tryParseJson(body)).data?.code
}

/** Accepts only the name of a limit per server, because the name becomes a metric's label and a warning. */
function readLimit({ body }: IncomingResponse): LimitName | undefined {
  const { limit } = Object(tryParseJson(body)) as { limit?: unknown }
  return (Object.keys(LIMIT_OWNERS) as LimitName[]).find(
    (name) => name === limit && LIMIT_OWNERS[name] === 'server',
  )
}

function checkSession(
  response: IncomingResponse,
  status: 200 | 201,
  request: PlacedStartRequest,
): ForwardResult {
  if (!hasContentType(response, JSON_TYPE)) return failure('invalid_response', 'the response is not JSON')
  const session = relayedSession.safeParse(tryParseJson(response.body))
  if (!session.success) return failure('invalid_response', 'the response is not a session')
  if (session.data.user_id !== request.userId)
    return failure('invalid_response', 'the session belongs to a different user')
  if (status === 201 && session.data.session_id !== request.sessionId) {
    return failure('invalid_response', 'the session was created with a different ID')
  }
  return {
    kind: 'responded',
    response: { status, body: session.data, contentType: JSON_TYPE, ...readRetryAfter(response) },
  }
}

function checkRejection(response: IncomingResponse): ForwardResult {
  const { status } = response
  if (!hasContentType(response, PROBLEM_TYPE))
    return failure('invalid_response', 'the error response is not a problem document')
  const problem = relayedProblem.safeParse(tryParseJson(response.body))
  if (!problem.success || problem.data.status !== status) {
    return failure('invalid_response', 'the error response is not a valid problem document')
  }
  return {
    kind: 'responded',
    response: { status, body: problem.data, contentType: PROBLEM_TYPE, ...readRetryAfter(response) },
  }
}

function failure(
  reason: ForwardFailure,
  detail: string,
  { countsAsFailure = true, mayHaveSucceeded = true } = {},
): Extract<ForwardResult, { kind: 'failed' }> {
  return { kind: 'failed', reason, detail, countsAsFailure, mayHaveSucceeded }
}

function hasContentType({ headers }: IncomingResponse, type: string): boolean {
  const actual = getHeader(headers, 'content-type')
  return actual === type || actual?.split(';')[0]?.trim().toLowerCase() === type
}

const RETRY_AFTER = /^\d{1,6}$/

function readRetryAfter({ headers }: IncomingResponse): { retryAfter?: string } {
  const retryAfter = getHeader(headers, 'retry-after')
  return retryAfter !== undefined && RETRY_AFTER.test(retryAfter) ? { retryAfter } : {}
}
