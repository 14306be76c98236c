import { systemRuntime } from '#src/platform/system-runtime.ts'
import { memorySessionStore, MemoryTables } from '#support/memory-session-store.ts'
import { sessionStoreContract } from '#support/contract/session-store-contract.ts'

sessionStoreContract('in-memory tables', async (sessionSettings) => {
  const tables = new MemoryTables()
  const runtime = systemRuntime()
  return {
    runtime,
    openStore: async () => memorySessionStore(runtime, { tables, sessionSettings }),
    dispose: async () => {},
  }
})
