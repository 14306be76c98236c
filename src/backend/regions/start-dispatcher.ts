import { DeadlineExceededError, OverloadedError } from '../../base/errors.ts'
import type { RequestContext } from '../../base/request-context.ts'
import type { Runtime } from '../../base/runtime-port.ts'
import { OutcomeUnknownError, RegionFullError, StoreUnavailableError } from '../sessions/errors.ts'
import type { SessionService } from '../sessions/session-service.ts'
import type { StartResult } from '../sessions/ports.ts'
import type { Breakers } from './breakers.ts'
import { NoRegionError } from './errors.ts'
import type { RankedServer } from './placement/place.ts'
import type { Placer } from './placement/placer.ts'
import type {
  ForwardResult,
  PlacedStartRequest,
  RegionAnswer,
  RegionEvents,
  RegionGateway,
  StartAttempt,
} from './ports.ts'
import { regionLabel } from './region.ts'

/** One start is forwarded to at most this many servers before main runs it itself. */
const MAX_FORWARD_ATTEMPTS = 5

const AT_CAPACITY = 'no region has a free slot: add servers, or raise REGION_CAPACITY; see GET /api/regions'

export type StartAnswer =
  | { readonly kind: 'session'; readonly result: StartResult }
  /** A regional server's answer, to be relayed unchanged. */
  | { readonly kind: 'relayed'; readonly answer: RegionAnswer }

interface StartDispatcherDeps {
  readonly placer: Placer
  readonly gateway: RegionGateway
  readonly breakers: Breakers
  readonly events: RegionEvents
  readonly runtime: Runtime
  readonly local: SessionService
  /** Whether main runs the sessions that no region takes (MAIN_ACCEPTS_SESSIONS). */
  readonly acceptsSessions: boolean
}

/**
 * Routes a start on main: asks the regional servers in placement order. Every attempt carries the same session id, so a
 * retry after a lost answer finds the session instead of making a second one. A region's valid answer is final, even a
 * refusal: another region would refuse too.
 */
export class StartDispatcher {
  readonly #parts: StartDispatcherDeps

  constructor(parts: StartDispatcherDeps) {
    this.#parts = parts
  }

  /**
   * A forwarded start is never forwarded again, because a region registered with main's own address would cause a loop. It
   * runs here if this server accepts sessions.
   */
  start(request: PlacedStartRequest, forwarded: boolean, context: RequestContext): Promise<StartAnswer> {
    if (!forwarded) return this.#place(request, context)
    return this.#runForwarded(request, context)
  }

  async #runForwarded(request: PlacedStartRequest, context: RequestContext): Promise<StartAnswer> {
    const { local, acceptsSessions } = this.#parts
    if (acceptsSessions) return { kind: 'session', result: await local.start(request, context) }
    throw new NoRegionError('a forwarded start arrived, and this server accepts no sessions')
  }

  async #place(request: PlacedStartRequest, context: RequestContext): Promise<StartAnswer> {
    const { placer, breakers, local, acceptsSessions } = this.#parts
    const lastRegion = await placer.lastRegionOf(request.userId, context)
    const { ranked, hasFullRegion } = placer.place(request, lastRegion)
    const fullRegions: string[] = []
    let attempts = 0
    let mayHaveHappened = false
    for (const target of ranked) {
      if (attempts === MAX_FORWARD_ATTEMPTS || context.deadline.expired) break
      const { region, isProven } = target.instance
      if (fullRegions.includes(region) || !breakers.tryPass(target.instance)) continue
      const attempt = { ...request, earlierAttempts: attempts }
      const takeBack = placer.sent(target)
      const result = await this.#forward(target, attempt, context)
      if (result.kind === 'failed' || result.answer.status !== 201) takeBack()
      if (result.kind === 'answered') return { kind: 'relayed', answer: result.answer }
      // Full regions do not use up the attempts, or a start could miss a region that has room.
      if (result.reason === 'region_full' && isProven) fullRegions.push(region)
      else attempts += 1
      mayHaveHappened ||= result.mayHaveHappened
    }
    try {
      context.deadline.throwIfExpired('placing the session')
      // A user who already has a session needs no slot, so full regions must not keep the user from resuming it.
      if (acceptsSessions || hasFullRegion || fullRegions.length > 0) {
        const mayRepeat = request.mayRepeat || attempts > 0
        const start = { ...request, mayRepeat, existingOnly: !acceptsSessions }
        return { kind: 'session', result: await local.start(start, context) }
      }
      throw new NoRegionError(
        `no region can take the session: ${ranked.length} available, ${attempts} asked; see GET /api/regions`,
      )
    } catch (cause) {
      const error = cause instanceof RegionFullError ? new NoRegionError(AT_CAPACITY, { cause }) : cause
      throw mayHaveHappened && claimsNoChange(error) ? outcomeUnknown(error) : error
    }
  }

  async #forward(
    { instance: target, why }: RankedServer,
    request: StartAttempt,
    context: RequestContext,
  ): Promise<ForwardResult> {
    const { gateway, breakers, events, runtime } = this.#parts
    // An attempt gets at most half of the remaining time, which leaves time for another.
    const half = runtime.deadline(context.deadline.remainingMs() / 2)
    half.span = context.deadline.span
    const forget = context.deadline.onEnd(() => half.cancel('the client went away'))
    let result: ForwardResult
    try {
      result = await gateway.forwardStart(target, request, { ...context, deadline: half })
    } finally {
      forget()
      half.dispose()
    }
    const { region, instance } = target
    if (result.kind === 'answered') {
      breakers.succeeded(target)
      events.startForwarded(regionLabel(target), 'answered')
      context.log.debug('start forwarded', {
        to_region: region,
        to_instance: instance,
        why: why(),
        status: result.answer.status,
      })
      return result
    }
    if (result.countsAsFailure) breakers.failed(target)
    events.startForwarded(regionLabel(target), result.reason)
    const isExpected = result.reason === 'region_full' || hasCallerLeft(context)
    context.log[isExpected ? 'debug' : 'warn']('forwarding failed', {
      to_region: region,
      to_instance: instance,
      reason: result.reason,
      detail: result.detail,
    })
    return result
  }
}

/** A deadline cancelled before its time: the failed forward says nothing about the region. */
function hasCallerLeft({ deadline }: RequestContext): boolean {
  return deadline.expired && deadline.remainingMs() > 0
}

/** Errors that claim that nothing was written. Refusals by the rules are not among them: they judge the stored state. */
function claimsNoChange(error: unknown): boolean {
  return (
    error instanceof NoRegionError ||
    error instanceof StoreUnavailableError ||
    error instanceof DeadlineExceededError ||
    error instanceof OverloadedError
  )
}

/** Main itself wrote nothing, but a region whose answer was lost may have. */
function outcomeUnknown(cause: unknown): OutcomeUnknownError {
  return new OutcomeUnknownError('a region was asked and may have created the session', { cause })
}
