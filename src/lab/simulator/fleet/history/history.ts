import type { Session, SessionStatus } from '../../../../backend/sessions/session.ts'

/** A session as an answer shows it. */
export interface ObservedSession {
  readonly sessionId: string
  readonly userId: string
  readonly status: SessionStatus
  readonly region?: string | undefined
  readonly startedAtMs?: number | undefined
  readonly exitedAtMs?: number | undefined
  /** Starts and heartbeats do not show it. */
  readonly epoch?: number | undefined
}

export type Input =
  | { readonly kind: 'start'; readonly key?: string; readonly idempotentSessionId?: string }
  | { readonly kind: 'exit' | 'heartbeat' | 'find'; readonly sessionId: string }
  | { readonly kind: 'move'; readonly sessionId: string; readonly to: string }
  | { readonly kind: 'drain'; readonly region: string; readonly isDrained: boolean }
  | { readonly kind: 'erase'; readonly userId: string }
  | { readonly kind: 'list of user' }
  | { readonly kind: 'active list'; readonly region: string }

export type Output =
  /** Unknown outcome: the operation may have been carried out, may still be, or not. */
  | { readonly kind: 'unknown'; readonly why: string }
  | {
      readonly kind: 'refused'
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

/** One request of one client, in virtual time without clock skew. */
export interface Operation {
  readonly number: number
  readonly client: string
  readonly userId: string
  readonly server: string
  readonly isMain: boolean
  readonly input: Input
  readonly startedMs: number
  /** Infinity while it is in progress. */
  endedMs: number
  output: Output
  /** The network delivered it twice. */
  isRepeated: boolean
}

export class History {
  readonly operations: Operation[] = []

  begin(operation: Omit<Operation, 'number' | 'endedMs' | 'output' | 'isRepeated'>): Operation {
    const started: Operation = {
      ...operation,
      number: this.operations.length,
      endedMs: Infinity,
      output: { kind: 'unknown', why: 'under way' },
      isRepeated: false,
    }
    this.operations.push(started)
    return started
  }
}

export function endTime(session: Session): number | undefined {
  return session.status === 'active' ? undefined : session.exitedAtMs
}

export type Findings = Iterable<readonly [rule: string, detail: string]>

/** How exact times in answers are, and how fresh reads. */
export interface Tolerance {
  /** Clock skew of a server. */
  readonly skewMs: number
  /** The largest clock jump under a running server. */
  readonly jumpMs: number
  /** Whether lists may be stale, as with LOCAL_QUORUM. Responses about one session never may. */
  readonly mayListsLag: boolean
  /** How long a server may work on a request; it reads the clock at the beginning. */
  readonly requestMs: number
  /** Servers may have reason to think that these regions are gone. */
  readonly unavailableRegions: ReadonlySet<string>
  /** Regions that have not signed the book of servers for a while. */
  readonly lapsedRegions: ReadonlySet<string>
  /** In the end some server has live feeds: those of earlier versions have none. */
  readonly hasFeeds: boolean
  /** From then on there were no faults. */
  readonly healedMs: number
  /** The region whose server never comes back, and which other servers know that from when on. */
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
