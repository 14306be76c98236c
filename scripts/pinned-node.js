// Plain JavaScript, because it runs on whichever Node the machine has (20 or later).
import { spawn } from 'node:child_process'
import { pinnedNode } from './setup-state.js'

export const MIN_NODE_VERSION = [22, 21]

export function isNodeTooOld() {
  const [major = 0, minor = 0] = process.versions.node.split('.').map(Number)
  const [minMajor, minMinor] = MIN_NODE_VERSION
  return major < minMajor || (major === minMajor && minor < minMinor)
}

/**
 * Replaces this process with the pinned Node. Where `execve` is unavailable, it runs a child process instead, forwards signals
 * to it, and exits the same way the child does. Never resolves.
 */
export function execPinnedNode(args) {
  if (process.execve && process.platform !== 'win32')
    process.execve(pinnedNode, [pinnedNode, ...args], process.env)
  // The IPC channel carries no messages. It closes when this process dies, even from SIGKILL, which lets the child stop too.
  const child = spawn(pinnedNode, args, { stdio: ['inherit', 'inherit', 'inherit', 'ipc'] })
  const forward = (signal) => {
    // On Windows, the console sends Ctrl-C to the child too, and `kill` would interrupt its graceful shutdown.
    if (process.platform !== 'win32') child.kill(signal)
  }
  process.on('SIGINT', forward).on('SIGTERM', forward)
  child.once('error', (error) => {
    process.stderr.write(`gamemesh: cannot run ${pinnedNode}: ${error.message}\n`)
    process.exit(1)
  })
  child.once('exit', (code, signal) => {
    if (signal === null) process.exit(code)
    process.removeAllListeners(signal)
    process.kill(process.pid, signal)
  })
  return new Promise(() => {})
}
