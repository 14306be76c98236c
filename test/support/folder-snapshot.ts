import { readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'

/** Captures a folder and its files, so that a test can show that nothing was written there, even temporarily. */
export function snapshotFolder(folder: string) {
  return ['.', ...readdirSync(folder).sort()].map((name) => {
    const path = join(folder, name)
    const stats = statSync(path)
    return { name, changedAtMs: stats.ctimeMs, bytes: stats.isFile() ? readFileSync(path, 'base64') : '' }
  })
}
