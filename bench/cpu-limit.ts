import { cpuMicros } from './saturation/linux.ts'

/** A container's CPU quota has this period. */
const QUOTA_PERIOD_MS = 100
const QUOTA_CHECK_MS = 5
/** Linux reports CPU time in steps of this size. With less credit, a single step would suspend an idle process. */
const MIN_CREDIT_MS = 10

/** Suspends a process whenever it has used more than its share of a core. Unlike a cgroup, this needs no privileges. */
export function limitCpu(pid: number, share: number): Disposable {
  const read = () => ({ atMs: performance.now(), usedMs: cpuMicros(pid) / 1_000 })
  const maxCreditMs = Math.max(MIN_CREDIT_MS, share * QUOTA_PERIOD_MS)
  let previous = read()
  let creditMs = 0
  let isSuspended = false

  function setSuspended(value: boolean): void {
    if (value !== isSuspended) process.kill(pid, value ? 'SIGSTOP' : 'SIGCONT')
    isSuspended = value
  }

  const timer = setInterval(() => {
    const current = read()
    creditMs += share * (current.atMs - previous.atMs) - (current.usedMs - previous.usedMs)
    creditMs = Math.min(creditMs, maxCreditMs)
    previous = current
    setSuspended(creditMs < 0)
  }, QUOTA_CHECK_MS)

  return {
    [Symbol.dispose]() {
      clearInterval(timer)
      setSuspended(false)
    },
  }
}
