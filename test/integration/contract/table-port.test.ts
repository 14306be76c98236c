import { seededStream } from '#src/base/rng.ts'
import { Coordinator } from '#support/simulation/fleet/database/coordinator.ts'
import { CrashPlan, DatabaseHealth } from '#support/simulation/fleet/database/faults.ts'
import { SimDatabase } from '#support/simulation/fleet/database/sim-database.ts'
import { SimTables } from '#support/simulation/fleet/database/sim-tables.ts'
import { Scheduler } from '#src/lab/simulator/world/scheduler.ts'
import { SimProcess } from '#support/simulation/world/sim-process.ts'
import { Tally } from '#src/lab/simulator/world/trace.ts'
import { tablePortContract } from '#support/contract/table-port-contract.ts'

/** Longer than any fault-free statement, and longer than the replication lag. */
const MAX_CALL_MS = 100

for (const consistency of ['QUORUM', 'LOCAL_QUORUM'] as const)
  tablePortContract(`the simulated tables with ${consistency}`, async () => {
    const scheduler = new Scheduler()
    const coordinator = new Coordinator({
      health: new DatabaseHealth(),
      scheduler,
      simProcess: new SimProcess('server', scheduler),
      dc: 'dc1',
      random: seededStream(1, 'tables'),
      crashes: new CrashPlan(new Tally()),
      injectedFaults: new Tally(),
    })
    const tables = new SimTables(new SimDatabase(), consistency, coordinator)
    const advanceTime = (ms: number) => scheduler.runUntil(scheduler.nowMs + ms)
    return {
      call: async (work) => {
        const working = work(tables)
        await advanceTime(MAX_CALL_MS)
        return working
      },
      advanceTime,
      dispose: async () => {},
    }
  })
