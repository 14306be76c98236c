import { Scheduler } from '#src/lab/simulator/world/scheduler.ts'
import { SimClock } from './simulation/world/sim-clock.ts'
import { SimProcess, simRuntime } from './simulation/world/sim-process.ts'
import type { Runtime } from '#src/base/runtime-port.ts'

export interface ManualRuntime {
  readonly runtime: Runtime
  /** Advances time and runs every timer that becomes due. */
  readonly advance: (ms: number) => Promise<void>
  /**
   * Advances time while the process is suspended, which takes no real time. The next `advance` runs the overdue timers.
   */
  readonly freeze: (ms: number) => Promise<void>
  /** Shifts the wall clock without affecting monotonic time. The runtime follows at once, as if the jump had lasted. */
  readonly setClock: (byMs: number) => void
}

/** Virtual time for unit tests. */
export function manualRuntime(seed = 1): ManualRuntime {
  const scheduler = new Scheduler()
  const clock = new SimClock(scheduler)
  const simProcess = new SimProcess('test', scheduler)
  const advance = (ms: number) => scheduler.runUntil(scheduler.nowMs + ms)
  return {
    runtime: simRuntime({ scheduler, seed, simProcess, clock, followsJumps: true }),
    advance,
    async freeze(ms) {
      await advance(0)
      simProcess.pause()
      await advance(ms)
      simProcess.resume()
    },
    setClock: (byMs) => clock.jump(byMs),
  }
}
