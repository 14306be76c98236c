import type { Violation } from '#src/lab/simulator/world/trace.ts'
import type { SimProcess } from '../world/sim-process.ts'
import { AFTERMATH_MS, type Machine } from './fault-log.ts'
import type { FleetWorld } from './fleet-world.ts'
import type { FleetRule } from './rules.ts'

/** A server checks its health once a second. */
const POLL_MS = 500
/** An unhealthy server must pass many checks in a row, and those of the mesh take longest. */
const RECOVERY_MS = 30_000

/** Checks that a server is unhealthy only while an injected fault explains it. */
export class FalseAlarms {
  readonly violations: Violation<FleetRule>[] = []
  /** The regions in which a server has been unhealthy for a good reason. */
  readonly unhealthyRegions = new Set<string>()
  readonly #world: FleetWorld

  constructor(world: FleetWorld) {
    this.#world = world
  }

  /** Watches a process until it dies or raises a false alarm. */
  watch(server: Machine, simProcess: SimProcess, health: { readonly problem: string | undefined }): void {
    const poll = (wasHealthy: boolean) => {
      const { problem } = health
      if (problem) {
        if (!this.#hadFault(server, wasHealthy ? AFTERMATH_MS : RECOVERY_MS))
          return this.#fail(
            `${server.name} ${wasHealthy ? 'reported' : 'still had'} the problem "${problem}"`,
          )

        this.unhealthyRegions.add(server.region)
        this.#world.scheduler.after(POLL_MS, this.#world.faultLog.begin('unreachable', [server]))
      }
      simProcess.arm(POLL_MS, () => poll(!problem))
    }
    poll(true)
  }

  #hadFault(server: Machine, withinMs: number): boolean {
    const { faultLog, trueMs } = this.#world
    const fromMs = trueMs - withinMs
    if (faultLog.affected('impaired', fromMs).includes(server)) return true

    // A server that loses both the store and half of the regions cannot tell that from being cut off.
    const regions = new Set(faultLog.affected('store outage', fromMs).map(({ region }) => region))
    return regions.size > 0 && faultLog.unavailableRegions(fromMs).size >= regions.size / 2
  }

  #fail(what: string): void {
    const { scheduler, trace } = this.#world
    const rule = 'a server was unhealthy without a fault of its own'
    const detail = `at ${Math.round(scheduler.nowMs)} ms, ${what}`
    trace.add('checker', `${rule}: ${detail}`)
    this.violations.push({ rule, detail })
  }
}
