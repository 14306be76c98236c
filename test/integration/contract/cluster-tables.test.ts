import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { silentLogger } from '#src/base/logger-port.ts'
import type { ServerRegistry } from '#src/backend/regions/discovery/server-registry.ts'
import { systemRuntime } from '#src/platform/system-runtime.ts'
import { DEFAULT_SESSION_SETTINGS } from '#src/backend/sessions/session.ts'
import { DatabaseHealth } from '#support/simulation/fleet/database/faults.ts'
import { type RegistryTable, SimServerRegistry } from '#support/simulation/fleet/database/sim-registry.ts'
import { Scheduler } from '#src/lab/simulator/world/scheduler.ts'
import { SimProcess } from '#support/simulation/world/sim-process.ts'
import { openEmbeddedSessionStore } from '#src/backend/storage/embedded/embedded-session-store.ts'
import { MemoryValues } from '#support/memory-values.ts'
import { noStoreEvents } from '#support/no-events.ts'
import { clusterTablesContract } from '#support/contract/cluster-tables-contract.ts'

clusterTablesContract('embedded', async () => {
  const dataDir = await mkdtemp(join(tmpdir(), 'gamemesh-tables-'))
  const runtime = systemRuntime()
  const open = () =>
    openEmbeddedSessionStore(
      { dataDir, sessionSettings: DEFAULT_SESSION_SETTINGS },
      runtime,
      noStoreEvents,
      silentLogger,
    )
  const stores = [await open(), await open()] as const
  return {
    servers: stores,
    pause: () => runtime.sleep(50),
    async dispose() {
      for (const store of stores) await store.close()
      await rm(dataDir, { recursive: true })
    },
  }
})

clusterTablesContract('simulated', async () => {
  const scheduler = new Scheduler()
  const pause = () => scheduler.runUntil(scheduler.nowMs + 50)
  const table: RegistryTable = new Map()
  const clusterValues = new MemoryValues()
  const open = (name: string) => {
    const simProcess = new SimProcess(name, scheduler)
    const registry = new SimServerRegistry({
      table,
      scheduler,
      health: new DatabaseHealth(),
      dc: 'dc1',
      simProcess,
    })
    const settled = async <T>(response: Promise<T>) => {
      await pause()
      return response
    }
    const serverRegistry: ServerRegistry = {
      renewLease: (server, ttlMs) => settled(registry.renewLease(server, ttlMs)),
      read: () => settled(registry.read()),
      put: (row) => settled(registry.put(row)),
    }
    return { clusterValues, serverRegistry }
  }
  return { servers: [open('a'), open('b')], pause, dispose: async () => {} }
})
