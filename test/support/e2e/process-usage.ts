import { readdirSync, readFileSync } from 'node:fs'
import type { ServerProcess } from '../server-process.ts'

/** Reads a process's peak memory, open files, and time on and waiting for a CPU. Linux only. */
export function readUsage(server: ServerProcess) {
  const { pid } = server.child
  const status = readFileSync(`/proc/${pid}/status`, 'utf8')
  const [runningNs = 0, waitingNs = 0] = readFileSync(`/proc/${pid}/schedstat`, 'utf8').split(' ').map(Number)
  return {
    peakMb: Number(/VmHWM:\s+(\d+)/.exec(status)?.[1]) / 1024,
    descriptors: readdirSync(`/proc/${pid}/fd`).length,
    runningNs,
    waitingNs,
  }
}

/** How much longer the server's work took because it had to wait for a CPU. It is 1 on an idle machine. */
export function slowdown(
  usage: ReturnType<typeof readUsage>,
  since = { runningNs: 0, waitingNs: 0 },
): number {
  return 1 + (usage.waitingNs - since.waitingNs) / (usage.runningNs - since.runningNs)
}
