/**
 * Returns a function that reports how long the process has been working since this call.
 * A frozen or starved process uses no CPU time, so that time does not count.
 * All threads count, because the event loop can wait for the rules' thread.
 */
export function startCpuTimer(): () => number {
  const startMs = performance.now()
  const startUsage = process.cpuUsage()

  return () => {
    const { user, system } = process.cpuUsage(startUsage)
    // Threads that run in parallel can use more CPU time than has elapsed.
    return Math.min((user + system) / 1_000, performance.now() - startMs)
  }
}
