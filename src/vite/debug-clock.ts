import { devHooks } from '../backend/config/dev-hooks.ts'
import { Deadline, type SetTimer, sleep } from '../base/runtime-port.ts'
import { setTimer as setRealTimer } from '../platform/system-runtime.ts'

const TICK_MS = 50
/** Node does not report pauses, so any time beyond this gap between two ticks counts as paused. */
const MAX_GAP_MS = 2 * TICK_MS

/**
 * Makes monotonic time stand still at a breakpoint, so that no request or task times out. Wall time goes on,
 * so sessions and matches see an outage, which pauses them until the players have had time to reconnect.
 */
export function stopTimersAtBreakpoints(): void {
  let readAtMs = performance.now()
  let elapsedMs = readAtMs

  function monotonicNowMs(): number {
    const realMs = performance.now()
    elapsedMs += Math.min(realMs - readAtMs, MAX_GAP_MS)
    readAtMs = realMs
    return elapsedMs
  }

  const setTimer: SetTimer = (ms, fire) => {
    const dueAtMs = monotonicNowMs() + ms
    let cancel = setRealTimer(ms, function fireIfDue() {
      const remainingMs = dueAtMs - monotonicNowMs()
      if (remainingMs > 0) cancel = setRealTimer(remainingMs, fireIfDue)
      else fire()
    })
    return () => cancel()
  }

  setInterval(monotonicNowMs, TICK_MS).unref()
  devHooks.timers = {
    monotonicNowMs,
    sleep: (ms, signal) => sleep(setTimer, ms, signal),
    deadline: (ms, options) => new Deadline(monotonicNowMs, ms, setTimer, options),
  }
}
