import type { Move, Session, SessionRules } from '../../../../backend/sessions/session.ts'
import { DeletionFilter, type StoredSessions } from './deletions.ts'
import type { LiveHistory, PlayerStates } from './feeds.ts'
import { extractSessions, type Operation, type ShownSession, type Tolerance } from './history.ts'

/** The sessions of all users in the end, by id, as the authority has them. */
type FinalSessions = ReadonlyMap<string, Session>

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
