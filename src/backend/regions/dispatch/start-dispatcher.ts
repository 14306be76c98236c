import { DeadlineExceededError, OperatingError } from '../../../base/errors.ts'
import type { RequestContext } from '../../../base/request-context.ts'
import type { Runtime } from '../../../base/runtime-port.ts'
import { RegionFullError } from '../../sessions/errors.ts'
import { OutcomeUnknownError, StoreUnavailableError } from '../../storage/errors.ts'
import type { SessionService } from '../../sessions/session-service.ts'
import type { StartResult } from '../../sessions/decide.ts'
import type { LimitName } from '../../admission/admission.ts'
import type { Breakers } from './breakers.ts'
import { NoRegionError } from '../errors.ts'
import type { RankedServer } from '../placement/place.ts'
import type { Placer } from '../placement/placer.ts'
import type {
  ForwardResult,
  PlacedStartRequest,
  RegionResponse,
  RegionEvents,
  RegionGateway,
  StartAttempt,
} from '../ports.ts'
import { regionLabel } from '../region.ts'

/** The maximum number of regional servers to try before the main server hosts the session itself. */
const MAX_FORWARD_ATTEMPTS = 5

const AT_CAPACITY = 'every region is at capacity: add servers, or raise REGION_CAPACITY; see GET /api/regions'

export type DispatchResult =
  | { readonly kind: 'session'; readonly result: StartResult }
  /** A regional server's response, which the main server relays unchanged. */
  | { readonly kind: 'relayed'; readonly response: RegionResponse }

/** Rejects if this server is rejecting newcomers, and the player is one. */
type CheckNewcomer = () => Promise<void>

interface StartDispatcherDeps {
  readonly placer: Placer
  readonly gateway: RegionGateway
  readonly breakers: Breakers
  readonly events: RegionEvents
  readonly runtime: Runtime
  readonly local: SessionService
  /** Whether the main server hosts a session when no region accepts it (MAIN_ACCEPTS_SESSIONS). */
  readonly acceptsSessions: boolean
}

/**
 * Forwards a start request from the main server to the regional servers, trying the best-ranked server first.
 *
 * Every attempt uses the same session ID, so a retry after a lost response cannot create a second session. The first
 * valid response is final. Even a rejection is final, because every other region would reject the request too.
 */
export class StartDispatcher {
  readonly #deps: StartDispatcherDeps

  constructor(deps: StartDispatcherDeps) {
    this.#deps = deps
  }

  /**
   * Forwards a new request to a region. A request that was already forwarded is handled locally, which prevents a
   * forwarding loop if a region is registered with the main server's own address.
   *
   * `checkNewcomer` runs only before a local start, so a saturated main server still sends players to idle regions.
   */
  async start(
    request: PlacedStartRequest,
    forwarded: boolean,
    context: RequestContext,
    checkNewcomer: CheckNewcomer,
  ): Promise<DispatchResult> {
    if (!forwarded) return this.#placeAndStart(request, context, checkNewcomer)
    await checkNewcomer()
    return this.#runForwarded(request, context)
  }

