import { tryParseJson } from '../../base/exact-json.ts'
import { DeadlineExceededError, errorMessage } from '../../base/errors.ts'
import type { RequestContext } from '../../base/request-context.ts'
import type { ClusterCredentials } from '../auth/cluster-credentials.ts'
import {
  EARLIER_ATTEMPTS_HEADER,
  FORWARDED_HEADER,
  IDEMPOTENCY_KEY_HEADER,
  JSON_TYPE,
  PROBLEM_TYPE,
  REQUEST_ID_HEADER,
  SESSION_ID_HEADER,
  TRACED_HEADER,
  TRACEPARENT_HEADER,
  TRACESTATE_HEADER,
} from '../../platform/http/headers.ts'
import { problemDocument } from '../api/schemas/problem.ts'
import { startAnswer } from '../api/schemas/session.ts'
import { RegionUnreachableError } from '../regions/errors.ts'
import type {
  ForwardFailure,
  ForwardResult,
  IncomingAnswer,
  PlacedStartRequest,
  RegionGateway,
  StartAttempt,
} from '../regions/ports.ts'
import type { RegionInstance } from '../regions/region.ts'
import type { StartSender } from './start-sender.ts'

/** Sends a start to a regional server and checks the answer. */
export class Forwarder implements RegionGateway {
  readonly #sender: StartSender
  readonly #ownRegion: string
  readonly #proofs: Pick<ClusterCredentials, 'prove'>

  constructor(sender: StartSender, ownRegion: string, proofs: Pick<ClusterCredentials, 'prove'>) {
    this.#sender = sender
    this.#ownRegion = ownRegion
    this.#proofs = proofs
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
      { 'gamemesh.outcome': result.kind === 'failed' ? result.reason : result.answer.status },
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
      const answer = await this.#sender.send(target, this.#sharedHeaders(target), {
        headers: headersOf(request, context),
        body: JSON.stringify({ user_id: request.userId, region: request.preferredRegion }),
        deadline: context.deadline,
      })
      return checkAnswer(answer, request)
    } catch (error) {
      const reason = error instanceof DeadlineExceededError ? 'timeout' : 'unreachable'
      // A caller who left says nothing about the region.
      const countsAsFailure = reason === 'unreachable' || context.deadline.remainingMs() <= 0
      const mayHaveHappened = !(error instanceof RegionUnreachableError) || error.stateChanged === 'unknown'
      return { kind: 'failed', reason, detail: errorMessage(error), countsAsFailure, mayHaveHappened }
    }
  }

  /** Of all starts to this server. */
  #sharedHeaders({ region, isProven }: RegionInstance): Record<string, string> {
    const headers: Record<string, string> = { [FORWARDED_HEADER]: this.#ownRegion }
    // An address that anyone can register gets no proof.
    if (isProven) headers['authorization'] = `Bearer ${this.#proofs.prove('forward', region)}`
    return headers
  }
}

function headersOf(request: StartAttempt, { deadline, requestId, trace }: RequestContext) {
  const headers: Record<string, string> = { [REQUEST_ID_HEADER]: requestId }
  if (request.idempotencyKey === undefined) headers[SESSION_ID_HEADER] = request.sessionId
  else headers[IDEMPOTENCY_KEY_HEADER] = request.idempotencyKey
  if (request.earlierAttempts > 0) headers[EARLIER_ATTEMPTS_HEADER] = String(request.earlierAttempts)
  if (deadline.span) headers[TRACED_HEADER] = 'true'
  if (trace) headers[TRACEPARENT_HEADER] = trace.traceparent
  if (trace?.tracestate !== undefined) headers[TRACESTATE_HEADER] = trace.tracestate
  return headers
}

const MAX_LOGGED_LENGTH = 300

/**
 * Main passes on a session of the right user, or a refusal that another region would repeat. Anything else is a failure, so
 * that a broken region, or another server at its address, cannot decide what main answers.
 */
function checkAnswer(answer: IncomingAnswer, request: PlacedStartRequest): ForwardResult {
  switch (answer.status) {
    case 200:
    case 201:
      return checkSession(answer, answer.status, request)
    case 400:
    case 409:
      return checkRejection(answer, answer.status)
    case 429:
      return failure(problemCodeOf(answer) === 'region_full' ? 'region_full' : 'full', 'answered 429', {
        countsAsFailure: false,
        mayHaveHappened: false,
      })
    default:
      if (problemCodeOf(answer) === 'overloaded')
        return failure('full', 'is overloaded', { countsAsFailure: false, mayHaveHappened: false })
      // Below 500 the start was not run; above, the region's store may be in doubt.
      return failure('refused', `answered ${answer.status}: ${answer.body.slice(0, MAX_LOGGED_LENGTH)}`, {
        mayHaveHappened: answer.status >= 500,
      })
  }
}

function problemCodeOf({ body }: IncomingAnswer): string | undefined {
  return problemDocument.safeParse(tryParseJson(body)).data?.code
}

function checkSession(answer: IncomingAnswer, status: 200 | 201, request: PlacedStartRequest): ForwardResult {
  if (!hasType(answer, JSON_TYPE)) return failure('invalid_answer', 'the answer is not JSON')
  const session = startAnswer.safeParse(tryParseJson(answer.body))
  if (!session.success) return failure('invalid_answer', 'the answer is not a session')
  if (session.data.user_id !== request.userId)
    return failure('invalid_answer', "the session is another user's")
  if (status === 201 && session.data.session_id !== request.sessionId) {
    return failure('invalid_answer', 'the session was created under another id')
  }
  return {
    kind: 'answered',
    answer: { status, body: session.data, contentType: JSON_TYPE, ...retry(answer) },
  }
}

function checkRejection(answer: IncomingAnswer, status: 400 | 409): ForwardResult {
  if (!hasType(answer, PROBLEM_TYPE))
    return failure('invalid_answer', 'the refusal is not a problem document')
  const problem = problemDocument.safeParse(tryParseJson(answer.body))
  if (!problem.success || problem.data.status !== status) {
    return failure('invalid_answer', 'the refusal is not a valid problem document')
  }
  return {
    kind: 'answered',
    answer: { status, body: problem.data, contentType: PROBLEM_TYPE, ...retry(answer) },
  }
}

function failure(
  reason: ForwardFailure,
  detail: string,
  { countsAsFailure = true, mayHaveHappened = true } = {},
): ForwardResult {
  return { kind: 'failed', reason, detail, countsAsFailure, mayHaveHappened }
}

function hasType({ headers }: IncomingAnswer, type: string): boolean {
  const given = headers['content-type']
  return given === type || given?.split(';')[0]?.trim().toLowerCase() === type
}

const RETRY_AFTER = /^\d{1,6}$/

function retry({ headers }: IncomingAnswer): { retryAfter?: string } {
  const retryAfter = headers['retry-after']
  return retryAfter !== undefined && RETRY_AFTER.test(retryAfter) ? { retryAfter } : {}
}
