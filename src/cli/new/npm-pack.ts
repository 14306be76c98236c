import { execSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { shellQuote } from '../terminal.ts'

/** Packs the package in `folder`, and returns the path of its tarball in `destination`. */
export function npmPack(folder: string, destination: string): string {
  // This needs a shell, because npm is a batch file on Windows.
  execSync(`npm pack --pack-destination ${shellQuote(destination)} --loglevel=error`, {
    cwd: folder,
    stdio: 'pipe',
  })

  // The format of npm's output depends on its version, but the name of the tarball does not.
  const { name, version } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))
  return join(destination, tarballName(name, version))
}

/** Returns the name of the file that `npm pack` writes. */
export function tarballName(name: string, version: string): string {
  return `${name.replace('@', '').replace('/', '-')}-${version}.tgz`
}
