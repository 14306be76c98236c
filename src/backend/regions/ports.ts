import type { RequestContext } from '../../base/request-context.ts'
import type { StartRequest } from '../sessions/decide.ts'
import type { Location } from './location.ts'
import type { RegionInstance } from './region.ts'

/** A start as it reaches main, with what the player says about the regions. */
export interface PlacedStartRequest extends StartRequest {
  readonly preferredRegion?: string
  /** By region, as the player's device has measured them. */
  readonly latenciesMs?: ReadonlyMap<string, number>
  /** Of the player. */
  readonly location?: Location
  /** Forwarded, so that the region derives the same session id from it. */
  readonly idempotencyKey?: string
}

/** The same start, as it is forwarded to one server. */
export interface StartAttempt extends PlacedStartRequest {
  /** How many servers were asked before; any of them may have carried it out. */
  readonly earlierAttempts: number
}

/** A region's answer that main relays unchanged: a session, or a refusal that another region would repeat. */
export interface RegionAnswer {
  readonly status: 200 | 201 | 400 | 409
  readonly body: unknown
  readonly contentType: 'application/json' | 'application/problem+json'
  readonly retryAfter?: string
}

export type ForwardResult =
  | { readonly kind: 'answered'; readonly answer: RegionAnswer }
  /**
   * `countsAsFailure` is false when the region works but has no room: its breaker stays as it is. `mayHaveHappened` is
   * true when the region may have made the session all the same.
   */
  | {
      readonly kind: 'failed'
      readonly reason: ForwardFailure
      readonly detail: string
      readonly countsAsFailure: boolean
      readonly mayHaveHappened: boolean
    }

/** `full`: the server is overloaded. `region_full`: its region is at capacity. */
export type ForwardFailure =
  | 'unreachable'
  | 'timeout'
  | 'invalid_answer'
  | 'refused'
  | 'full'
  | 'region_full'
  | 'stopped'

/** Sends one start to one regional server. Never rejects. */
export interface RegionGateway {
  forwardStart(target: RegionInstance, request: StartAttempt, context: RequestContext): Promise<ForwardResult>
}

/** `region` is a `regionLabel`. */
export interface RegionEvents {
  startForwarded(region: string, outcome: 'answered' | ForwardFailure): void
  breakerChanged(region: string, state: 'closed' | 'open' | 'half-open'): void
}

/** One request to another Gamemesh server, as bytes in and bytes out. */
export interface OutgoingRequest {
  readonly method: 'GET' | 'POST' | 'DELETE'
  readonly url: string
  readonly headers: Readonly<Record<string, string>>
  readonly body?: string
  /** Aborts when the answer is no longer wanted. */
  readonly signal: AbortSignal
  /** An answer longer than this is cut off and counts as invalid. */
  readonly maxAnswerBytes: number
  /** Gets the body of an answer with status 200 piece by piece, as it arrives. The answer's own `body` is then empty. */
  readonly onText?: (text: string) => void
}

export interface IncomingAnswer {
  readonly status: number
  /** Lower-case names. */
  readonly headers: Readonly<Record<string, string>>
  readonly body: string
}

/** The network between servers. Rejects with `RegionUnreachableError` or the signal's reason. */
export interface RegionClient {
  send(request: OutgoingRequest): Promise<IncomingAnswer>
  close(): Promise<void>
}
