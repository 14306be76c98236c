import { once } from 'node:events'
import type { ServerProcess } from '../server-process.ts'

/** The Node flags that let the functions below measure a server. */
export const USAGE_FLAGS = ['--expose-gc', '--import', import.meta.resolve('./usage-probe.ts')]

const TIMEOUT_MS = 60_000

type Usage = NodeJS.ResourceUsage & { readonly heapBytes: number; readonly tlsBytes: number }

/** The CPU time of all threads since the process started. */
export async function cpuMicros(server: ServerProcess): Promise<number> {
  const { userCPUTime, systemCPUTime } = await readUsage(server)
  return userCPUTime + systemCPUTime
}

export async function peakMemoryMiB(server: ServerProcess): Promise<number> {
  return (await readUsage(server)).maxRSS / 1024
}

/** Collects garbage, and returns the size of the remaining objects and buffers. */
export async function liveHeapBytes(server: ServerProcess): Promise<number> {
  // V8 frees buffers in the background, and finishes before the next collection.
  await readUsage(server, 'collect')
  return (await readUsage(server, 'collect')).heapBytes
}

/** Counts decrypted bytes since the process started. In the benchmarks, only the mesh uses TLS. */
export async function meshBytesReceived(server: ServerProcess): Promise<number> {
  return (await readUsage(server)).tlsBytes
}

async function readUsage({ child }: ServerProcess, request: 'usage' | 'collect' = 'usage'): Promise<Usage> {
  const reply = once(child, 'message', { signal: AbortSignal.timeout(TIMEOUT_MS) })
  child.send(request)
  return (await reply)[0]
}
