import { Scheduler } from '../../src/lab/simulator/world/scheduler.ts'
import { SimClock } from '../simulation/world/sim-clock.ts'
import { SimProcess, simRuntime } from '../simulation/world/sim-process.ts'
import type { Runtime } from '../../src/base/runtime-port.ts'

export interface ManualRuntime {
  readonly runtime: Runtime
  /** Advances time and runs every timer that becomes due. */
  readonly advance: (ms: number) => Promise<void>
  /** Shifts the wall clock without affecting monotonic time. */
  readonly setClock: (byMs: number) => void
}

/** Virtual time for unit tests. */
export function manualRuntime(seed = 1): ManualRuntime {
  const scheduler = new Scheduler()
  const clock = new SimClock(scheduler)
  return {
    runtime: simRuntime({ scheduler, seed, simProcess: new SimProcess('test', scheduler), clock }),
    advance: (ms) => scheduler.runUntil(scheduler.nowMs + ms),
    setClock: (byMs) => clock.jump(byMs),
  }
}
