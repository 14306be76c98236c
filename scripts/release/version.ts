import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

export interface Release {
  readonly root: string
  readonly version: string
  readonly isDryRun: boolean
}

/**
 * The files that repeat the version, apart from package-lock.json, which npm updates.
 * The npm packages get their version from the root package.json when they are built.
 */
export const VERSIONED_FILES = [
  'packages/csharp/package.json',
  'packages/csharp/Runtime/GamemeshClient.cs',
  'src/client/version.ts',
  'examples/godot/addons/gamemesh/gamemesh.gd',
]
/** Matches the value of the first field or constant that is named `version`. */
const DECLARED_VERSION = /(?<=\bversion"? ?(?::|:?=) ?['"])[^'"]*/i
/** Excludes build metadata, because an image's tag cannot contain a plus sign. */
const VERSION = /^\d+\.\d+\.\d+(-[\da-z.]+)?$/

/** Returns the version of all packages, or throws if they differ. */
export function readVersion(root: string): string {
  const version = readRootVersion(root)

  for (const path of ['package-lock.json', ...VERSIONED_FILES]) {
    const [found] = DECLARED_VERSION.exec(readFileSync(join(root, path), 'utf8')) ?? []
    if (found !== version) throw new Error(`${path} has version ${found}; change it to ${version}`)
  }
  return version
}

/** Copies the version in package.json to the other packages and to the clients. */
export function syncVersion(root: string): void {
  const version = readRootVersion(root)

  for (const path of VERSIONED_FILES.map((file) => join(root, file)))
    writeFileSync(path, readFileSync(path, 'utf8').replace(DECLARED_VERSION, version))
}

function readRootVersion(root: string): string {
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  if (!VERSION.test(version)) throw new Error(`${version} is not a version such as 1.2.3 or 1.2.3-rc.1`)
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
