import { v4 } from 'uuid'
import { bucketFor } from '../../src/backend/storage/cassandra/active-list.ts'
import type { SessionKey } from '../../src/backend/storage/cassandra/session-deleter.ts'
import type { TestKeyspace } from './keyspaces.ts'

function insert(keyspace: TestKeyspace, table: string, row: object, timestampUs: number) {
  return keyspace.cql(`INSERT INTO KS.${table} JSON ? USING TIMESTAMP ?`, [JSON.stringify(row), timestampUs])
}

/** Writes an ended session to the two public tables, one after the other, as another program would. */
export async function writeExternalSession(
  keyspace: TestKeyspace,
  userId: string,
  exitedAtMs = Date.now() - 1_000,
): Promise<string> {
  const times = { started_at: exitedAtMs - 60_000, exited_at: exitedAtMs }
  const row = { session_id: v4(), user_id: userId, region: 'legacy', status: 'exited', ...times }
  await insert(keyspace, 'sessions', row, exitedAtMs * 1_000)
  await insert(keyspace, 'sessions_by_region_and_user', row, (exitedAtMs + 20) * 1_000)
  return row.session_id
}

/** Writes the owner row of a start that lost a race, and returns its session ID. */
export async function writeOrphanOwner(keyspace: TestKeyspace, userId: string): Promise<string> {
  const row = { session_id: v4(), user_id: userId }
  await insert(keyspace, 'session_owners', row, Date.now() * 1_000)
  return row.session_id
}

/** Writes the list rows of an earlier attempt to start the session, which another attempt has overridden. */
export async function writeDuplicateStart(
  keyspace: TestKeyspace,
  { userId, sessionId }: SessionKey,
  region: string,
): Promise<void> {
  const startedAtMs = Date.now() - 60_000
  const entry = { user_id: userId, session_id: sessionId, started_at: startedAtMs }
  const bucket = bucketFor({ sessionId, region, startedAtMs })
  const rows = {
    active_session_hours: { region, hour: bucket.hour },
    active_sessions: { ...entry, ...bucket },
    sessions_by_user: entry,
    sessions_by_region_and_user: { ...entry, region, status: 'active', version: 1 },
  }
  for (const [table, row] of Object.entries(rows)) await insert(keyspace, table, row, startedAtMs * 1_000 + 1)
}
