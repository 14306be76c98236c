import { execFile } from 'node:child_process'
import { copyFileSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { isDeepStrictEqual, promisify } from 'node:util'
import type * as Client from '#src/client/index.ts'
import { ROOT } from '#support/project-files.ts'

const LOCKFILE = 'package-lock.json'
const RELEASE_TAG = /^v\d+\.\d+\.\d+$/

export const run = promisify(execFile)

/** One version of Gamemesh. The test uses only its command and its client, because everything else can change. */
export interface Build {
  readonly name: string
  readonly version: string
  readonly command: string
  readonly client: typeof Client
}

/**
 * Returns the tag of the last release before HEAD, or `HEAD` if there is none. A tag on HEAD itself is the release that
 * is being tested. Prereleases do not count, because operators upgrade from the release before them.
 */
export async function lastRelease(cwd: string): Promise<string> {
  const args = ['tag', '--merged', 'HEAD', '--no-contains', 'HEAD', '--sort=-version:refname']
  const { stdout } = await run('git', args, { cwd })
  return stdout.split('\n').find((tag) => RELEASE_TAG.test(tag)) ?? 'HEAD'
}

/** Jest's global setup has already built the working tree. */
export function workingTree(): Promise<Build> {
  return loadBuild('the working tree', ROOT)
}

/** Builds a Git ref in a temporary folder, which `cleanup` removes. */
export async function buildRef(ref: string, cleanup: AsyncDisposableStack): Promise<Build> {
  const folder = mkdtempSync(join(tmpdir(), 'gamemesh-ref-'))
  cleanup.defer(() => rmSync(folder, { recursive: true }))

  await run('git', ['archive', '--output', join(folder, 'source.tar'), ref], { cwd: ROOT })
  await run('tar', ['-xf', 'source.tar'], { cwd: folder })
  if (isDeepStrictEqual(readDependencies(folder), readDependencies(ROOT))) shareDependencies(folder)
  await run('npm', ['run', 'setup'], { cwd: folder })
  return loadBuild(ref, folder)
}

async function loadBuild(name: string, folder: string): Promise<Build> {
  return {
    name,
    version: JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')).version,
    command: join(folder, 'bin/gamemesh.js'),
    client: await import(pathToFileURL(join(folder, 'dist/client/index.js')).href),
  }
}

/** Leaves out the project's own entry, which changes with every release. */
function readDependencies(folder: string): unknown {
  return { ...JSON.parse(readFileSync(join(folder, LOCKFILE), 'utf8')).packages, '': undefined }
}

/**
 * Links each entry instead of the whole folder, so that an installation could never empty the working tree's folder.
 */
function shareDependencies(folder: string): void {
  mkdirSync(join(folder, 'node_modules'))
  for (const entry of readdirSync(join(ROOT, 'node_modules')))
    symlinkSync(join(ROOT, 'node_modules', entry), join(folder, 'node_modules', entry))

  // Setup installs nothing if the lockfile is the one that was installed.
  copyFileSync(join(ROOT, LOCKFILE), join(folder, LOCKFILE))
}
