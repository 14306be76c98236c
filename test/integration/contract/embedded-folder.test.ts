import { randomUUID } from 'node:crypto'
import { statSync } from 'node:fs'
import { mkdtemp, readFile, rm, truncate, writeFile } from 'node:fs/promises'
import { devNull, tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals'
import { open } from 'lmdb'
import type { Deadline } from '#src/base/runtime-port.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { systemRuntime } from '#src/platform/system-runtime.ts'
import { SettingsMismatchError } from '#src/backend/sessions/errors.ts'
import { StoreUnavailableError } from '#src/backend/storage/errors.ts'
import { DEFAULT_SESSION_SETTINGS, type SessionSettings } from '#src/backend/sessions/session.ts'
import { backUpDataFolder } from '#src/backend/storage/embedded/backup.ts'
import { DATA_FILE, LOCK_FILE } from '#src/backend/storage/embedded/data-file.ts'
import { updateFolderSettings, withFolderValues } from '#src/backend/storage/embedded/data-folder.ts'
import { openEmbeddedSessionStore } from '#src/backend/storage/embedded/embedded-session-store.ts'
import { toLease } from '#support/failure-detection.ts'
import { snapshotFolder } from '#support/folder-snapshot.ts'
import { noStoreEvents } from '#support/no-events.ts'
import { itNeeding } from '#support/needs.ts'
import type { OpenedStore } from '#src/backend/storage/opened-store.ts'

describe('the embedded store and its data folder', () => {
  const runtime = systemRuntime()
  const deadlines: Deadline[] = []
  const deadline = () => {
    const created = runtime.deadline(20_000)
    deadlines.push(created)
    return created
  }
  let folder = ''

  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), 'gamemesh-folder-'))
  })
  afterEach(async () => {
    for (const created of deadlines.splice(0)) created.dispose()
    await rm(folder, { recursive: true })
  })

  const openStore = (dataDir = folder, sessionSettings = DEFAULT_SESSION_SETTINGS): Promise<OpenedStore> =>
    openEmbeddedSessionStore({ dataDir, sessionSettings }, runtime, noStoreEvents, silentLogger)

  async function rejection(
    opening: Promise<unknown>,
    kind: Function = StoreUnavailableError,
  ): Promise<string> {
    const error: unknown = await opening.then(
      () => undefined,
      (reason: unknown) => reason,
    )
    expect(error).toBeInstanceOf(kind)
    return error instanceof Error ? error.message : ''
  }

  itNeeding('POSIX file modes')('[EMB-63] makes the files readable only by their owner', async () => {
    await (await openStore()).close()
    for (const file of [DATA_FILE, LOCK_FILE]) expect(statSync(join(folder, file)).mode & 0o777).toBe(0o600)
  })

  it('[PLAYER-11] keeps only a hash of an erased player, and deletes the hash after two weeks', async () => {
    const DAY_MS = 86_400_000
    const store = await openStore()
    const write = { score: 1n, metadata: 'keep' } as const
    const readRows = async () => {
      const root = open({ path: join(folder, DATA_FILE), overlappingSync: false, readOnly: true })
      const rows = ['players', 'ranking', 'protected-metadata', 'player-removals'].flatMap((name) =>
        [...root.openDB<Buffer, Buffer>(name, { encoding: 'binary', keyEncoding: 'binary' }).getRange()].map(
          ({ key, value }) => `${name} ${key.toString()} ${value.toString()}`,
        ),
      )
      await root.close()
      return rows
    }
    await store.players.write('ann', write, 0n, deadline())
    await store.players.writeProtectedMetadata('ann', '{"coins":5}', 0n, deadline())
    await store.players.erase('ann', 0n, 0n, deadline())
    await store.close()
    expect(await readRows()).toEqual([expect.stringMatching(/^player-removals [-\da-f :]+$/)])

    for (const [day, markers] of [
      [13, 1],
      [15, 0],
    ] as const) {
      const options = { dataDir: folder, sessionSettings: DEFAULT_SESSION_SETTINGS }
      const onThatDay = { ...runtime, wallNowMs: () => day * DAY_MS }
      const later = await openEmbeddedSessionStore(options, onThatDay, noStoreEvents, silentLogger)
      await later.serverRegistry.renewLease(toLease({ runId: 'main', renewedAt: 0 }), 1_000)
      await later.close()
      expect((await readRows()).filter((row) => row.startsWith('player-removals'))).toHaveLength(markers)
    }
  })

  it('creates a missing folder, and keeps the data when the store is reopened', async () => {
    const dataDir = join(folder, 'deep', 'with.dot')
    const first = await openStore(dataDir)
    const command = { userId: 'u', region: 'eu', nowMs: 1_000, idFrom: 'here', mayRepeat: false } as const
    const ended = { ...command, sessionId: randomUUID() }
    const active = { ...command, sessionId: randomUUID(), nowMs: 2_000 }
    await first.start(ended, deadline())
    await first.exit(ended.sessionId, 1_500, deadline())
    await first.start(active, deadline())
    await first.close()

    const second = await openStore(dataDir)
    const { sessions } = await second.listByUser({ userId: 'u', nowMs: 3_000, limit: 10 }, deadline())
    expect(sessions).toMatchObject([
      { sessionId: active.sessionId, status: 'active' },
      { sessionId: ended.sessionId, status: 'exited', exitedAtMs: 1_500 },
    ])
    expect(await second.countActive('eu', deadline())).toBe(1)
    expect(await second.start(ended, deadline())).toMatchObject({ outcome: 'repeated' })
    await second.close()
  })

  it('[SES-19] rejects score writes after the store is closed', async () => {
    const store = await openStore()
    await store.close()
    const write = store.players.write('u', { score: 1n, metadata: 'keep' }, 1n, deadline())
    expect(await rejection(write)).toBe('the store is closed')
  })

  it('[CAS-4] rejects a server with different session settings, and the error shows both', async () => {
    const first = await openStore()
    const others: SessionSettings[] = [
      { policy: 'reject', ttlMs: 0 },
      { policy: 'resume', ttlMs: 30_000 },
    ]
    const whileOpen = await Promise.all(
      others.map((sessionSettings) => rejection(openStore(folder, sessionSettings), SettingsMismatchError)),
    )
    await first.close()
    const afterwards = await Promise.all(
      others.map((sessionSettings) => rejection(openStore(folder, sessionSettings), SettingsMismatchError)),
    )
    for (const messages of [whileOpen, afterwards]) {
      for (const message of messages) {
        expect(message).toContain(folder)
        expect(message).toContain('ACTIVE_SESSION_POLICY=resume SESSION_TTL_SECONDS=0')
      }
      expect(messages[0]).toContain('ACTIVE_SESSION_POLICY=reject')
      expect(messages[1]).toContain('SESSION_TTL_SECONDS=30')
    }
    await (await openStore()).close()
  })

  it('closes the folder after a command has read the shared values', async () => {
    await (await openStore()).close()
    const read = await withFolderValues(folder, silentLogger, (values) => values.read('secret'))
    expect(read).toBeUndefined()
    await rm(join(folder, DATA_FILE))
    await rm(join(folder, LOCK_FILE))
    await (await openStore(folder, { policy: 'reject', ttlMs: 0 })).close()
  })

  it('[CAS-4] lets a command change the session settings, after which servers with the old settings reject start requests', async () => {
    const old = await openStore()
    const start = { sessionId: randomUUID(), userId: 'u', region: 'eu', nowMs: 1_000 } as const
    const command = { ...start, idFrom: 'here', mayRepeat: false } as const
    await old.start(command, deadline())
    const sessionSettings = { policy: 'replace', ttlMs: 5_000 } as const
    expect(await updateFolderSettings(folder, sessionSettings, silentLogger)).toEqual({
      before: DEFAULT_SESSION_SETTINGS,
      now: sessionSettings,
    })
    const next = { ...command, sessionId: randomUUID() }
    await expect(old.start(next, deadline())).rejects.toThrow(/SESSION_TTL_SECONDS=5.*restart/)
    await expect(old.keepAlive(start.sessionId, 2_000, deadline())).rejects.toThrow(/restart/)
    await expect(old.check(deadline())).rejects.toThrow(/restart/)
    await old.close()
    const changed = await openStore(folder, sessionSettings)
    expect(await changed.start(next, deadline())).toMatchObject({ ended: { sessionId: start.sessionId } })
    await changed.close()
  })

  it.each(['data.mdb', 'data-v2.mdb', 'data-v999.mdb'])(
    '[EMB-4] rejects a folder in another format (%s) without changing a byte',
    async (file) => {
      const other = open({ path: join(folder, file) })
      await other.put('key', 'value')
      await other.close()
      const before = snapshotFolder(folder)

      for (const use of [
        () => openStore(),
        () => updateFolderSettings(folder, { policy: 'replace' }, silentLogger),
        () => withFolderValues(folder, silentLogger, (values) => values.read('secret')),
        () => backUpDataFolder(folder, join(folder, 'backup'), silentLogger),
      ]) {
        const message = await rejection(use())
        expect(message).toContain(
          `${folder} was written by another version of Gamemesh in another format (found ${file}`,
        )
        expect(message).toContain('run "gamemesh export FILE" with the version that wrote the data')
      }
      expect(snapshotFolder(folder)).toEqual(before)
    },
  )

  it('[EMB-4] reports the path of an unusable folder and how to fix the problem', async () => {
    const file = join(folder, 'file')
    await writeFile(file, '')
    for (const dataDir of [file, join(file, 'below'), devNull]) {
      const message = await rejection(openStore(dataDir))
      expect(message).toContain(`cannot write to the data folder ${dataDir}`)
      expect(message).toContain('DATA_DIR')
    }
  })

  it("[EMB-4] rejects a folder that contains another program's file without modifying it", async () => {
    const file = join(folder, DATA_FILE)
    for (const content of [
      Buffer.alloc(65_536, 'not a database'),
      Buffer.alloc(65_536),
      Buffer.alloc(900, 1),
    ]) {
      await writeFile(file, content)
      expect(await rejection(openStore())).toContain(`cannot open the data in ${folder}: ${DATA_FILE}`)
      expect(await readFile(file)).toEqual(content)
    }
  })

  it('[EMB-4] rejects a truncated data file', async () => {
    // Hundreds of pages must go missing, even on Apple silicon, where a page has 16 KiB.
    const large = 'x'.repeat(8_000_000)
    await withFolderValues(folder, silentLogger, (values) => values.replace('large', undefined, large))
    await truncate(join(folder, DATA_FILE), 100_000)
    expect(await rejection(openStore())).toMatch(/pages are missing\)\. Restore the folder from a backup/)
  })
})
