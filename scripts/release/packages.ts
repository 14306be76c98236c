import { resolve } from 'node:path'
import { tarballName } from '../../src/cli/new/npm-pack.ts'
import { isPublished, run } from './commands.ts'
import { channel, type Release } from './version.ts'

/** `gamemesh` is last, because the projects that it creates need the client of the same version. */
const PACKAGES = ['@gamemesh/client', '@gamemesh/mesh', 'gamemesh']

/** Publishes the tarballs in `folder` that npm does not have yet. */
export function releasePackages({ version, isDryRun }: Release, folder: string): void {
  const flags = ['--access=public', `--tag=${channel(version)}`, isDryRun ? '--dry-run' : '--provenance']

  for (const name of PACKAGES) {
    // `npm run -s` would otherwise hide the error code.
    const lookup = ['view', `${name}@${version}`, 'version', '--loglevel=error']

    if (isPublished('npm', lookup, /\bE404\b/)) console.log(`${name}@${version} is already published.`)
    else run('npm', ['publish', resolve(folder, tarballName(name, version)), ...flags])
  }
}
