import {
  chmodSync,
  closeSync,
  existsSync,
  fsyncSync,
  mkdtempSync,
  openSync,
  renameSync,
  rmSync,
  statSync,
} from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { errorMessage } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger-port.ts'
import { StoreUnavailableError } from '../errors.ts'
import { DATA_FILE, hasStore, readFolderVersion, recordFolderVersion } from './data-file.ts'
import { withDataFolder } from './data-folder.ts'
import { OWNER_ONLY } from './environment.ts'
import { makeFolder } from './make-folder.ts'

/**
 * Copies a data folder to the new folder `target` and returns the size in bytes. Servers can keep writing during the
 * backup. The copy is a consistent snapshot, and includes every write that was acknowledged before the call. `target`
 * appears only when the copy is complete.
 */
export async function backUpDataFolder(dataDir: string, target: string, log: Logger): Promise<number> {
  if (!hasStore(dataDir))
    throw new StoreUnavailableError(
      `there is no embedded store in ${dataDir}; specify the data folder with --data-dir`,
    )
  if (existsSync(target))
    throw new StoreUnavailableError(`${target} already exists; specify a new folder for the backup`)
  return withDataFolder(dataDir, log, async ({ root }) => {
    makeFolder(dirname(resolve(target)))
    // Only the file owner may read the copy, because it contains the cluster secret.
    const tempDir = mkdtempSync(`${resolve(target)}.unfinished-`)
    try {
      const copy = join(tempDir, DATA_FILE)
      await root.backup(copy, true)
      chmodSync(copy, OWNER_ONLY)
      flush(copy)
      const writer = readFolderVersion(dataDir)
      if (writer !== undefined) recordFolderVersion(tempDir, writer)
      renameSync(tempDir, target)
      return statSync(join(target, DATA_FILE)).size
    } catch (error) {
      rmSync(tempDir, { recursive: true, force: true })
      throw new StoreUnavailableError(`cannot copy the data to ${target}: ${errorMessage(error)}`, {
        cause: error,
      })
    }
  })
}

function flush(path: string): void {
  const file = openSync(path, 'r+')
  try {
    fsyncSync(file)
  } finally {
    closeSync(file)
  }
}
