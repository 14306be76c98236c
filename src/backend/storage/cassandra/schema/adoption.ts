import { isDeepStrictEqual } from 'node:util'
import type cassandra from 'cassandra-driver'

/**
 * A studio that replaces its own backend may already have a `sessions` table. If that table has exactly the five basic
 * columns, Gamemesh adopts it: the first schema step adds the other columns, and changes no row.
 *
 * The old rows have no `version`, so `parseSession` skips them, and they are not in `user_sessions`, so no list or
 * sweep finds them. Only an erasure touches them.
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

export const ADOPTABLE_COLUMNS =
  'session_id text PRIMARY KEY, user_id text, region text, started_at timestamp, status text'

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
