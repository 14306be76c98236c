import { execSync } from 'node:child_process'
import { join } from 'node:path'
import { shellQuote } from '../terminal.ts'

/** Packs the package in `folder`, and returns the path of its tarball in `destination`. */
export function npmPack(folder: string, destination: string): string {
  // This needs a shell, because npm is a batch file on Windows.
  const quoted = process.platform === 'win32' ? `"${destination}"` : shellQuote(destination)
  const output = execSync(`npm pack --json --pack-destination ${quoted}`, {
    cwd: folder,
    encoding: 'utf8',
    stdio: 'pipe',
  })

  const [{ filename }] = JSON.parse(output)
  return join(destination, filename)
}

/** Returns the name of the file that `npm pack` writes. */
export function tarballName(name: string, version: string): string {
  return `${name.replace('@', '').replace('/', '-')}-${version}.tgz`
}
