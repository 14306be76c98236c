import { isDeepStrictEqual } from 'node:util'
import type cassandra from 'cassandra-driver'
import { SESSION_COLUMN_NAMES } from '../sessions/session-columns.ts'

/**
 * A studio that replaces its own backend may already have a `sessions` table. If that table has exactly the five basic
 * columns, Gamemesh adopts it: the first schema step adds the other columns, and changes no row.
 *
 * The old rows have no `version`, so `parseSession` skips them, and they are not in `user_sessions`, so no list or
 * sweep finds them. Only an erasure or an exit (see `AdoptedRows`) changes them.
 */

/** Maps each column's name to its kind and type, as `system_schema.columns` reports them. */
type TableShape = Readonly<Record<string, string>>

const ADOPTABLE_SHAPE: TableShape = {
  session_id: 'partition_key text',
  user_id: 'regular text',
  region: 'regular text',
  started_at: 'regular timestamp',
  status: 'regular text',
}

export const KEEP_SESSIONS_HINT =
  'Gamemesh can adopt only this table: ' +
  'sessions (session_id text PRIMARY KEY, user_id text, region text, started_at timestamp, status text). ' +
  'To keep your sessions, first create that table in the new keyspace, and fill it with COPY in cqlsh'

export function isAdoptable(table: string, shape: TableShape): boolean {
  return table === 'sessions' && isDeepStrictEqual(shape, ADOPTABLE_SHAPE)
}

/** Omits the tables that do not exist. */
export async function readTableShapes(
  client: cassandra.Client,
  keyspace: string,
  tables: readonly string[],
  node: cassandra.QueryOptions,
): Promise<Map<string, TableShape>> {
  const { rows } = await client.execute(
    'SELECT table_name, column_name, kind, type FROM system_schema.columns WHERE keyspace_name = ? AND table_name IN ?',
    [keyspace, tables],
    { ...node, prepare: true },
  )
  const shapes = new Map<string, TableShape>()
  for (const { table_name: table, column_name: column, kind, type } of rows)
    shapes.set(table, { ...shapes.get(table), [column]: `${kind} ${type}` })
  return shapes
}

/**
 * Returns a column that Gamemesh would add to `sessions`, but that was once dropped from it. Cassandra rejects adding
 * such a column with another type. With the same type, it hides every value whose write timestamp precedes the drop,
 * which would make imported sessions unreadable.
 */
export async function findDroppedColumn(
  client: cassandra.Client,
  keyspace: string,
  node: cassandra.QueryOptions,
): Promise<string | undefined> {
  const { rows } = await client.execute(
    "SELECT column_name FROM system_schema.dropped_columns WHERE keyspace_name = ? AND table_name = 'sessions'",
    [keyspace],
    { ...node, prepare: true },
  )
  return rows
    .map((row): string => row['column_name'])
    .find((name) => SESSION_COLUMN_NAMES.includes(name) && !(name in ADOPTABLE_SHAPE))
}

/**
 * Returns statements that change nothing, but fail unless the role can alter, read and write `sessions`. Cassandra
 * grants those permissions automatically only on the tables that the role creates.
 */
export function permissionChecks(keyspace: string): string[] {
  return [
    `ALTER TABLE ${keyspace}.sessions ADD IF NOT EXISTS status text`,
    `SELECT status FROM ${keyspace}.sessions WHERE session_id IN ()`,
    `DELETE FROM ${keyspace}.sessions WHERE session_id IN ()`,
  ]
}
