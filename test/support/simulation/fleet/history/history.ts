import type { Session, SessionStatus } from '#src/backend/sessions/session.ts'
import type { FleetRule } from '../rules.ts'

/** A session as it appears in a response. */
export interface ObservedSession {
  readonly sessionId: string
  readonly userId: string
  readonly status: SessionStatus
  readonly region?: string | undefined
  readonly startedAtMs?: number | undefined
  readonly exitedAtMs?: number | undefined
  /** Absent in responses to start requests and heartbeats. */
  readonly epoch?: number | undefined
}

export type Input =
  | { readonly kind: 'start'; readonly key?: string; readonly idempotentSessionId?: string }
  | { readonly kind: 'exit' | 'heartbeat' | 'find'; readonly sessionId: string }
  | { readonly kind: 'relocate'; readonly sessionId: string; readonly to: string }
  | { readonly kind: 'drain'; readonly region: string; readonly isDrained: boolean }
  | { readonly kind: 'erase'; readonly userId: string }
  | { readonly kind: 'user list' }
  | { readonly kind: 'active list'; readonly region: string }

export type Output =
  /** The operation may have taken effect, may still take effect, or may never take effect. */
  | { readonly kind: 'unknown'; readonly why: string }
  | {
      readonly kind: 'rejected'
      readonly status: number
      readonly code: string
      readonly sessionId?: string | undefined
      readonly region?: string | undefined
    }
  | {
      readonly kind: 'session'
      readonly status: 200 | 201
      readonly session: ObservedSession
      readonly expiresAtMs?: number | undefined
    }
  | { readonly kind: 'done' }
  | { readonly kind: 'sessions'; readonly sessions: readonly ObservedSession[]; readonly isWhole: boolean }

/** One client request and its response. Times are virtual and have no clock skew. */
export interface Operation {
  readonly number: number
  readonly client: string
  readonly userId: string
  readonly server: string
  readonly isMain: boolean
  readonly input: Input
  readonly startedMs: number
  /** Infinity while the request is in flight. */
  endedMs: number
  output: Output
  /** True if the network delivered the request twice. */
  isRepeated: boolean
}

export class History {
  readonly operations: Operation[] = []

  begin(operation: Omit<Operation, 'number' | 'endedMs' | 'output' | 'isRepeated'>): Operation {
    const started: Operation = {
      ...operation,
      number: this.operations.length,
      endedMs: Infinity,
      output: { kind: 'unknown', why: 'in flight' },
      isRepeated: false,
    }
    this.operations.push(started)
    return started
  }
}

export function endTime(session: Session): number | undefined {
  return session.status === 'active' ? undefined : session.exitedAtMs
}

export type Findings = Iterable<readonly [rule: FleetRule, detail: string]>

/** The timing errors and staleness that the checker allows in responses. */
export interface Tolerance {
  /** The maximum clock skew of a server. */
  readonly skewMs: number
  /**
   * True if session lists are allowed to be stale, as with LOCAL_QUORUM. A response about a single session must never
   * be stale.
   */
  readonly mayListsLag: boolean
  /** The maximum time that a server spends on a request. The server reads its clock when the request begins. */
  readonly requestMs: number
  /** Returns the regions that an injected fault can have made unavailable at this time. */
  readonly unavailableRegions: (atMs: number) => ReadonlySet<string>
  /** The regions whose lease expired at some point, or was ignored because a fault had made its server unhealthy. */
  readonly lapsedRegions: ReadonlySet<string>
  /** When fault injection ended. */
  readonly healedMs: number
  /** The permanently lost region. The servers listed in `knownAt` must have detected the loss by `knownFromMs`. */
  readonly lost?: {
    readonly region: string
    readonly knownFromMs: number
    readonly knownAt: ReadonlySet<string>
  }
}

/** Returns whether the response must reflect every write that was acknowledged before the request. */
export function mustBeCurrent({ output }: Operation, { mayListsLag }: Tolerance): boolean {
  return output.kind !== 'sessions' || !mayListsLag
}

export function extractSessions({ output }: Operation): readonly ObservedSession[] {
  if (output.kind === 'session') return [output.session]
  return output.kind === 'sessions' ? output.sessions : []
}

export function describe({ number, client, server, input, startedMs, endedMs, output }: Operation): string {
  const what = 'sessionId' in input ? `${input.kind} ${input.sessionId}` : input.kind
  const key = input.kind === 'start' && input.key !== undefined ? ` key ${input.key}` : ''
  const time = `${Math.round(startedMs)}-${Math.round(endedMs)}`
  return `#${number} ${client} ${what}${key} at ${server} (${time}): ${JSON.stringify(output)}`
}
