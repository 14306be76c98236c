import type { Relocation, Session, SessionSettings } from '#src/backend/sessions/session.ts'
import { DeletionFilter, type StoredSessions } from './deletions.ts'
import type { LiveHistory, PlayerStates } from './feeds.ts'
import { extractSessions, type Operation, type ObservedSession, type Tolerance } from './history.ts'

/** The final state of every session in `user_sessions`, by session ID. */
type FinalSessions = ReadonlyMap<string, Session>

export interface HistoryDeps {
  readonly operations: readonly Operation[]
  readonly sessionSettings: SessionSettings
  readonly tolerance: Tolerance
  readonly final: FinalSessions
  /** The relocations of each session, newest first. */
  readonly relocations: ReadonlyMap<string, readonly Relocation[]>
  readonly live: LiveHistory
  readonly players: PlayerStates
  /** Every session that was ever stored, including deleted sessions. Omit this field if no sessions were deleted. */
  readonly stored?: StoredSessions
  readonly retentionMs?: number
}

/** A session as it appeared in one operation's response. */
interface Observation {
  readonly operation: Operation
  readonly session: ObservedSession
}

/** The maximum time for a server to detect that a client has disconnected. */
const DISCONNECT_DETECTION_MS = 32_000

export type HistoryIndex = ReturnType<typeof indexHistory>

/** Indexes a finished history by session and by user. */
export function indexHistory(deps: HistoryDeps) {
  const { sessionSettings, tolerance } = deps
  const deletions = new DeletionFilter(deps.stored ?? new Map())
  const operations = deps.operations.map((operation) => deletions.apply(operation))
  const [final, relocations] = [new Map(deps.final), new Map(deps.relocations)]
  for (const [sessionId, stored] of deletions.sessions) {
    if (stored.deletionStartedMs === Infinity) continue
    final.set(sessionId, stored.session)
    relocations.set(sessionId, stored.relocations)
  }
  const { skewMs, requestMs } = tolerance
  const allObservations = operations.flatMap((operation): Observation[] =>
    extractSessions(operation).map((session) => ({ operation, session })),
  )
  const bySession = Map.groupBy(allObservations, ({ session }) => session.sessionId)
  const byUser = Map.groupBy(operations, ({ userId }) => userId)
  const byInput = Map.groupBy(operations, ({ input }) =>
    'sessionId' in input ? `${input.kind} ${input.sessionId}` : input.kind,
  )
  const rejections = Map.groupBy(operations, ({ output }) =>
    output.kind === 'rejected' ? output.sessionId : undefined,
  )

  const feeds = Map.groupBy(deps.live.feeds, (feed) => feed.sessionId)

  const observations = (sessionId: string): readonly Observation[] => bySession.get(sessionId) ?? []
  /** Returns true if a server may have had an open feed for the session within `marginMs` of `atMs`. */
  const mayHaveFeed = (sessionId: string, atMs: number, marginMs: number) =>
    (feeds.get(sessionId) ?? []).some(
      ({ startedMs, closedMs }) =>
        startedMs <= atMs + marginMs && atMs <= closedMs + marginMs + DISCONNECT_DETECTION_MS,
    )
  const heartbeats = (sessionId: string): readonly Operation[] => byInput.get(`heartbeat ${sessionId}`) ?? []
  const findStarts = (userId: string) =>
    (byUser.get(userId) ?? []).filter(({ input }) => input.kind === 'start')

  /** Returns when a response first showed that the session had ended, or Infinity if no response did. */
  const knownEndedMs = (sessionId: string) => {
    const ended = observations(sessionId).filter(({ session }) => session.status !== 'active')
    return Math.min(Infinity, ...ended.map(({ operation }) => operation.endedMs))
  }

  /**
   * Returns when a response first included the session, or Infinity if no response did. List responses do not count,
   * because a list can include a session whose start request is still in flight.
   */
  const knownStartedMs = (sessionId: string) => {
    const shown = observations(sessionId).map(({ operation }) => operation)
    const responded = [...shown, ...(rejections.get(sessionId) ?? [])].filter(
      ({ output }) => output.kind !== 'sessions',
    )
    return Math.min(Infinity, ...responded.map(({ endedMs }) => endedMs))
  }

  /** The session's region at each epoch, oldest first. */
  const regionHistory = (sessionId: string) => {
    const { region = '', epoch = 0 } = final.get(sessionId) ?? {}
    const previous = (relocations.get(sessionId) ?? []).map(({ from }, index) => ({
      region: from,
      epoch: epoch - index - 1,
    }))
    return [...previous.toReversed(), { region, epoch }]
  }

  /** The send times of the start requests that may have replaced this session. */
  const replacingStartTimes = (sessionId: string, userId: string) => {
    const startedAtMs = final.get(sessionId)?.startedAtMs ?? 0
    const otherStarts = findStarts(userId).filter(({ input, output, isRepeated }) => {
      const matchesIdempotencyKey = input.kind === 'start' && input.idempotentSessionId === sessionId
      // If the network duplicates a start request that has no idempotency key, the duplicate can replace the session
      // that the original created.
      const isCreator = output.kind === 'session' && output.session.sessionId === sessionId && !isRepeated
      return !matchesIdempotencyKey && !isCreator
    })
    return otherStarts
      .map(({ startedMs }) => startedMs)
      .filter((startedMs) => startedMs > startedAtMs - skewMs - requestMs)
  }

  /** The earliest time at which the session may have ended. */
  const earliestEndMs = (sessionId: string, userId: string) => {
    const session = final.get(sessionId)
    const exits = (byInput.get(`exit ${sessionId}`) ?? []).map(({ startedMs }) => startedMs)
    const starts = sessionSettings.policy === 'replace' ? replacingStartTimes(sessionId, userId) : []
    const expiry = session?.status === 'expired' ? session.exitedAtMs - skewMs : Infinity
    return Math.min(expiry, deletions.deletionStartedMs(sessionId), ...exits, ...starts)
  }

  const ids = { sessionIds: [...bySession.keys()], users: [...byUser.keys()] }
  return {
    ...deps,
    ...ids,
    operations,
    final,
    relocations,
    deletions,
    observations,
    regionHistory,
    heartbeats,
    mayHaveFeed,
    findStarts,
    knownEndedMs,
    knownStartedMs,
    earliestEndMs,
  }
}
