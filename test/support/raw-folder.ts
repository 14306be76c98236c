import { join } from 'node:path'
import { type Database, open } from 'lmdb'
import { DATA_FILE } from '#src/backend/storage/embedded/data-file.ts'

type OpenTable = (name: string, keyEncoding?: 'binary') => Database<string>

/**
 * Changes a data folder with plain lmdb-js, as a faulty disk or an earlier build would. The folder must not be in use.
 */
export async function editFolder(folder: string, edit: (table: OpenTable) => void): Promise<void> {
  const root = open({ path: join(folder, DATA_FILE), maxDbs: 64 })
  try {
    edit((name, keyEncoding) =>
      root.openDB(name, { encoding: 'string', ...(keyEncoding && { keyEncoding }) }),
    )
  } finally {
    await root.close()
  }
}
