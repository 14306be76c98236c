import { randomUUID } from 'node:crypto'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from '@jest/globals'
import { TokenStore } from '#src/backend/auth/token-store.ts'
import { sessionView, relocatedSessionView } from '#src/backend/schemas/session.ts'
import { DEFAULT_SESSION_SETTINGS } from '#src/backend/sessions/session.ts'
import {
  SETTINGS_KEY,
  updateFolderSettings,
  withDataFolder,
} from '#src/backend/storage/embedded/data-folder.ts'
import { openEmbeddedSessionStore } from '#src/backend/storage/embedded/embedded-session-store.ts'
import type { Environment } from '#src/backend/storage/embedded/environment.ts'
import type { OpenedStore } from '#src/backend/storage/opened-store.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { FUTURE, FutureFields } from '#support/future-fields.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { noStoreEvents } from '#support/no-events.ts'

/**
 * A new table must be listed here. If its values have fields, the test must then rewrite one of them.
 * The other tables have values with a fixed layout, the studio's own data, or leases that only their own server writes.
 */
const HAS_FIELDS: Record<keyof Environment['tables'], boolean> = {
  root: true,
  sessions: false,
  users: true,
  regions: true,
  lastSeen: false,
  relocations: true,
  clusterValues: true,
  servers: false,
  players: false,
  protectedMetadata: false,
  playerRemovals: false,
  ranking: false,
  matchRows: true,
  matchExpiry: false,
}
const TABLES = Object.keys(HAS_FIELDS).filter((name) => Object(HAS_FIELDS)[name])
const SECRET = new Uint8Array(32)

interface Table {
  getKeys(): Iterable<unknown>
  get(key: unknown): unknown
  putSync(key: unknown, value: unknown): void
}

// Virtual time stands still, so no deadline passes.
const { runtime } = manualRuntime()
const deadline = runtime.deadline(1_000)
let dataDir: string
let store: OpenedStore

beforeEach(async () => {
  dataDir = await mkdtemp(join(tmpdir(), 'gamemesh-fields-'))
  const options = { dataDir, sessionSettings: DEFAULT_SESSION_SETTINGS }
  store = await openEmbeddedSessionStore(options, runtime, noStoreEvents, silentLogger)
})
afterEach(async () => {
  await store.close()
  await rm(dataDir, { recursive: true })
})

/** Replaces each value in the tables, which `change` receives as a string. Returns the new values by table. */
function changeValues(change: (value: string) => string): Promise<Record<string, string>> {
  return withDataFolder(dataDir, silentLogger, async (environment) => {
    const contents: Record<string, string> = {}
    await environment.transact(() => {
      for (const name of TABLES) {
        const table: Table = Object(environment.tables)[name]
        // The root's other keys are the names of the tables.
        for (const key of name === 'root' ? [SETTINGS_KEY] : [...table.getKeys()]) {
          const value = table.get(key)
          const isBytes = value instanceof Uint8Array
          const isString = isBytes || typeof value === 'string'
          const before = isString ? String(value) : JSON.stringify(value)
          const after = change(before)

          contents[name] = (contents[name] ?? '') + after
          if (after !== before)
            table.putSync(key, isBytes ? Buffer.from(after) : isString ? after : JSON.parse(after))
        }
      }
    })
    return contents
  })
}

async function startSession(userId: string): Promise<string> {
  const sessionId = randomUUID()
  await store.start(
    { sessionId, userId, region: 'eu', nowMs: 1_000, idFrom: 'here', mayRepeat: false },
    deadline,
  )
  return sessionId
}

it('[UPG-8] the embedded store keeps the fields that a newer version adds to every row', async () => {
  const tokens = new TokenStore(
    store.clusterValues,
    async () => ({ current: SECRET, accepted: [SECRET] }),
    runtime,
  )
  const [ann, bob] = [await startSession('ann'), await startSession('bob')]
  await store.relocate(ann, { to: 'us', nowMs: 2_000 }, deadline)
  await store.matches.compareAndSet('matches', 'id', undefined, { version: 1, data: '' }, deadline)
  await tokens.issue({ name: 'arena', role: 'game-server' })

  const fields = new FutureFields()
  // In `matchRows`, only the first line has the store's fields.
  const before = await changeValues((value) => value.replace(/.*/, (line) => fields.addToJson(line)))
  for (const name of TABLES) expect(before[name]).toContain(FUTURE)

  await store.keepAlive(ann, 3_000, deadline)
  const exited = await store.exit(ann, 4_000, deadline)
  await store.relocate(bob, { to: 'us', nowMs: 4_000 }, deadline)
  await store.matches.compareAndSet('matches', 'id', 1, { version: 2, data: '' }, deadline)
  await tokens.issue({ name: 'olga', role: 'operator' })
  await tokens.revoke('olga')
  const { sessions } = await store.listActive({ region: 'us', nowMs: 5_000, limit: 10 }, deadline)
  const relocations = await store.listRelocations(ann, deadline)
  await updateFolderSettings(dataDir, { ttlMs: 60_000 }, silentLogger)

  const after = await changeValues((value) => value)
  // A region lists copies of the rows in `users`.
  expect(sessions).toMatchObject([{ sessionId: bob, [FUTURE]: expect.any(String) }])
  for (const name of TABLES.filter((one) => one !== 'regions'))
    for (const [value] of before[name]?.matchAll(new RegExp(`${FUTURE} \\d+;`, 'g')) ?? [])
      expect(after[name]).toContain(value)

  const views = [...sessions.map(sessionView), exited && relocatedSessionView(exited.session, relocations)]
  expect(views).toMatchObject([{ status: 'active' }, { status: 'exited', relocations: [{ to: 'us' }] }])
  expect(JSON.stringify(views)).not.toContain(FUTURE)
})

it('[UPG-8] a session that has ended with an unknown status counts as ended', async () => {
  const sessionId = await startSession('ann')
  await store.exit(sessionId, 2_000, deadline)
  await changeValues((value) => value.replace('"exited"', '"banned"'))

  expect(await store.exit(sessionId, 3_000, deadline)).toMatchObject({
    outcome: 'repeated',
    session: { status: 'banned', exitedAtMs: 2_000 },
  })
})
