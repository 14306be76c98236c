// /proc/<pid>/stat reports CPU time in steps of 10 ms, which is more than a small quota allows in a whole period. The
// scheduler's statistics are exact as of a thread's last switch or tick, but there is one file per thread. Cassandra
// has about 100 threads, so the files stay open.
import { closeSync, existsSync, openSync, readdirSync, readSync } from 'node:fs'
import { cpuMicros } from './saturation/linux.ts'

/** A new thread is charged for its earlier work once it is found. */
const FIND_THREADS_MS = 250
const NANOS_PER_MS = 1e6

export interface CpuClock extends Disposable {
  /** Returns the CPU time of all threads. Only the difference between two readings has a meaning. */
  readMs(): number
}

export function openCpuClock(pid: number): CpuClock {
  // A kernel can be built without the scheduler's statistics.
  if (!existsSync(`/proc/${pid}/schedstat`))
    return { readMs: () => cpuMicros(pid) / 1_000, [Symbol.dispose]() {} }

  const threads = new Map<string, { readonly file: number; usedMs: number }>()
  const buffer = Buffer.alloc(64)
  let foundAtMs = -Infinity
  let totalMs = 0

  function findThreads(): void {
    foundAtMs = performance.now()
    for (const id of readdirSync(`/proc/${pid}/task`)) {
      if (threads.has(id)) continue
      try {
        threads.set(id, { file: openSync(`/proc/${pid}/task/${id}/schedstat`, 'r'), usedMs: 0 })
      } catch (error) {
        if (!hasExited(error)) throw error
      }
    }
  }

  return {
    readMs() {
      if (performance.now() - foundAtMs >= FIND_THREADS_MS) findThreads()
      for (const [id, thread] of threads) {
        try {
          const length = readSync(thread.file, buffer, 0, buffer.length, 0)
          const usedMs = Number.parseInt(buffer.toString('latin1', 0, length), 10) / NANOS_PER_MS
          totalMs += usedMs - thread.usedMs
          thread.usedMs = usedMs
        } catch (error) {
          if (!hasExited(error)) throw error
          closeSync(thread.file)
          threads.delete(id)
        }
      }
      return totalMs
    },

    [Symbol.dispose]() {
      for (const { file } of threads.values()) closeSync(file)
      threads.clear()
    },
  }
}

function hasExited(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException
  return code === 'ESRCH' || code === 'ENOENT'
}
