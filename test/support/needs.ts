import { it } from '@jest/globals'
import { execFileSync } from 'node:child_process'
import { canListen } from './ports.ts'

const PROBE_TIMEOUT_MS = 30_000

const isLinux = process.platform === 'linux'
const isPosix = process.platform !== 'win32'
const hasLoopbackRange = await canListen({ host: '127.0.0.2', port: 0 })

/** What some tests need and some machines lack, each with a check of this machine. */
const NEEDS = {
  Linux: () => isLinux,
  'POSIX signals': () => isPosix,
  'POSIX file modes': () => isPosix,
  'a POSIX shell': () => isPosix,
  'loopback addresses besides 127.0.0.1': () => hasLoopbackRange,
  'permission to mount': () => succeeds('unshare', '--mount', 'true'),
  'permission to create a PID namespace': () => succeeds('unshare', '--pid', '--fork', 'true'),
  'a build of Node with Temporal': () => typeof Temporal !== 'undefined',
  Firefox: () => succeeds('firefox', '--version'),
  WebKitGTK: () => succeeds('which', 'WebKitWebDriver', 'xvfb-run'),
  Godot: () => succeeds('godot', '--version'),
  curl: () => succeeds('curl', '--version'),
  faketime: () => succeeds('faketime', '--version'),
  kubectl: () => succeeds('kubectl', 'version', '--client'),
  nginx: () => succeeds('nginx', '-v'),
  openssl: () => succeeds('openssl', 'version'),
  rsync: () => succeeds('rsync', '--version'),
  strace: () => succeeds('strace', '-f', '-o', '/dev/null', 'true'),
}

type DefineTest = (title: string, test: () => void | Promise<void>) => void

/** Returns the needs that this machine lacks. CI on Linux must run every test, so none counts as missing there. */
export function missingNeeds(...needs: (keyof typeof NEEDS)[]): string[] {
  return isLinux && process.env['CI'] ? [] : needs.filter((need) => !NEEDS[need]())
}

/** Returns an `it` that skips its test if this machine lacks a need, and adds the reason to the title. */
export function itNeeding(...needs: (keyof typeof NEEDS)[]): DefineTest {
  const missing = missingNeeds(...needs)
  if (missing.length === 0) return it
  return (title, test) => it.skip(`${title} (skipped: needs ${missing.join(' and ')})`, test)
}

function succeeds(program: string, ...args: string[]): boolean {
  try {
    execFileSync(program, args, { stdio: 'ignore', timeout: PROBE_TIMEOUT_MS })
    return true
  } catch {
    return false
  }
}
