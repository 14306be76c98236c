import { openCpuClock } from './cpu-clock.ts'

/** A container's CPU quota has this period. */
const QUOTA_PERIOD_MS = 100
const QUOTA_CHECK_MS = 5

/** Suspends a process whenever it has used more than its share of a core. Unlike a cgroup, this needs no privileges. */
export function limitCpu(pid: number, share: number): Disposable {
  const clock = openCpuClock(pid)
  const maxCreditMs = share * QUOTA_PERIOD_MS
  let previous = { atMs: performance.now(), usedMs: clock.readMs() }
  let creditMs = 0
  let isSuspended = false

  function setSuspended(value: boolean): void {
    if (value !== isSuspended) process.kill(pid, value ? 'SIGSTOP' : 'SIGCONT')
    isSuspended = value
  }

  const timer = setInterval(() => {
    // A suspended process uses no CPU time, so reading all of its threads can wait.
    const current = { atMs: performance.now(), usedMs: isSuspended ? previous.usedMs : clock.readMs() }
    creditMs += share * (current.atMs - previous.atMs) - (current.usedMs - previous.usedMs)
    creditMs = Math.min(creditMs, maxCreditMs)
    previous = current
    setSuspended(creditMs < 0)
  }, QUOTA_CHECK_MS)

  return {
    [Symbol.dispose]() {
      clearInterval(timer)
      clock[Symbol.dispose]()
      setSuspended(false)
    },
  }
}
