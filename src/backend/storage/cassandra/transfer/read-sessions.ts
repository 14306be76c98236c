import { recordName } from '../../../../base/discards.ts'
import type { Session } from '../../../sessions/session.ts'
import type { ScannedRecord, UnreadableRecord } from '../../transfer.ts'
import { markerKey } from '../deletion/session-deleter.ts'
import { countColumn, parseRelocation, parseSlot } from '../sessions/cql.ts'
import { parseSession, SESSION_CQL } from '../sessions/session-columns.ts'
import type { BulkClient } from './bulk-client.ts'

const COLUMNS = `${SESSION_CQL.names}, active_session_id`

export async function* readSessions(bulk: BulkClient): AsyncGenerator<ScannedRecord> {
  for await (const rows of bulk.scanPages('user_sessions', 'user_id', COLUMNS)) {
    // A row without a session ID has only its partition's static columns.
    for (const row of rows)
      if (row['session_id'] !== null && !parseSession(row))
        yield unreadableSession(bulk, row['user_id'], row['session_id'])

    const storedSessions = rows.flatMap((row) => parseSession(row) ?? [])
    const sessions = await withoutDeleted(bulk, storedSessions)
    const slotHolders = new Set(rows.map((row) => parseSlot(row).activeSessionId))

    const activeIds = sessions.flatMap(({ sessionId, status }) => (status === 'active' ? sessionId : []))
    const relocatedIds = sessions.flatMap(({ sessionId, epoch }) => (epoch > 0 ? sessionId : []))
    const keepAlives = await bulk.lookUp('session_keep_alives', 'session_id', activeIds)
    const relocations = await bulk.lookUp('session_relocations', 'session_id', relocatedIds)

    for (const session of sessions) {
      const { sessionId, status } = session
      const [keepAlive] = keepAlives.get(sessionId) ?? []
      yield {
        kind: 'sessions',
        session,
        ...(keepAlive && { lastSeenMs: Number(keepAlive['seen_at']) }),
        holdsSlot: status === 'active' && slotHolders.has(sessionId),
        relocations:
          relocations.get(sessionId)?.map((row) => ({ ...parseRelocation(row), epoch: row['epoch'] })) ?? [],
      }
    }
  }
}

function unreadableSession(bulk: BulkClient, userId: string, sessionId: string): UnreadableRecord {
  const query = `DELETE FROM ${bulk.keyspace}.user_sessions WHERE user_id = ? AND session_id = ? IF EXISTS`
  const remove = () => bulk.execute(query, [userId, sessionId])
  return { kind: 'unreadable', name: recordName('sessions', sessionId), remove }
}

/** An interrupted deletion leaves a row in `user_sessions`, which only its marker identifies as deleted. */
async function withoutDeleted(bulk: BulkClient, sessions: readonly Session[]): Promise<Session[]> {
  const markers = await bulk.lookUp('deleted_sessions', 'hash', sessions.map(markerKey))

  return sessions.filter((session) => {
    const [marker] = markers.get(markerKey(session)) ?? []
    return !marker || session.startedAtMs * 1_000 > countColumn(marker, 'deleted_through')
  })
}
