// Whether there is anything for the set-up to do. Every command asks; so this starts no process, and reads no file's content
// but the lockfile's.
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'

export const root = dirname(dirname(fileURLToPath(import.meta.url)))
export const lockfile = join(root, 'package-lock.json')
export const installedLockfile = join(root, 'node_modules', '.gamemesh-lock.json')
export const buildStamp = join(root, 'dist', '.built')

/** Comes with the dependencies. */
export const pinnedNode = join(
  root,
  'node_modules',
  'node',
  'bin',
  process.platform === 'win32' ? 'node.exe' : 'node',
)

const sources = [join(root, 'src'), join(root, 'web'), join(root, 'examples', 'tic-tac-toe')]

/** A packed and installed copy has no lockfile: its dependencies were installed with it. */
export function isSetUp() {
  return !existsSync(lockfile) || (isInstalled() && isBuilt())
}

export function isInstalled() {
  return existsSync(installedLockfile) && readFileSync(installedLockfile).equals(readFileSync(lockfile))
}

/** A removed source changes the time of its folder. Editors keep links to nothing beside the files that they change. */
export function isBuilt() {
  if (!existsSync(buildStamp)) return false
  const builtAtMs = statSync(buildStamp).mtimeMs
  const inputs = sources.flatMap((folder) => readdirSync(folder, { recursive: true, withFileTypes: true }))
  const paths = inputs.map((entry) => join(entry.parentPath, entry.name))
  const configurations = ['tsconfig.json', 'tsconfig.build.json'].map((name) => join(root, name))
  const modifiedAtMs = (path) => statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0
  return [...sources, ...paths, ...configurations].every((path) => modifiedAtMs(path) < builtAtMs)
}