  async #runForwarded(request: PlacedStartRequest, context: RequestContext): Promise<DispatchResult> {
    const { local, acceptsSessions } = this.#deps
    if (acceptsSessions) return { kind: 'session', result: await local.start(request, context) }
    throw new NoRegionError(
      'this server does not accept sessions, so it cannot handle a forwarded start request',
    )
  }

  async #placeAndStart(
    request: PlacedStartRequest,
    context: RequestContext,
    checkNewcomer: CheckNewcomer,
  ): Promise<DispatchResult> {
    const { placer, breakers, local, acceptsSessions } = this.#deps
    const lastRegion = await placer.findLastRegion(request.userId, context)
    const { ranked, hasFullRegion } = placer.place(request, lastRegion)
    const fullRegions: string[] = []
    let attempts = 0
    let mayHaveSucceeded = false
    let limit: LimitName | undefined
    for (const target of ranked) {
      if (attempts === MAX_FORWARD_ATTEMPTS || context.deadline.expired) break
      const { region, isAuthenticated } = target.instance
      if (fullRegions.includes(region) || !breakers.tryAcquire(target.instance)) continue
      const attempt = { ...request, earlierAttempts: attempts }
      const undo = placer.recordStart(target)
      const result = await this.#forwardToServer(target, attempt, context)
      if (result.kind === 'failed' || result.response.status !== 201) undo()
      if (result.kind === 'responded') return { kind: 'relayed', response: result.response }
      // A "region full" response is no attempt, so that full regions cannot use up `MAX_FORWARD_ATTEMPTS`.
      if (result.reason === 'region_full' && isAuthenticated) fullRegions.push(region)
      else attempts += 1
      mayHaveSucceeded ||= result.mayHaveSucceeded
      limit ??= result.limit
    }
    try {
      context.deadline.throwIfExpired('placing the session')
      // Try locally even if all regions are full, because resuming an existing session needs no capacity.
      if (acceptsSessions || hasFullRegion || fullRegions.length > 0) {
        await checkNewcomer()
        const mayRepeat = request.mayRepeat || attempts > 0
        const start = { ...request, mayRepeat, existingOnly: !acceptsSessions }
        return { kind: 'session', result: await local.start(start, context) }
      }
      throw new NoRegionError(
        `no region can accept the session (servers available: ${ranked.length}, tried: ${attempts}); see GET /api/regions`,
        { limit },
      )
    } catch (cause) {
      const error =
        cause instanceof RegionFullError
          ? new NoRegionError(AT_CAPACITY, { limit: cause.limit, cause })
          : cause
      throw mayHaveSucceeded && impliesNoWrite(error) ? outcomeUnknown(error) : error
    }
  }

  async #forwardToServer(
    { instance: target, reason }: RankedServer,
    request: StartAttempt,
    context: RequestContext,
  ): Promise<ForwardResult> {
    const { gateway, breakers, events, runtime } = this.#deps
    // Each attempt gets at most half of the remaining time, which leaves time for another attempt.
    const attemptDeadline = runtime.deadline(context.deadline.remainingMs() / 2, {
      span: context.deadline.span,
    })
    const unsubscribe = context.deadline.onAbort(() => attemptDeadline.cancel('the client disconnected'))
    let result: ForwardResult
    try {
      result = await gateway.forwardStart(target, request, { ...context, deadline: attemptDeadline })
    } finally {
      unsubscribe()
      attemptDeadline.dispose()
    }
    const { region, instance } = target
    if (result.kind === 'responded') {
      breakers.succeeded(target)
      events.startForwarded(regionLabel(target), 'responded')
      context.log.debug('session start forwarded', {
        to_region: region,
        to_instance: instance,
        reason: reason(),
        status: result.response.status,
      })
      return result
    }
    if (result.countsAsFailure) breakers.failed(target)
    events.startForwarded(regionLabel(target), result.reason)
    const isExpected = result.reason === 'region_full' || isCanceledByClient(context)
    context.log[isExpected ? 'debug' : 'warn']('failed to forward a session start', {
      to_region: region,
      to_instance: instance,
      reason: result.reason,
      detail: result.detail,
    })
    return result
  }
}

/** Returns true if the deadline was canceled with time remaining, which means that the client disconnected. */
function isCanceledByClient({ deadline }: RequestContext): boolean {
  return deadline.expired && deadline.remainingMs() > 0
}

/**
 * Returns true if the error tells the client that nothing was written. Rejections by the session policy are excluded.
 * They are based on the stored state, so they are correct even if an earlier attempt succeeded.
 */
function impliesNoWrite(error: unknown): boolean {
  return (
    error instanceof NoRegionError ||
    error instanceof StoreUnavailableError ||
    error instanceof DeadlineExceededError ||
    (error instanceof OperatingError && error.code === 'overloaded')
  )
}

/** The main server wrote nothing, but a region may have created the session before its response was lost. */
function outcomeUnknown(cause: unknown): OutcomeUnknownError {
  return new OutcomeUnknownError(
    'the request was forwarded to a region, which may have created the session',
    {
      cause,
    },
  )
}
