import { copyFileSync, mkdirSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'

/** Puts the running Node into a fake `node` package. Windows gets a copy, because a symlink needs a privilege there. */
export function placeNode(packageFolder: string): void {
  const bin = join(packageFolder, 'bin')
  mkdirSync(bin, { recursive: true })
  if (process.platform === 'win32') copyFileSync(process.execPath, join(bin, 'node.exe'))
  else symlinkSync(process.execPath, join(bin, 'node'))
}
