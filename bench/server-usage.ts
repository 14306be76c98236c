import { once } from 'node:events'
import type { ServerProcess } from '../test/support/server-process.ts'

/** The Node flags that let the functions below measure a server. */
export const USAGE_FLAGS = ['--import', import.meta.resolve('./usage-probe.ts')]

const TIMEOUT_MS = 60_000

/** The CPU time of all threads since the process started. */
export async function cpuMicros(server: ServerProcess): Promise<number> {
  const { userCPUTime, systemCPUTime } = await readUsage(server)
  return userCPUTime + systemCPUTime
}

export async function peakMemoryMiB(server: ServerProcess): Promise<number> {
  return (await readUsage(server)).maxRSS / 1024
}

async function readUsage({ child }: ServerProcess): Promise<NodeJS.ResourceUsage> {
  const reply = once(child, 'message', { signal: AbortSignal.timeout(TIMEOUT_MS) })
  child.send('usage')
  return (await reply)[0]
}
