import type cassandra from 'cassandra-driver'
import type { ListPosition } from '../../../sessions/ports.ts'
import type { Relocation, Session } from '../../../sessions/session.ts'
import { deletionWriteStatement } from '../deletion/deletion-cql.ts'
import { insertParams, parseSession, SESSION_CQL, updateParams } from './session-columns.ts'
import { OWNER_TTL_SECONDS } from './session-owners.ts'
import type { Statement } from '../connection/statement.ts'
import {
  type ActiveEntry,
  type AuthorityRow,
  type Decision,
  type DeletionWrite,
  isDeletionWrite,
  type PlainWrite,
  type PublicRow,
  type Slot,
  type SlotChange,
} from './table-port.ts'

/** The CQL statements that `DriverTables` runs, with their parameter binding and row parsing. */

type Cql = ReturnType<typeof statements>

/** Only the keyspace name is interpolated into these statements. `keyspaceName` validates it to prevent injection. */
export function statements(keyspace: string) {
  const authority = `${keyspace}.user_sessions`
  const active = `${keyspace}.active_sessions`
  const hours = `${keyspace}.active_session_hours`
  const bucket = 'region = ? AND hour = ? AND shard = ?'
  const byUser = `SELECT started_at, session_id FROM ${keyspace}.sessions_by_user WHERE user_id = ?`
  const activeInBucket = `SELECT started_at, session_id, user_id FROM ${active} WHERE ${bucket}`
  const beforeCursor = 'AND (started_at, session_id) < (?, ?)'
  const atPosition = 'AND started_at = ? AND session_id = ?'
  const { names, placeholders, assignments } = SESSION_CQL
  const authorityColumns = `${names}, started_by, ended_by, kept_by`
  const insertAuthority = `INSERT INTO ${authority} (${names}, started_by) VALUES (${placeholders}, ?)`
  // An adopted `sessions` table may have a default TTL, after which an active session could not be found by its ID.
  const putCopy = (table: string) =>
    `INSERT INTO ${keyspace}.${table} (${names}) VALUES (${placeholders}) USING TIMESTAMP ? AND TTL 0`
  return {
    keyspace,
    // DISTINCT returns the static columns even if the partition has no rows.
    readSlot: `SELECT DISTINCT user_id, active_session_id, last_session_id FROM ${authority} WHERE user_id = ?`,
    // A fallback for when `readSlot` fails because of too many tombstones. The condition is always false, so Cassandra
    // writes nothing and returns the slot's current value.
    probeSlot:
      `UPDATE ${authority} SET kept_by = null WHERE user_id = ? AND session_id = '-' ` +
      'IF version = 0 AND active_session_id = null AND last_session_id = null',
    readUserSessions:
      `SELECT active_session_id, last_session_id, ${authorityColumns} FROM ${authority} ` +
      'WHERE user_id = ? AND session_id IN ?',

    insertDecided: `${insertAuthority} IF NOT EXISTS`,
    updateDecided:
      `UPDATE ${authority} SET ${assignments}, ended_by = ? WHERE user_id = ? AND session_id = ? ` +
      'IF version = ? AND kept_by = ? AND started_at = ?',
    markKept:
      `UPDATE ${authority} SET kept_by = ? WHERE user_id = ? AND session_id = ? ` +
      "IF version = ? AND status = 'active'",
    insertUnconditionally: `${insertAuthority} USING TIMESTAMP ?`,
    readAuthority: `SELECT ${authorityColumns} FROM ${authority} WHERE token(user_id) > ? AND token(user_id) <= ?`,
    putKeepAlive:
      `INSERT INTO ${keyspace}.session_keep_alives (session_id, seen_at) VALUES (?, ?) ` +
      'USING TIMESTAMP ? AND TTL ?',
    // Without a LIMIT, Cassandra reads the partitions one at a time, and each read can take a round trip between sites.
    readKeepAlives: `SELECT session_id, seen_at FROM ${keyspace}.session_keep_alives WHERE session_id IN ? LIMIT ?`,
    putOwner:
      `INSERT INTO ${keyspace}.session_owners (session_id, user_id) VALUES (?, ?) ` +
      `USING TIMESTAMP ? AND TTL ${OWNER_TTL_SECONDS}`,
    readOwner: `SELECT user_id FROM ${keyspace}.session_owners WHERE session_id = ?`,
    takeSlot:
      `UPDATE ${authority} SET active_session_id = ?, last_session_id = ? WHERE user_id = ? ` +
      'IF active_session_id = ? AND last_session_id = ?',
    freeSlot: `UPDATE ${authority} SET active_session_id = null WHERE user_id = ? IF active_session_id = ?`,

    readPublicRow: `SELECT ${names}, writetime(version) AS written_at FROM ${keyspace}.sessions WHERE session_id = ?`,
    putSession: putCopy('sessions'),
    putByRegionAndUser: putCopy('sessions_by_region_and_user'),
    putByUser:
      `INSERT INTO ${keyspace}.sessions_by_user (user_id, started_at, session_id) VALUES (?, ?, ?) ` +
      'USING TIMESTAMP ?',

    removeByRegionAndUser:
      `DELETE FROM ${keyspace}.sessions_by_region_and_user USING TIMESTAMP ? ` +
      'WHERE region = ? AND user_id = ? AND session_id = ?',
    removeByUser:
      `DELETE FROM ${keyspace}.sessions_by_user USING TIMESTAMP ? ` +
      'WHERE user_id = ? AND started_at = ? AND session_id = ?',

    readRelocations: `SELECT relocated_from, relocated_to, relocated_at FROM ${keyspace}.session_relocations WHERE session_id = ? LIMIT ?`,
    putRelocation:
      `INSERT INTO ${keyspace}.session_relocations (session_id, epoch, relocated_from, relocated_to, relocated_at) ` +
      'VALUES (?, ?, ?, ?, ?) USING TIMESTAMP ?',
    removeRelocation: `DELETE FROM ${keyspace}.session_relocations USING TIMESTAMP ? WHERE session_id = ? AND epoch = ?`,

    readUserEntry: `${byUser} ${atPosition}`,
    readActiveEntry: `${activeInBucket} ${atPosition}`,
    readRegionRow:
      `SELECT version FROM ${keyspace}.sessions_by_region_and_user ` +
      'WHERE region = ? AND user_id = ? AND session_id = ?',
    userPage: `${byUser} LIMIT ?`,
    userPageAfter: `${byUser} ${beforeCursor} LIMIT ?`,
    activePage: `${activeInBucket} LIMIT ?`,
    activePageAfter: `${activeInBucket} ${beforeCursor} LIMIT ?`,
    countActive: `SELECT COUNT(*) AS members FROM ${active} WHERE ${bucket}`,
    putActive:
      `INSERT INTO ${active} (region, hour, shard, started_at, session_id, user_id) VALUES (?, ?, ?, ?, ?, ?) ` +
      'USING TIMESTAMP ?',
    removeActive: `DELETE FROM ${active} USING TIMESTAMP ? WHERE ${bucket} AND started_at = ? AND session_id = ?`,
    readHours: `SELECT hour, changed_at, sessions, counted_at FROM ${hours} WHERE region = ?`,
    readRegions: `SELECT DISTINCT region FROM ${hours}`,
    putHour: `INSERT INTO ${hours} (region, hour, changed_at) VALUES (?, ?, ?) USING TIMESTAMP ?`,
    putHourCount: `INSERT INTO ${hours} (region, hour, sessions, counted_at) VALUES (?, ?, ?, ?) USING TIMESTAMP ?`,
    removeHour: `DELETE FROM ${hours} USING TIMESTAMP ? WHERE region = ? AND hour = ?`,
  }
}

