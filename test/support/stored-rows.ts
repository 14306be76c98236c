import { join } from 'node:path'
import { open } from 'lmdb'
import { DATA_FILE } from '#src/backend/storage/embedded/data-file.ts'
import type { TestKeyspace } from './cassandra/keyspaces.ts'

/** The live rows of every table, as strings. The tables are discovered, so a new table is included too. */
export type StoredRows = ReadonlyMap<string, readonly string[]>

export async function readCassandraRows({
  name,
  cql,
}: Pick<TestKeyspace, 'name' | 'cql'>): Promise<StoredRows> {
  const tables = await cql('SELECT table_name FROM system_schema.tables WHERE keyspace_name = ?', [name])
  const entries = tables.map(async ({ table_name: table }) => {
    const rows = await cql(`SELECT JSON * FROM KS.${table}`)
    return [String(table), rows.map((row) => String(row['[json]']))] as const
  })
  return new Map(await Promise.all(entries))
}

/** The folder must not be in use. */
export async function readEmbeddedRows(folder: string): Promise<StoredRows> {
  const raw = { encoding: 'binary', keyEncoding: 'binary' } as const
  const path = join(folder, DATA_FILE)
  const root = open<Buffer, string>({ path, maxDbs: 64, readOnly: true, encoding: 'binary' })
  const tables = new Map<string, string[]>()
  // The keys of the root table are the names of the other tables, and of its own rows.
  for (const name of Array.from(root.getKeys())) {
    const rows = openIfTable(() => root.openDB<Buffer, Buffer>(name, raw))?.getRange()
    const strings = rows?.map(
      ({ key, value }) => `${key.toString()} ${key.toString('hex')} ${value.toString()}`,
    )
    tables.set(name, strings ? Array.from(strings) : [`${name} ${root.get(name)?.toString()}`])
  }
  await root.close()
  return tables
}

function openIfTable<T>(openTable: () => T): T | undefined {
  try {
    return openTable()
  } catch (error) {
    if (String(error).includes('MDB_INCOMPATIBLE')) return undefined
    throw error
  }
}

/** Returns the names of the tables that contain any of the IDs, in alphabetical order. */
export function tablesContaining(tables: StoredRows, ids: readonly string[]): string[] {
  // The embedded store keeps session IDs in its keys as bytes, which appear in the rows as hex digits.
  const forms = ids.flatMap((id) => [id, id.replaceAll('-', '')])
  const matches = [...tables].filter(([, rows]) => rows.some((row) => forms.some((id) => row.includes(id))))
  return matches.map(([name]) => name).sort()
}
