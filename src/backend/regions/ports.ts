import type { RequestContext } from '../../base/request-context.ts'
import type { LimitName } from '../admission/admission.ts'
import type { StartRequest } from '../sessions/decide.ts'
import type { Location } from './location.ts'
import type { RegionInstance } from './region.ts'

/** The parts of a start request that a placement policy can use. */
export interface PlacementHints {
  readonly preferredRegion?: string
  /** The latency to each region, as measured by the player's device. */
  readonly latenciesMs?: ReadonlyMap<string, number>
  /** The player's location. */
  readonly location?: Location
}

/** A start request as the main server receives it. */
export interface PlacedStartRequest extends StartRequest, PlacementHints {
  /** The validated request body, which the main server passes to a regional server. */
  readonly forwardedBody: object
  /** The main server forwards this key so that the regional server derives the same session ID. */
  readonly idempotencyKey?: string
}

/** One attempt to forward a start request to a regional server. */
export interface StartAttempt extends PlacedStartRequest {
  /** The number of servers already tried. Any of them may have created the session. */
  readonly earlierAttempts: number
}

/**
 * A response from a regional server. The main server relays it unchanged. The response is either a session, or a
 * rejection that every other region would also return.
 */
export interface RegionResponse {
  readonly status: number
  readonly body: unknown
  readonly contentType: 'application/json' | 'application/problem+json'
  readonly retryAfter?: string
}

export type ForwardResult =
  | { readonly kind: 'responded'; readonly response: RegionResponse }
  /**
   * `countsAsFailure` is true if the failure counts toward opening the server's circuit breaker. `mayHaveSucceeded` is
   * true if the region may have created the session despite the failure.
   */
  | {
      readonly kind: 'failed'
      readonly reason: ForwardFailure
      readonly detail: string
      readonly countsAsFailure: boolean
      readonly mayHaveSucceeded: boolean
      /** The limit with which an overloaded server rejected the start. */
      readonly limit?: LimitName | undefined
    }

/** `full` means that the server is overloaded. `region_full` means that its region is at capacity. */
export type ForwardFailure =
  | 'unreachable'
  | 'timeout'
  | 'invalid_response'
  | 'rejected'
  | 'full'
  | 'region_full'
  | 'stopped'

/** Forwards a start request to a regional server. Failures are returned, never thrown. */
export interface RegionGateway {
  forwardStart(target: RegionInstance, request: StartAttempt, context: RequestContext): Promise<ForwardResult>
}

/** In these events, `region` is the metric label returned by `regionLabel`. */
export interface RegionEvents {
  startForwarded(region: string, outcome: 'responded' | ForwardFailure): void
  breakerChanged(region: string, state: 'closed' | 'open' | 'half-open'): void
}

/** A raw HTTP request to another Gamemesh server. */
export interface OutgoingRequest {
  readonly method: 'GET' | 'HEAD' | 'POST' | 'PUT' | 'DELETE'
  readonly url: string
  readonly headers: Readonly<Record<string, string>>
  readonly body?: string
  /** Aborts the request when the caller no longer needs the response. */
  readonly signal: AbortSignal
  /** The maximum response size. A longer response is truncated and treated as invalid. */
  readonly maxResponseBytes: number
}

export interface IncomingResponse {
  readonly status: number
  /** Header names are lowercase. */
  readonly headers: Readonly<Record<string, string | string[] | undefined>>
  readonly body: string
}

/** The HTTP client for calls between servers. Rejects with `RegionUnreachableError` or the abort reason. */
export interface RegionClient {
  send(request: OutgoingRequest): Promise<IncomingResponse>
  close(): Promise<void>
}
