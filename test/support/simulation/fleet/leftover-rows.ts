import { markerKey } from '#src/backend/storage/cassandra/deletion/session-deleter.ts'
import { EPOCH_MS } from '#src/lab/simulator/world/scheduler.ts'
import type { ReadView, SimDatabase } from './database/sim-database.ts'
import { ALL_REPLICAS, REQUIRED_REPLICAS } from './database/sites.ts'
import { findErasures, type StoredSession, type StoredSessions } from './history/deletions.ts'
import type { Findings, Operation } from './history/history.ts'

const MICROSECONDS_PER_MS = 1_000
/**
 * A deletion reads a session's keep-alive rows before it makes its first write. This is the maximum time between those
 * two steps.
 */
const KEEP_ALIVE_RACE_MS = 7_000

/** Returns every session that the database has ever stored. */
export function storedSessions(database: SimDatabase): StoredSessions {
  const all = database.users().flatMap(({ log }) => [...log.lifetimes.values()].flat())
  const stored = all.map((lifetime): StoredSession => {
    const { session, insertedMs, changedMs, deletedMs } = lifetime
    const deletionStartedMs = database.firstMarkerWriteMs(
      markerKey(session),
      session.startedAtMs * MICROSECONDS_PER_MS,
    )
    return {
      ...lifetime,
      insertedMs: EPOCH_MS + insertedMs,
      changedMs: EPOCH_MS + changedMs,
      deletionStartedMs: EPOCH_MS + Math.min(deletionStartedMs, deletedMs),
      deletedMs: EPOCH_MS + deletedMs,
    }
  })
  return Map.groupBy(stored, ({ session }) => session.sessionId)
}

interface LeftoverDeps {
  readonly database: SimDatabase
  readonly view: ReadView
  readonly stored: StoredSessions
  readonly operations: readonly Operation[]
}

/** Reports rows that remain after their session was deleted. `FinalState` checks the list tables. */
export function* checkLeftoverRows(deps: LeftoverDeps): Findings {
  const { database, view, stored } = deps
  for (const [sessionId, sessions] of stored) {
    const last = sessions.at(-1)
    if (last && last.deletedMs < Infinity) yield* checkDeletedSession(deps, sessionId, last)
  }
  for (const user of database.users()) {
    const { lastSessionId } = user.slot(view.replicas, view.nowMs)
    if (lastSessionId !== undefined && !user.row(lastSessionId, view.replicas, view.nowMs))
      yield ["a user's slot refers to a deleted session", `${user.userId}: ${lastSessionId}`]
    yield* checkOwnerRows(deps, user.userId)
  }
}

function* checkDeletedSession(deps: LeftoverDeps, sessionId: string, last: StoredSession): Findings {
  const { database, view } = deps
  const seenAtMs = database.keepAlive(sessionId, view)
  const ownerRows = database.rowsByUser('session_owners', last.session.userId, view)
  const hasRow = {
    sessions: database.publicRow(sessionId, view) !== undefined,
    session_relocations: database.relocations(sessionId, view).length > 0,
    // An owner row with a later timestamp belongs to another start attempt.
    session_owners: ownerRows.some(
      (row) =>
        row.sessionId === sessionId && row.writtenAtUs <= last.session.startedAtMs * MICROSECONDS_PER_MS,
    ),
    // A keep-alive row may remain until its TTL expires, if the keep-alive raced with
    // the deletion. This is acceptable because the row contains no user ID.
    session_keep_alives:
      seenAtMs !== undefined &&
      wasOnQuorum(
        last.deletionStartedMs - KEEP_ALIVE_RACE_MS,
        (past) => database.keepAlive(sessionId, past) === seenAtMs,
      ),
  }
  for (const [table, exists] of Object.entries(hasRow))
    if (exists) yield ['a deleted session still has a row', `${table}: ${sessionId}`]
}

/**
 * Failed start requests can leave owner rows behind, and an erasure must delete those rows too. A row is exempt if it
 * had not reached a quorum when the erasure began.
 */
function* checkOwnerRows({ database, view, stored, operations }: LeftoverDeps, userId: string): Findings {
  const erasure = findErasures(operations, userId).findLast(({ output }) => output.kind === 'done')
  if (!erasure) return
  for (const { sessionId, writtenAtUs } of database.rowsByUser('session_owners', userId, view)) {
    if (stored.get(sessionId)?.at(-1)?.deletedMs === Infinity) continue
    const hasRow = (past: ReadView) =>
      database
        .rowsByUser('session_owners', userId, past)
        .some((row) => row.sessionId === sessionId && row.writtenAtUs === writtenAtUs)
    if (wasOnQuorum(erasure.startedMs, hasRow))
      yield ['an erasure did not delete an owner row', `${userId}: ${sessionId}`]
  }
}

function wasOnQuorum(trueMs: number, hasRow: (view: ReadView) => boolean): boolean {
  const replicas = ALL_REPLICAS.filter((replica) => hasRow({ replicas: [replica], nowMs: trueMs - EPOCH_MS }))
  return replicas.length >= REQUIRED_REPLICAS.QUORUM
}
