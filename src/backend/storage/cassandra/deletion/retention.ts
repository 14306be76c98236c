import { errorMessage, OperatingError } from '../../../../base/errors.ts'
import type { Logger } from '../../../../base/logger-port.ts'
import type { RetentionQuery, RetentionStep } from '../../../sessions/ports.ts'
import { hasEndedBefore, type Session } from '../../../sessions/session.ts'
import { mapConcurrently, type Call } from '../connection/call.ts'
import { MAX_DELETED_PER_BATCH, type SessionDeleter } from './session-deleter.ts'
import type { TablePort } from '../sessions/table-port.ts'

/**
 * The number of users processed in parallel. Batches for one user run sequentially, because conditional
 * writes to the same partition conflict.
 */
const USER_CONCURRENCY = 100

interface RetentionDeps {
  readonly tables: TablePort
  readonly deleter: SessionDeleter
  readonly log: Logger
}

/** Scans one page of `user_sessions`, and deletes the sessions that ended before the retention period. */
export async function deleteEnded(
  { tables, deleter, log }: RetentionDeps,
  { endedBeforeMs, limit, after }: RetentionQuery,
  call: Call,
): Promise<RetentionStep> {
  const isDue = (session: Session) => hasEndedBefore(session, endedBeforeMs)
  const { rows, next } = await call.read(() => tables.readAuthorityPage(limit, after))
  const dueByUser = Map.groupBy(rows.map(({ session }) => session).filter(isDue), ({ userId }) => userId)
  let deleted = 0
  await mapConcurrently([...dueByUser], USER_CONCURRENCY, async ([userId, sessions]) => {
    const ids = sessions.map(({ sessionId }) => sessionId)
    try {
      while (ids.length > 0) {
        const batch = await deleter.delete(userId, ids.splice(0, MAX_DELETED_PER_BATCH), isDue, call.fork())
        deleted += batch.length
      }
    } catch (error) {
      // Keep going, so that one unavailable partition cannot block the scan. The next pass retries.
      if (!(error instanceof OperatingError)) throw error
      log.debug("failed to delete a user's old sessions", { error: errorMessage(error) })
    }
  })
  return { deleted, ...(next !== undefined && { next }) }
}
