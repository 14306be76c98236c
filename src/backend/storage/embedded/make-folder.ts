import { mkdirSync, statSync } from 'node:fs'
import { dirname, resolve } from 'node:path'

/**
 * Creates a folder and its parents. Node's recursive `mkdir` loops forever on file systems such as /proc,
 * where `mkdir` fails with ENOENT even though the parent exists.
 */
export function makeFolder(path: string): void {
  const full = resolve(path)
  if (statSync(full, { throwIfNoEntry: false })?.isDirectory()) return
  if (dirname(full) !== full) makeFolder(dirname(full))
  try {
    mkdirSync(full)
  } catch (error) {
    // Another server on this machine may have just created it.
    if (!statSync(full, { throwIfNoEntry: false })?.isDirectory()) throw error
  }
}