/** Returns the statements of one conditional batch. */
export function decisionStatements(cql: Cql, decision: Decision): Statement[] {
  const { to, ifVersion, sessionToEnd, slot } = decision
  const row = ifVersion === undefined ? insertStatement(cql, to) : updateStatement(cql, to, ifVersion)
  const change = slotStatement(cql, to.session, slot)
  const endPreviousSession =
    sessionToEnd && updateStatement(cql, sessionToEnd, sessionToEnd.session.version - 1)
  return [row, ...(change ? [change] : []), ...(endPreviousSession ? [endPreviousSession] : [])]
}

export function markKeptStatement(cql: Cql, { session }: AuthorityRow, keptBy: string): Statement {
  const { userId, sessionId, version } = session
  return { query: cql.markKept, params: [keptBy, userId, sessionId, BigInt(version)] }
}

function insertStatement(cql: Cql, { session, startedBy }: AuthorityRow): Statement {
  return { query: cql.insertDecided, params: [...insertParams(session), startedBy] }
}

function updateStatement(cql: Cql, { session, endedBy, keptBy }: AuthorityRow, ifVersion: number): Statement {
  const { userId, sessionId } = session
  // Pass null to require that `kept_by` is empty. Passing undefined would leave the parameter unbound.
  const conditions = [BigInt(ifVersion), keptBy ?? null, new Date(session.startedAtMs)]
  return {
    query: cql.updateDecided,
    params: [...updateParams(session), endedBy, userId, sessionId, ...conditions],
  }
}

function slotStatement(cql: Cql, session: Session, slot: SlotChange): Statement | undefined {
  const { userId, sessionId } = session
  switch (slot.kind) {
    case 'take': {
      const expectedSlotParams = [
        slot.expectedSlot.activeSessionId ?? null,
        slot.expectedSlot.lastSessionId ?? null,
      ]
      return { query: cql.takeSlot, params: [sessionId, sessionId, userId, ...expectedSlotParams] }
    }
    case 'free':
      return { query: cql.freeSlot, params: [userId, sessionId] }
    default:
      return undefined
  }
}

