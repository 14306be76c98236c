import { v4 } from 'uuid'
import { bucketFor } from '#src/backend/storage/cassandra/sessions/active-list.ts'
import type { SessionKey } from '#src/backend/storage/cassandra/deletion/session-deleter.ts'
import type { TestKeyspace } from '#support/cassandra/keyspaces.ts'

function insert(keyspace: TestKeyspace, table: string, row: object, timestampUs: number) {
  return keyspace.cql(`INSERT INTO KS.${table} JSON ? USING TIMESTAMP ?`, [JSON.stringify(row), timestampUs])
}

/** Writes the public rows of a duplicate start request whose session no longer exists, and returns the session ID. */
export async function writeOrphanSession(keyspace: TestKeyspace, userId: string): Promise<string> {
  const startedAtMs = Date.now() - 60_000
  const state = { region: 'us', started_at: startedAtMs, status: 'active', epoch: 0, version: 1 }
  const row = { session_id: v4(), user_id: userId, ...state }
  for (const table of ['sessions_by_region_and_user', 'sessions'])
    await insert(keyspace, table, row, startedAtMs * 1_000 + 1)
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
