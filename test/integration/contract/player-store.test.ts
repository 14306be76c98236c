import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { silentLogger } from '#src/base/logger-port.ts'
import { systemRuntime } from '#src/platform/system-runtime.ts'
import { DEFAULT_SESSION_SETTINGS } from '#src/backend/sessions/session.ts'
import { openEmbeddedSessionStore } from '#src/backend/storage/embedded/embedded-session-store.ts'
import { memoryPlayers } from '#support/memory-players.ts'
import { noStoreEvents } from '#support/no-events.ts'
import { playerStoreContract } from '#support/contract/player-store-contract.ts'

playerStoreContract('embedded', async () => {
  const dataDir = await mkdtemp(join(tmpdir(), 'gamemesh-players-'))
  const runtime = systemRuntime()
  const open = () =>
    openEmbeddedSessionStore(
      { dataDir, sessionSettings: DEFAULT_SESSION_SETTINGS },
      runtime,
      noStoreEvents,
      silentLogger,
    )
  const opened = [await open(), await open()] as const
  return {
    runtime,
    stores: [opened[0].players, opened[1].players],
    async dispose() {
      for (const store of opened) await store.close()
      await rm(dataDir, { recursive: true })
    },
  }
})

playerStoreContract('simulated', async () => {
  const runtime = systemRuntime()
  const players = memoryPlayers(runtime)
  return { runtime, stores: [players, players], dispose: async () => {} }
})