export function plainWriteStatement(cql: Cql, row: PlainWrite, timestampUs: number): Statement {
  const at = BigInt(timestampUs)
  if (isDeletionWrite(row)) return deletionWriteStatement(cql.keyspace, row, at)
  switch (row.table) {
    case 'user_sessions': {
      const { session, startedBy } = row.inserted
      return { query: cql.insertUnconditionally, params: [...insertParams(session), startedBy, at] }
    }
    case 'session_owners':
      return { query: cql.putOwner, params: [row.sessionId, row.userId, at] }
    case 'session_keep_alives': {
      const { sessionId, seenAtMs, ttlSeconds } = row
      const params = [sessionId, new Date(seenAtMs), BigInt(seenAtMs * 1_000), ttlSeconds]
      return { query: cql.putKeepAlive, params }
    }
    case 'session_relocations': {
      if ('deleted' in row)
        return { query: cql.removeRelocation, params: [at, row.deleted.sessionId, row.deleted.epoch] }
      const { sessionId, epoch, lastRelocation } = row.session
      const { from, to, atMs } = lastRelocation
      return { query: cql.putRelocation, params: [sessionId, epoch, from, to, new Date(atMs), at] }
    }
    case 'active_session_hours': {
      const { region, hour } = row
      const time = new Date(timestampUs / 1_000)
      if ('sessions' in row)
        return { query: cql.putHourCount, params: [region, hour, row.sessions, time, at] }
      if (row.present) return { query: cql.putHour, params: [region, hour, time, at] }
      return { query: cql.removeHour, params: [at, region, hour] }
    }
    case 'active_sessions': {
      const key = [row.bucket.region, row.bucket.hour, row.bucket.shard]
      if ('deleted' in row) {
        const { startedAtMs, sessionId } = row.deleted
        return { query: cql.removeActive, params: [at, ...key, new Date(startedAtMs), sessionId] }
      }
      const { startedAtMs, sessionId, userId } = row.session
      return { query: cql.putActive, params: [...key, new Date(startedAtMs), sessionId, userId, at] }
    }
    default:
      return sessionStatement(cql, row, at)
  }
}

type SessionWrite = Extract<
  Exclude<PlainWrite, DeletionWrite>,
  { table: 'sessions' | 'sessions_by_region_and_user' | 'sessions_by_user' }
>

function sessionStatement(cql: Cql, row: SessionWrite, at: bigint): Statement {
  if ('deleted' in row) {
    const { sessionId } = row.deleted
    if (row.table === 'sessions_by_user') {
      const params = [at, row.userId, new Date(row.deleted.startedAtMs), sessionId]
      return { query: cql.removeByUser, params }
    }
    return {
      query: cql.removeByRegionAndUser,
      params: [at, row.deleted.region, row.deleted.userId, sessionId],
    }
  }
  const { session, table } = row
  if (table === 'sessions_by_user') {
    const params = [session.userId, new Date(session.startedAtMs), session.sessionId, at]
    return { query: cql.putByUser, params }
  }
  const query = table === 'sessions' ? cql.putSession : cql.putByRegionAndUser
  return { query, params: [...insertParams(session), at] }
}

type Row = cassandra.types.Row

/** Returns undefined for a null column. */
export function stringColumn(row: Row, column: string): string | undefined {
  const value: unknown = row[column]
  return typeof value === 'string' ? value : undefined
}

export function timestampColumn(row: Row, column: string): number | undefined {
  const value: unknown = row[column]
  return value instanceof Date ? value.getTime() : undefined
}

export function parseSlot(row: Row): Slot {
  return {
    activeSessionId: stringColumn(row, 'active_session_id'),
    lastSessionId: stringColumn(row, 'last_session_id'),
  }
}

/** Skips incomplete rows. */
export function parseAuthorityRows(rows: readonly Row[]): AuthorityRow[] {
  return rows.flatMap((row) => {
    const session = parseSession(row)
    if (!session) return []
    const startedBy = stringColumn(row, 'started_by')
    const endedBy = stringColumn(row, 'ended_by')
    const keptBy = stringColumn(row, 'kept_by')
    return {
      session,
      ...(startedBy === undefined ? {} : { startedBy }),
      ...(endedBy === undefined ? {} : { endedBy }),
      ...(keptBy === undefined ? {} : { keptBy }),
    }
  })
}

export function parsePublicRow(row: Row): PublicRow | undefined {
  const session = parseSession(row)
  return session && { ...session, writtenAtUs: countColumn(row, 'written_at') }
}

export function parseRelocation(row: Row): Relocation {
  const [from = '', to = ''] = [stringColumn(row, 'relocated_from'), stringColumn(row, 'relocated_to')]
  return { from, to, atMs: timestampColumn(row, 'relocated_at') ?? 0 }
}

export function parsePosition(row: Row): ListPosition {
  return {
    startedAtMs: timestampColumn(row, 'started_at') ?? 0,
    sessionId: stringColumn(row, 'session_id') ?? '',
  }
}

export function parseActiveEntry(row: Row): ActiveEntry {
  return { ...parsePosition(row), userId: stringColumn(row, 'user_id') ?? '' }
}

export function countColumn(row: Row | undefined, column: string): number {
  return Number(row?.[column] ?? 0)
}
