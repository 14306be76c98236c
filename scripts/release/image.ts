import { isPublished, run } from './commands.ts'
import { channel, type Release } from './version.ts'

/** A registry can deny access to a name that has never been pushed. If access is really denied, the push fails. */
const NOT_FOUND = /manifest unknown|name unknown|no such manifest|denied/

/** Builds the image and pushes it, unless the registry already has this version. */
export function releaseImage({ root, version, isDryRun }: Release, repository: string): void {
  // Unlike a GitHub repository's name, an image's name must be lowercase.
  const name = repository.toLowerCase()
  const versionTag = `${name}:${version}`
  const channelTag = `${name}:${channel(version)}`

  if (!isDryRun && isPublished('docker', ['manifest', 'inspect', versionTag], NOT_FOUND)) {
    console.log(`${versionTag} is already published.`)
    return
  }

  run('docker', ['build', '--tag', versionTag, '--tag', channelTag, root])
  run('docker', ['run', '--rm', versionTag, '--version'])
  if (isDryRun) return

  // Push the version tag last, because a rerun skips this step once that tag exists.
  run('docker', ['push', channelTag])
  run('docker', ['push', versionTag])
}
