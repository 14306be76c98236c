// Each platform's image is built on a machine of that platform, and pushed under a tag such as `0.1.0-arm64`. A
// manifest list then combines them under the tags that users pull, such as `0.1.0` and `latest`.
import { isPublished, run } from './commands.ts'
import { channel, type Release } from './version.ts'

/** Maps Node's name for each architecture to Docker's. The release workflow has a runner for each one. */
const ARCHITECTURES: Readonly<Record<string, string>> = { x64: 'amd64', arm64: 'arm64' }

/** These packages have native code for each platform, and `--version` does not load it. */
const LOAD_NATIVE_MODULES = "await import('lmdb'); await import('rolldown')"

/** A registry can deny access to a name that has never been pushed. If access is really denied, the push fails. */
const NOT_FOUND = /manifest unknown|name unknown|no such manifest|denied/

/** Builds the image for this machine's platform and pushes it, unless the registry already has it. */
export function releaseImage({ root, version, isDryRun }: Release, repository: string): void {
  const architecture = ARCHITECTURES[process.arch]
  if (!architecture) throw new Error(`there is no image for ${process.arch}`)

  const image = imageName(repository, `${version}-${architecture}`)
  if (!isDryRun && isInRegistry(image)) {
    console.log(`${image} is already published.`)
    return
  }

  run('docker', ['build', '--tag', image, root])
  run('docker', ['run', '--rm', image, '--version'])
  run('docker', ['run', '--rm', '--entrypoint', 'node', image, '--eval', LOAD_NATIVE_MODULES])
  if (!isDryRun) run('docker', ['push', image])
}

/** Combines the platforms' images in the registry, unless it already has this version. A dry run prints the list. */
export function releaseManifest({ version, isDryRun }: Release, repository: string): void {
  const versionTag = imageName(repository, version)
  const channelTag = imageName(repository, channel(version))
  const images = Object.values(ARCHITECTURES).map((architecture) => `${versionTag}-${architecture}`)
  const create = (...flags: string[]) =>
    run('docker', ['buildx', 'imagetools', 'create', ...flags, ...images])

  if (isDryRun) {
    create('--dry-run')
  } else if (isInRegistry(versionTag)) {
    console.log(`${versionTag} is already published.`)
  } else {
    // Push the version tag last, because a rerun skips this step once that tag exists.
    create('--tag', channelTag)
    create('--tag', versionTag)
  }
}

/** Unlike a GitHub repository's name, an image's name must be lowercase. */
function imageName(repository: string, tag: string): string {
  return `${repository.toLowerCase()}:${tag}`
}

function isInRegistry(image: string): boolean {
  return isPublished('docker', ['manifest', 'inspect', image], NOT_FOUND)
}
