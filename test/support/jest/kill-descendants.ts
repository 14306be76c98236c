import childProcess from 'node:child_process'

// Keeps the real function, which `forbid-processes.ts` replaces.
const { spawnSync } = childProcess

/**
 * Kills every process that this one started, directly or indirectly.
 * Synchronous, so that it works in an `exit` listener.
 */
export function killDescendants(): void {
  const ps = spawnSync('ps', ['-A', '-o', 'pid=', '-o', 'ppid='], { encoding: 'utf8' })
  // Windows has no such `ps`, but there Node kills its children when it exits, and detached servers stop
  // with their parent.
  if (process.platform === 'win32' || ps.error) return
  const children = Map.groupBy(ps.stdout.matchAll(/(\d+) +(\d+)/g), ([, , parent]) => Number(parent))
  const killChildren = (parent: number) => {
    for (const [, pid] of children.get(parent) ?? []) {
      try {
        process.kill(Number(pid), 'SIGKILL')
      } catch {
        // The process has already exited.
      }
      killChildren(Number(pid))
    }
  }
  killChildren(process.pid)
}
