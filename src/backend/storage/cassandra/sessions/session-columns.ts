import type cassandra from 'cassandra-driver'
import type { EndedSession, Session, SessionStatus } from '../../../sessions/session.ts'

/**
 * Maps a session to the columns of `user_sessions`, `sessions` and `sessions_by_region_and_user`. The schema, the
 * statements and the row parser all derive from `COLUMNS`. A new column must be optional, and needs a `SchemaStep` that
 * adds it to these tables in existing keyspaces.
 */

/** A session with one field per column. */
interface FlatSession extends Omit<EndedSession, 'status' | 'exitedAtMs' | 'lastRelocation'> {
  readonly status: SessionStatus
  readonly exitedAtMs?: number
  readonly relocatedFrom?: string | undefined
  readonly relocatedAtMs?: number | undefined
}

interface Column {
  readonly name: string
  readonly type: 'text' | 'int' | 'bigint' | 'timestamp'
  readonly isOptional?: true
}

const COLUMNS: Readonly<Record<keyof FlatSession, Column>> = {
  sessionId: { name: 'session_id', type: 'text' },
  userId: { name: 'user_id', type: 'text' },
  region: { name: 'region', type: 'text' },
  startedAtMs: { name: 'started_at', type: 'timestamp' },
  status: { name: 'status', type: 'text' },
  exitedAtMs: { name: 'exited_at', type: 'timestamp', isOptional: true },
  epoch: { name: 'epoch', type: 'int' },
  version: { name: 'version', type: 'bigint' },
  relocatedFrom: { name: 'relocated_from', type: 'text', isOptional: true },
  relocatedAtMs: { name: 'relocated_at', type: 'timestamp', isOptional: true },
  homeRegion: { name: 'home_region', type: 'text', isOptional: true },
}

type Field = keyof FlatSession

const FIELDS = Object.keys(COLUMNS) as Field[]
/** These fields identify a session, so an update never sets them. */
const IDENTITY: readonly Field[] = ['sessionId', 'userId', 'startedAtMs']
const UPDATED_FIELDS = FIELDS.filter((field) => !IDENTITY.includes(field))

function list(fields: readonly Field[], format: (column: Column) => string): string {
  return fields.map((field) => format(COLUMNS[field])).join(', ')
}

export const SESSION_COLUMN_NAMES = FIELDS.map((field) => COLUMNS[field].name)

/** CQL fragments that list the session's columns. */
export const SESSION_CQL = {
  definitions: list(FIELDS, ({ name, type }) => `${name} ${type}`),
  names: list(FIELDS, ({ name }) => name),
  /** Bind these with `insertParams`. */
  placeholders: list(FIELDS, () => '?'),
  /** Bind these with `updateParams`. */
  assignments: list(UPDATED_FIELDS, ({ name }) => `${name} = ?`),
}

export function insertParams(session: Session): unknown[] {
  return toParams(session, FIELDS)
}

export function updateParams(session: Session): unknown[] {
  return toParams(session, UPDATED_FIELDS)
}

/** A missing field is bound as undefined, which leaves its column unchanged. Binding null would write a tombstone. */
function toParams(session: Session, fields: readonly Field[]): unknown[] {
  const { lastRelocation } = session
  const flat: FlatSession = {
    ...session,
    relocatedFrom: lastRelocation?.from,
    relocatedAtMs: lastRelocation?.atMs,
  }
  return fields.map((field) => {
    const value = flat[field]
    if (typeof value !== 'number') return value
    const { type } = COLUMNS[field]
    if (type === 'timestamp') return new Date(value)
    return type === 'bigint' ? BigInt(value) : value
  })
}

/**
 * Returns undefined if a required column is missing. This happens if a replica received an update before the original
 * insert, if a partition has only static columns, or if the row was in an adopted `sessions` table.
 */
export function parseSession(row: cassandra.types.Row): Session | undefined {
  const fields: Partial<Record<Field, unknown>> = {}
  for (const field of FIELDS) {
    const { name, type, isOptional } = COLUMNS[field]
    const value: unknown = row[name] ?? undefined
    if (value !== undefined) fields[field] = type === 'text' ? value : Number(value)
    else if (!isOptional) return undefined
  }
  const { status, exitedAtMs, relocatedFrom, relocatedAtMs, ...rest } = fields as FlatSession
  const hasRelocated = relocatedFrom !== undefined && relocatedAtMs !== undefined
  const session = hasRelocated
    ? { ...rest, lastRelocation: { from: relocatedFrom, to: rest.region, atMs: relocatedAtMs } }
    : rest
  if (status === 'active') return { ...session, status }
  return exitedAtMs === undefined ? undefined : { ...session, status, exitedAtMs }
}
