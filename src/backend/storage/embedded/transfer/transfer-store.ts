import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { silentLogger } from '../../../../base/logger-port.ts'
import { StoreUnavailableError } from '../../errors.ts'
import type { Direction, TransferStore } from '../../transfer.ts'
import { EmbeddedClusterValues } from '../cluster-values.ts'
import { hasStore, IMPORT_MARK_FILE, readFolderVersion, recordFolderVersion } from '../data-file.ts'
import { SETTINGS_KEY, withDataFolder } from '../data-folder.ts'
import type { Environment } from '../environment.ts'
import { EmbeddedServerRegistry } from '../server-registry.ts'
import { inspectRecords, readRecords } from './read-records.ts'
import { writeRecords } from './write-records.ts'

/** Only an import creates the folder. */
export async function withEmbeddedTransfer<T>(
  dataDir: string,
  direction: Direction,
  use: (store: TransferStore) => Promise<T>,
): Promise<T> {
  if (direction !== 'import' && !hasStore(dataDir))
    throw new StoreUnavailableError(`there is no embedded store in ${dataDir}; check DATA_DIR`)

  const useStore = (environment: Environment) =>
    use({
      clusterValues: new EmbeddedClusterValues(environment),
      serverRegistry: new EmbeddedServerRegistry(environment),
      read: () => readRecords(environment),
      inspect: () => inspectRecords(environment),
      write: (batches) => writeRecords(environment, batches),
      finishCreation: () => rm(join(dataDir, IMPORT_MARK_FILE), { force: true }),
      recordVersion: async () => recordFolderVersion(environment.path),
      async findAdditions() {
        const tables = environment.listOtherRootKeys().filter((key) => key !== SETTINGS_KEY)
        const schemaChanges = tables.map((name) => `table ${name}`)
        return { writer: readFolderVersion(environment.path), schemaChanges }
      },
    })
  return withDataFolder(dataDir, silentLogger, useStore, { isImport: direction === 'import' })
}
