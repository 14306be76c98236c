import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { it } from '@jest/globals'
import { open as openLmdb } from 'lmdb'
import { DEFAULT_SESSION_SETTINGS } from '#src/backend/sessions/session.ts'
import { openEmbeddedSessionStore } from '#src/backend/storage/embedded/embedded-session-store.ts'
import { listKey } from '#src/backend/storage/embedded/rows.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { systemRuntime } from '#src/platform/system-runtime.ts'
import { DATA_FILE } from '#src/backend/storage/embedded/data-file.ts'
import { noStoreEvents } from '#support/no-events.ts'
import { checkSessionAudit } from '#support/contract/session-audit-contract.ts'

it('[CON-44] the embedded store audit distinguishes lost sessions from those deleted by erasure or retention', async () => {
  const dataDir = await mkdtemp(join(tmpdir(), 'gamemesh-audit-'))
  const open = () =>
    openEmbeddedSessionStore(
      { dataDir, sessionSettings: DEFAULT_SESSION_SETTINGS },
      systemRuntime(),
      noStoreEvents,
      silentLogger,
    )
  const stores = [await open(), await open()] as const
  const root = openLmdb({ path: join(dataDir, DATA_FILE), maxDbs: 32, overlappingSync: false })
  try {
    const users = root.openDB<Buffer, Buffer>('users', { encoding: 'binary', keyEncoding: 'binary' })
    await checkSessionAudit(stores, async (session) => users.removeSync(listKey(session.userId, session)))
  } finally {
    for (const store of [root, ...stores]) await store.close()
    await rm(dataDir, { recursive: true })
  }
})
