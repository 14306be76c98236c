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
import { StoreUnavailableError } from '../../sessions/errors.ts'
import { DATA_FILE, withDataFolder } from './data-folder.ts'
import { OWNER_ONLY } from './environment.ts'
import { makeFolder } from './make-folder.ts'

/**
 * Copies a data folder to the new folder `target` while servers write to it, and returns the size in bytes. The copy is the
 * state of one moment, with everything that was answered before the call. It appears under its name when it is complete.
 */
export async function backUpDataFolder(dataDir: string, target: string, log: Logger): Promise<number> {
  if (!existsSync(join(dataDir, DATA_FILE)))
    throw new StoreUnavailableError(
      `there is no embedded store in ${dataDir}: name its folder with --data-dir`,
    )
  if (existsSync(target))
    throw new StoreUnavailableError(`${target} exists already: name a new folder for the copy`)
  return withDataFolder(dataDir, log, async ({ root }) => {
    makeFolder(dirname(resolve(target)))
    // Only its owner may read the copy, because it contains the cluster's secret.
    const unfinished = mkdtempSync(`${resolve(target)}.unfinished-`)
    try {
      await root.backup(unfinished, true)
      const copy = join(unfinished, DATA_FILE)
      chmodSync(copy, OWNER_ONLY)
      flush(copy)
      renameSync(unfinished, target)
      return statSync(join(target, DATA_FILE)).size
    } catch (error) {
      rmSync(unfinished, { recursive: true, force: true })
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
