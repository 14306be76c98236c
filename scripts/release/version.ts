import { readFileSync } from 'node:fs'
import { join } from 'node:path'

export interface Release {
  readonly root: string
  readonly version: string
  readonly isDryRun: boolean
}

/** The npm packages get their version from the root package.json when they are built. */
const OTHER_MANIFESTS = ['package-lock.json', 'packages/csharp/package.json']
/** Excludes build metadata, because an image's tag cannot contain a plus sign. */
const VERSION = /^\d+\.\d+\.\d+(-[\da-z.]+)?$/

/** Returns the version of all packages, or throws if they differ. */
export function readVersion(root: string): string {
  const read = (path: string): string => JSON.parse(readFileSync(join(root, path), 'utf8')).version

  const version = read('package.json')
  if (!VERSION.test(version)) throw new Error(`${version} is not a version such as 1.2.3 or 1.2.3-rc.1`)

  for (const path of OTHER_MANIFESTS) {
    if (read(path) !== version) throw new Error(`${path} has version ${read(path)}; change it to ${version}`)
  }
  return version
}

export function checkTag({ root, version }: Release, tag: string): void {
  if (tag !== `v${version}`) throw new Error(`the tag is ${tag}, but the packages need the tag v${version}`)
  if (channel(version) !== 'latest') return

  const headings = readFileSync(join(root, 'CHANGELOG.md'), 'utf8').matchAll(
    /^## (\S+) \(\d{4}-\d\d-\d\d\)/gm,
  )
  if (!headings.some(([, released]) => released === version))
    throw new Error(`CHANGELOG.md needs the heading "## ${version} (YYYY-MM-DD)"`)
}

/** The npm tag and the image tag that move to this version. */
export function channel(version: string): 'latest' | 'next' {
  return version.includes('-') ? 'next' : 'latest'
}
