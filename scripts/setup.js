// One set-up step for every command: installs what package-lock.json names, once, and builds `dist` when a source is newer:
// a server that runs from `dist` takes 30 MB less than one that strips types as it starts. Runs on any Node >= 20, because
// a fresh machine may have nothing newer until this script has installed the pinned runtime.
import { spawnSync } from 'node:child_process'
import { copyFileSync, mkdirSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import {
  buildStamp,
  installedLockfile,
  isBuilt,
  isInstalled,
  isSetUp,
  lockfile,
  pinnedNode,
  root,
} from './setup-state.js'

const lockFolder = join(root, '.setup-running')
/** The id of the process that has it. */
const lockOwnerFile = join(lockFolder, 'pid')

const LOCK_POLL_MS = 200
const LOCK_STALE_MS = 10 * 60_000

/** `mkdir` is atomic: of two set-ups at once one installs and the other waits for it. */
function tryLock() {
  try {
    mkdirSync(lockFolder)
    writeFileSync(lockOwnerFile, String(process.pid))
    return true
  } catch (error) {
    if (error.code !== 'EEXIST') throw error
    return false
  }
}

/** Also when its process was killed. */
function isLockStale() {
  try {
    if (Date.now() - statSync(lockFolder).mtimeMs > LOCK_STALE_MS) return true
    process.kill(Number(readFileSync(lockOwnerFile, 'utf8')), 0)
    return false
  } catch (error) {
    return error.code === 'ESRCH'
  }
}

function sleep(ms) {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)
}

function npmCommand() {
  const script = process.env.npm_execpath
  if (script?.endsWith('.js')) return { file: process.execPath, leadingArgs: [script] }
  return { file: process.platform === 'win32' ? 'npm.cmd' : 'npm', leadingArgs: [] }
}

function install() {
  process.stderr.write('gamemesh: installing dependencies (once)\n')
  const { file, leadingArgs } = npmCommand()
  const flags = ['ci', '--no-audit', '--no-fund', '--loglevel=error']
  const result = spawnSync(file, [...leadingArgs, ...flags], {
    cwd: root,
    stdio: ['ignore', 'inherit', 'inherit'],
    shell: file.endsWith('.cmd'),
  })
  if (result.error) throw result.error
  if (result.status !== 0) {
    process.stderr.write('gamemesh: "npm ci" failed; see its message above, then run "npm run setup" again\n')
    process.exitCode = 1
    return false
  }
  copyFileSync(lockfile, installedLockfile)
  return true
}

function runNode(args) {
  const result = spawnSync(pinnedNode, args, { cwd: root, stdio: ['ignore', 'inherit', 'inherit'] })
  if (result.error) throw result.error
  return result.status === 0
}

/** Types are checked elsewhere (`npm run typecheck`): here they are only taken out. */
function build() {
  const startedAt = new Date()
  const compiler = join(root, 'node_modules', 'typescript', 'bin', 'tsc')
  const options = ['-p', 'tsconfig.build.json', '--noCheck', '--declaration', 'false', '--sourceMap', 'false']
  const succeeded = runNode([compiler, ...options]) && runNode([join(root, 'scripts', 'build-web.js')])
  if (!succeeded) {
    process.stderr.write('gamemesh: the sources could not be built; see the message above\n')
    process.exitCode = 1
    return
  }
  // A source that was changed meanwhile is newer than the mark.
  writeFileSync(buildStamp, '')
  utimesSync(buildStamp, startedAt, startedAt)
}

function main() {
  if (isSetUp()) return
  while (!tryLock()) {
    if (isLockStale()) rmSync(lockFolder, { recursive: true, force: true })
    else sleep(LOCK_POLL_MS)
  }
  const release = () => rmSync(lockFolder, { recursive: true, force: true })
  process.once('SIGINT', () => {
    release()
    process.exit(130)
  })
  try {
    if ((isInstalled() || install()) && !isBuilt()) build()
  } finally {
    release()
  }
}

main()
