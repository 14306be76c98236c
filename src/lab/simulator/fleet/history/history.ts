import type { Move, Session, SessionRules, SessionStatus } from '../../../../backend/sessions/session.ts'
import { DeletionFilter, type StoredSessions } from './deletions.ts'
import type { LiveHistory, PlayerStates } from './feeds.ts'

/** A session as an answer shows it. */
export interface ShownSession {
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
  | { readonly kind: 'start'; readonly key?: string; readonly sessionIdOfKey?: string }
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
      readonly session: ShownSession
      readonly expiresAtMs?: number | undefined
    }
  | { readonly kind: 'done' }
  | { readonly kind: 'sessions'; readonly sessions: readonly ShownSession[]; readonly isWhole: boolean }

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

/** The sessions of all users in the end, by id, as the authority has them. */
type FinalSessions = ReadonlyMap<string, Session>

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

export interface HistoryDeps {
  readonly operations: readonly Operation[]
  readonly rules: SessionRules
  readonly tolerance: Tolerance
  readonly final: FinalSessions
  /** The moves of each session, newest first. */
  readonly moves: ReadonlyMap<string, readonly Move[]>
  readonly live: LiveHistory
  readonly players: PlayerStates
  /** Every session that the database has stored. It can be omitted if nothing was deleted. */
  readonly stored?: StoredSessions
  readonly retentionMs?: number
}

/** A session as the answer to one operation showed it. */
interface Observation {
  readonly operation: Operation
  readonly session: ShownSession
}

/** How long a server may believe in a client that has gone. */
const NOTICED_WITHIN_MS = 32_000

export type HistoryIndex = ReturnType<typeof indexHistory>

/** A finished history, indexed by session and user for the rules. */
export function indexHistory(deps: HistoryDeps) {
  const { rules, tolerance } = deps
  const deletions = new DeletionFilter(deps.stored ?? new Map())
  const operations = deps.operations.map((operation) => deletions.apply(operation))
  const [final, moves] = [new Map(deps.final), new Map(deps.moves)]
  for (const [sessionId, stored] of deletions.sessions) {
    if (stored.markedMs === Infinity) continue
    final.set(sessionId, stored.session)
    moves.set(sessionId, stored.moves)
  }
  const { skewMs, jumpMs, requestMs } = tolerance
  const all = operations.flatMap((operation): Observation[] =>
    extractSessions(operation).map((session) => ({ operation, session })),
  )
  const bySession = Map.groupBy(all, ({ session }) => session.sessionId)
  const byUser = Map.groupBy(operations, ({ userId }) => userId)
  const byInput = Map.groupBy(operations, ({ input }) =>
    'sessionId' in input ? `${input.kind} ${input.sessionId}` : input.kind,
  )
  const rejections = Map.groupBy(operations, ({ output }) =>
    output.kind === 'refused' ? output.sessionId : undefined,
  )

  const feeds = Map.groupBy(deps.live.feeds, (feed) => feed.sessionId)

  const observations = (sessionId: string): readonly Observation[] => bySession.get(sessionId) ?? []
  /** Whether a server may have had a feed of the session at this time, give or take `aboutMs`. */
  const mayBeFollowed = (sessionId: string, atMs: number, aboutMs: number) =>
    (feeds.get(sessionId) ?? []).some(
      ({ startedMs, closedMs }) =>
        startedMs <= atMs + aboutMs && atMs <= closedMs + aboutMs + NOTICED_WITHIN_MS,
    )
  const heartbeats = (sessionId: string): readonly Operation[] => byInput.get(`heartbeat ${sessionId}`) ?? []
  const findStarts = (userId: string) =>
    (byUser.get(userId) ?? []).filter(({ input }) => input.kind === 'start')

  /** The end of the first answer that showed the session ended, or Infinity. */
  const knownEndedMs = (sessionId: string) => {
    const ended = observations(sessionId).filter(({ session }) => session.status !== 'active')
    return Math.min(Infinity, ...ended.map(({ operation }) => operation.endedMs))
  }

  /** The end of the first answer that proves its existence, or Infinity. Lists may show a session before its start is answered. */
  const knownStartedMs = (sessionId: string) => {
    const shown = observations(sessionId).map(({ operation }) => operation)
    const responded = [...shown, ...(rejections.get(sessionId) ?? [])].filter(
      ({ output }) => output.kind !== 'sessions',
    )
    return Math.min(Infinity, ...responded.map(({ endedMs }) => endedMs))
  }

  /** The regions of the session in order, with the epochs at which it was there. */
  const regionHistory = (sessionId: string) => {
    const { region = '', epoch = 0 } = final.get(sessionId) ?? {}
    const left = (moves.get(sessionId) ?? []).map(({ from }, index) => ({
      region: from,
      epoch: epoch - index - 1,
    }))
    return [...left.toReversed(), { region, epoch }]
  }

  /** The beginnings of starts that may have been decided after this session's. */
  const replacingStarts = (sessionId: string, userId: string) => {
    const startedAtMs = final.get(sessionId)?.startedAtMs ?? 0
    const others = findStarts(userId).filter(({ input, output, isRepeated }) => {
      const hasItsKey = input.kind === 'start' && input.sessionIdOfKey === sessionId
      // A start without a key that is delivered twice replaces its own session.
      const hasCreatedIt = output.kind === 'session' && output.session.sessionId === sessionId && !isRepeated
      return !hasItsKey && !hasCreatedIt
    })
    return others
      .map(({ startedMs }) => startedMs)
      .filter((startedMs) => startedMs > startedAtMs - skewMs - jumpMs - requestMs)
  }

  /** The earliest time at which something may have ended the session. */
  const mayEndFromMs = (sessionId: string, userId: string) => {
    const session = final.get(sessionId)
    const exits = (byInput.get(`exit ${sessionId}`) ?? []).map(({ startedMs }) => startedMs)
    const starts = rules.policy === 'replace' ? replacingStarts(sessionId, userId) : []
    const expiry = session?.status === 'expired' ? session.exitedAtMs - skewMs - jumpMs : Infinity
    return Math.min(expiry, deletions.markedMs(sessionId), ...exits, ...starts)
  }

  const ids = { sessionIds: [...bySession.keys()], users: [...byUser.keys()] }
  return {
    ...deps,
    ...ids,
    operations,
    final,
    moves,
    deletions,
    observations,
    regionHistory,
    heartbeats,
    mayBeFollowed,
    findStarts,
    knownEndedMs,
    knownStartedMs,
    mayEndFromMs,
  }
}

/** Returns whether the response must reflect every write that was acknowledged before the request. */
export function mustBeCurrent({ output }: Operation, { mayListsLag }: Tolerance): boolean {
  return output.kind !== 'sessions' || !mayListsLag
}

export function extractSessions({ output }: Operation): readonly ShownSession[] {
  if (output.kind === 'session') return [output.session]
  return output.kind === 'sessions' ? output.sessions : []
}

export function describe({ number, client, server, input, startedMs, endedMs, output }: Operation): string {
  const what = 'sessionId' in input ? `${input.kind} ${input.sessionId}` : input.kind
  const key = input.kind === 'start' && input.key !== undefined ? ` key ${input.key}` : ''
  const time = `${Math.round(startedMs)}-${Math.round(endedMs)}`
  return `#${number} ${client} ${what}${key} at ${server} (${time}): ${JSON.stringify(output)}`
}
