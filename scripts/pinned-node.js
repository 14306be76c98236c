// Provides a newer Node to a machine whose own is too old. Plain JavaScript, because it runs on Node 20.
import { execSync, spawn, spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs'
import { delimiter, dirname, join } from 'node:path'

/** Before you change it, check with `npm view` that `nodePackage` exists for Linux, Windows and Apple silicon. */
export const PINNED_VERSION = '26.15.0'
/**
 * The same range as `engines` in package.json. In earlier versions, the hooks of `gamemesh/register` break CommonJS.
 */
export const SUPPORTED_VERSIONS = '^22.23 || ^24.14 || >=26'

const BINARY = process.platform === 'win32' ? 'node.exe' : 'node'

/** Any supported version is enough to run Gamemesh. The tests and benchmarks need the pinned major version. */
export function isNodeTooOld({ toRun }) {
  const [major, minor] = process.versions.node.split('.').map(Number)
  if (!toRun) return major < Number.parseInt(PINNED_VERSION)
  if (major === 22) return minor < 23
  return major === 24 ? minor < 14 : major < 26
}

/** npm puts this folder first on the PATH of a project's scripts, and `npm install` leaves the file alone. */
export function pinnedNode(project) {
  return join(project, 'node_modules', '.bin', BINARY)
}

/**
 * Runs on the project's pinned Node if it has one, because npm skips native packages that do not support its own Node.
 */
export function runNpm(args, options) {
  const PATH = dirname(pinnedNode(options.cwd)) + delimiter + process.env.PATH
  // A nested npm rejects an inherited `allow-scripts` setting.
  const env = { ...process.env, PATH, npm_config_allow_scripts: undefined }
  execSync(`npm ${args} --no-audit --no-fund --loglevel=error`, { env, ...options })
}

/** Names the package with this platform's Node. The `node` package needs an install script, which npm 12 blocks. */
export function nodePackage(version) {
  const target = `${process.platform.replace('win32', 'win')}-${process.arch}`
  const name = target === 'darwin-arm64' ? `node-bin-${target}` : `node-${target}`
  return { name, spec: `${name}@${version}` }
}

export function downloadPinnedNode(project) {
  const { stdout } = spawnSync(pinnedNode(project), ['--version'], { encoding: 'utf8' })
  if (stdout?.trim() === `v${PINNED_VERSION}`) return
  process.stderr.write(`gamemesh: downloading Node ${PINNED_VERSION} into node_modules (once)\n`)
  const { name, spec } = nodePackage(PINNED_VERSION)
  mkdirSync(dirname(pinnedNode(project)), { recursive: true })
  const cwd = mkdtempSync(join(project, 'node_modules', '.node-'))
  try {
    runNpm(`install ${spec} --prefix . --ignore-scripts`, {
      cwd,
      stdio: ['ignore', 'ignore', 'inherit'],
    })
    renameSync(join(cwd, 'node_modules', name, 'bin', BINARY), pinnedNode(project))
  } catch (error) {
    const remedy = `install Node ${Number.parseInt(PINNED_VERSION)} from https://nodejs.org`
    throw new Error(`cannot download Node ${PINNED_VERSION}; ${remedy}, and try again`, { cause: error })
  } finally {
    rmSync(cwd, { recursive: true })
  }
}

/**
 * Replaces this process with another Node. Where `execve` is unavailable, it runs a child process instead, forwards
 * signals to it, and exits the same way the child does. Never resolves.
 */
export function execNode(node, args) {
  if (process.execve && process.platform !== 'win32') process.execve(node, [node, ...args], process.env)
  // The IPC channel carries no messages.
  // It closes when this process dies, even from SIGKILL, which lets the child stop too.
  const child = spawn(node, args, { stdio: ['inherit', 'inherit', 'inherit', 'ipc'] })
  const forward = (signal) => {
    // On Windows, the console sends Ctrl-C to the child too, and `kill` would interrupt its graceful shutdown.
    if (process.platform !== 'win32') child.kill(signal)
  }
  process.on('SIGINT', forward).on('SIGTERM', forward)
  child.once('error', (error) => {
    process.stderr.write(`gamemesh: cannot run ${node}: ${error.message}\n`)
    process.exit(1)
  })
  child.once('exit', (code, signal) => {
    if (signal === null) process.exit(code)
    process.removeAllListeners(signal)
    process.kill(process.pid, signal)
  })
  return new Promise(() => {})
}
