import type cassandra from 'cassandra-driver'
import type { Statement } from '../connection/statement.ts'
import { type DeletionWrite, MARKER_TTL_SECONDS, type RowDeletion } from '../sessions/table-port.ts'

/** The CQL statements for deleting sessions. As in `cql.ts`, only validated names are interpolated. */

/**
 * The program that filled an adopted `sessions` table may have inserted a row at 10:00, and updated only its `status`
 * at 10:30. A tombstone must be later than every column, or part of the row would survive.
 */
const WRITE_TIMES = ['user_id', 'region', 'started_at', 'status'].map((column) => `writetime(${column})`)

export function parseLastWriteUs(row: cassandra.types.Row): number {
  return Math.max(...WRITE_TIMES.map((name) => Number(row[name] ?? 0)))
}

export function deletionQueries(keyspace: string) {
  return {
    readSessionIds:
      `SELECT session_id FROM ${keyspace}.user_sessions ` +
      'WHERE user_id = ? AND session_id > ? AND session_id <= ? LIMIT ?',
    readPublicIds: `SELECT session_id, ${WRITE_TIMES.join(', ')} FROM ${keyspace}.sessions WHERE user_id = ? LIMIT ?`,
    readOwnerRows:
      `SELECT session_id, writetime(user_id) AS written_at FROM ${keyspace}.session_owners ` +
      'WHERE user_id = ? LIMIT ?',
    readMarker: `SELECT deleted_through FROM ${keyspace}.deleted_sessions WHERE hash = ?`,
  }
}

export function deletionWriteStatement(keyspace: string, row: DeletionWrite, at: bigint): Statement {
  if ('markerKey' in row) {
    return {
      query:
        `INSERT INTO ${keyspace}.deleted_sessions (hash, deleted_through) VALUES (?, ?) ` +
        'USING TIMESTAMP ? AND TTL ?',
      params: [row.markerKey, at, at, MARKER_TTL_SECONDS],
    }
  }
  const deleteFrom = `DELETE FROM ${keyspace}.${row.table} USING TIMESTAMP ?`
  if ('deletedId' in row) return { query: `${deleteFrom} WHERE session_id = ?`, params: [at, row.deletedId] }
  const { afterMs, beforeMs } = row.deletedRange
  return {
    query: `${deleteFrom} WHERE user_id = ? AND started_at > ? AND started_at < ?`,
    params: [at, row.userId, new Date(afterMs), new Date(beforeMs)],
  }
}

/**
 * Deletes each row separately. Unconditional inserts use the very low timestamp `INSERT_TIMESTAMP_US`, so a partition
 * or range tombstone would also hide the user's future sessions.
 */
export function rowDeletionStatements(keyspace: string, { userId, rows, slot }: RowDeletion): Statement[] {
  const table = `${keyspace}.user_sessions`
  const deleteRows = rows.map(({ session: { sessionId, version, startedAtMs } }) => ({
    query: `DELETE FROM ${table} WHERE user_id = ? AND session_id = ? IF version = ? AND started_at = ?`,
    params: [userId, sessionId, BigInt(version), new Date(startedAtMs)],
  }))
  if (!slot) return deleteRows
  const deleteSlot = {
    query:
      `DELETE active_session_id, last_session_id FROM ${table} WHERE user_id = ? ` +
      'IF active_session_id = ? AND last_session_id = ?',
    params: [userId, slot.activeSessionId ?? null, slot.lastSessionId ?? null],
  }
  return [...deleteRows, deleteSlot]
}
