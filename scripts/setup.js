// Installs the dependencies if package-lock.json has changed, and rebuilds `dist` if a source file has changed. A
// server that runs from `dist` uses 30 MB less memory than a server that strips types at startup. This script must run
// on Node 20, because it is what installs the pinned Node.
import { spawnSync } from 'node:child_process'
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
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
/** Contains the PID of the process that holds the lock. */
const lockOwnerFile = join(lockFolder, 'pid')

const LOCK_POLL_MS = 200
const LOCK_STALE_MS = 10 * 60_000

/** `mkdir` is atomic, so only one of several concurrent setups gets the lock. */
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

/** A lock is stale if it is too old or its owner has exited. */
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

/** Uses a shell, because npm is a batch file on Windows. */
function runNpm(command) {
  const result = spawnSync(`npm ${command} --no-audit --no-fund --loglevel=error`, {
    cwd: root,
    stdio: ['ignore', 'inherit', 'inherit'],
    shell: true,
  })
  if (result.error) throw result.error
  return result.status === 0
}

function installPackages() {
  // `npm ci` deletes node_modules, but Windows cannot delete the pinned Node while it runs this script.
  const isNodeLocked = process.platform === 'win32' && existsSync(pinnedNode)
  const command = isNodeLocked ? 'install --no-save' : 'ci'
  // The build needs these packages even if NODE_ENV=production or npm's `omit` setting excludes them.
  return runNpm(`${command} --include=dev --include=optional`)
}

/** The `node` package downloads its binary in an install script. If npm ignores scripts, this runs only that one. */
function installPinnedNode() {
  if (!existsSync(pinnedNode)) runNpm('rebuild node --ignore-scripts=false')
  return existsSync(pinnedNode)
}

function install() {
  process.stderr.write('gamemesh: installing dependencies (once)\n')
  if (!installPackages() || !installPinnedNode()) {
    process.stderr.write('gamemesh: the installation failed; see above, then run "npm run setup" again\n')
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

/** Strips types without checking them. `npm run typecheck` checks them. */
function build() {
  const startedAt = new Date()
  const compiler = join(root, 'node_modules', 'typescript', 'bin', 'tsc')
  const options = ['-p', 'tsconfig.build.json', '--noCheck', '--declaration', 'false', '--sourceMap', 'false']
  const succeeded = runNode([compiler, ...options]) && runNode([join(root, 'scripts', 'build-web.js')])
  if (!succeeded) {
    process.stderr.write('gamemesh: the build failed; see the errors above\n')
    process.exitCode = 1
    return
  }
  // The stamp gets the build's start time, so that a file edited during the build triggers another build.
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
