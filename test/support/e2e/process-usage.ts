import { readdirSync, readFileSync } from 'node:fs'
import type { ServerProcess } from '../server-process.ts'

/** Reads a process's peak memory, open files, and CPU time. Linux only. */
export function readUsage(server: ServerProcess) {
  const { pid } = server.child
  const status = readFileSync(`/proc/${pid}/status`, 'utf8')
  const [runningNs = 0] = readFileSync(`/proc/${pid}/schedstat`, 'utf8').split(' ').map(Number)
  return {
    peakMb: Number(/VmHWM:\s+(\d+)/.exec(status)?.[1]) / 1024,
    descriptors: readdirSync(`/proc/${pid}/fd`).length,
    runningNs,
  }
}
