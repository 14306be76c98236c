import { mkdtemp, rm, stat } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from '@jest/globals'
import { silentLogger } from '#src/base/logger-port.ts'
import { DEFAULT_SESSION_SETTINGS } from '#src/backend/sessions/session.ts'
import { openEmbeddedSessionStore } from '#src/backend/storage/embedded/embedded-session-store.ts'
import { systemRuntime } from '#src/platform/system-runtime.ts'
import { DATA_FILE } from '#src/backend/storage/embedded/data-file.ts'
import { noStoreEvents } from '#support/no-events.ts'
import { Server } from '#support/contract/contract-servers.ts'
import { times } from '#support/contract/rules/parallel.ts'

const DAY_MS = 86_400_000
const DAYS = 30
const SESSIONS_PER_DAY = 200

/** Returns the ratio of the file's final size to its size halfway through the run. */
async function measureGrowth(retentionDays: number): Promise<number> {
  const runtime = systemRuntime()
  const dataDir = await mkdtemp(join(tmpdir(), 'gamemesh-retention-'))
  const options = { dataDir, sessionSettings: DEFAULT_SESSION_SETTINGS }
  const server = new Server(
    await openEmbeddedSessionStore(options, runtime, noStoreEvents, silentLogger),
    runtime,
  )
  const sizes: number[] = []
  try {
    for (let day = 1; day <= DAYS; day++) {
      const nowMs = day * DAY_MS
      const play = async () => {
        const ids = { sessionId: runtime.newId(), userId: runtime.newId() }
        await server.start({ ...ids, region: 'eu', nowMs, idFrom: 'here', mayRepeat: false })
        await server.relocate(ids.sessionId, 'us', { nowMs })
        await server.exit(ids.sessionId, nowMs)
      }
      await Promise.all(times(SESSIONS_PER_DAY, play))
      if (retentionDays > 0) await server.deleteEnded(nowMs - retentionDays * DAY_MS)
      sizes.push((await stat(join(dataDir, DATA_FILE))).size)
    }
  } finally {
    await server.store.close()
    await rm(dataDir, { recursive: true })
  }
  return (sizes[DAYS - 1] ?? 0) / (sizes[DAYS / 2 - 1] ?? 0)
}

it('[DEL-6] the embedded store stops growing under steady load only if retention is enabled', async () => {
  const [withRetention, withoutRetention] = await Promise.all([measureGrowth(3), measureGrowth(0)])
  expect(withRetention).toBeLessThan(1.2)
  expect(withoutRetention).toBeGreaterThan(1.5)
})
