import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals'
import { silentLogger } from '#src/base/logger-port.ts'
import { DATA_FILE } from '#src/backend/storage/embedded/data-file.ts'
import { withDataFolder } from '#src/backend/storage/embedded/data-folder.ts'
import { SessionTables } from '#src/backend/storage/embedded/session-tables.ts'
import { withEmbeddedTransfer } from '#src/backend/storage/embedded/transfer/transfer-store.ts'
import { CommandError } from '#src/cli/terminal.ts'
import { verifyExportFile, writeExportFile } from '#src/cli/transfer/export-file.ts'
import { runGamemesh } from '#support/e2e/gamemesh-process.ts'
import { InProcessCluster } from '#support/cluster.ts'
import { samplePlayers } from '#support/sample-players.ts'
import { readEmbeddedRows } from '#support/stored-rows.ts'

const PLAYER_KEY = 'the secret of the login service 01'
/** Enough for more than one batch. */
const MANY_PLAYERS = 10_000

let cluster: InProcessCluster
const inFolder = (name: string) => join(cluster.folder, name)
const failure = (message: string) => ({ status: 1, stdout: '', stderr: expect.stringContaining(message) })

beforeEach(async () => {
  cluster = new InProcessCluster()
  await writeExportFile(inFolder('small'), samplePlayers(3))
})
afterEach(() => cluster.close())

/** An import reads its file first to verify it, and then to write it. An export reads its file before it renames it. */
async function killInStream(args: string[], stream: number): Promise<void> {
  const command = runGamemesh(args, {
    folder: cluster.folder,
    environment: cluster.environment({ KILL_IN_STREAM: String(stream) }),
    nodeFlags: ['--import', new URL('kill-while-reading.ts', import.meta.url).href],
  })
  expect(await command.finished).toMatchObject({ signal: 'SIGKILL' })
}

describe('export and import', () => {
  it('[OPS-700] [OPS-701] require a stopped server, and keep its protection, tokens and settings', async () => {
    const settings = { PLAYER_KEY, SESSION_TTL_SECONDS: '90' }
    const server = await cluster.addServer(settings)
    const token = await cluster.operatorToken()
    expect(await cluster.run(['export', 'file'])).toEqual(failure('stop all servers'))
    expect(await cluster.run(['import', 'small'])).toEqual(failure('stop all servers'))

    await server.close()
    expect(await cluster.run(['export', 'file'])).toMatchObject({ status: 0 })
    expect(statSync(inFolder('file')).mode & 0o777).toBe(0o600)

    const moved = { ...settings, DATA_DIR: inFolder('moved') }
    const { stdout } = await cluster.run(['import', 'file'], { DATA_DIR: moved.DATA_DIR })
    expect(stdout).toContain('start the servers with ACTIVE_SESSION_POLICY=resume SESSION_TTL_SECONDS=90')
    await expect(cluster.addServer({ ...moved, PLAYER_KEY: '' })).rejects.toThrow('requires authentication')

    const { url } = await cluster.addServer(moved)
    const response = await fetch(`${url}/api/regions`, { headers: { authorization: `Bearer ${token}` } })
    expect(response.status).toBe(200)
  })

  it('[OPS-701] [OPS-703] leave nothing usable when they are killed, and can be repeated', async () => {
    await writeExportFile(inFolder('large'), samplePlayers(MANY_PLAYERS))
    await killInStream(['import', 'large'], 2)
    const imported = await withDataFolder(cluster.dataDir, silentLogger, ({ tables }) =>
      tables.players.getCount(),
    )
    expect(imported).toBeGreaterThan(0)
    expect(imported).toBeLessThan(MANY_PLAYERS)

    await expect(cluster.addServer()).rejects.toThrow('run "gamemesh import" again')
    for (const args of [['export', 'file'], ['token', 'ann'], ['doctor']])
      expect(JSON.stringify(await cluster.run(args))).toContain('an import into this store is not complete')
    expect(await cluster.run(['import', 'small'])).toEqual(failure('unfinished import of another file'))
    expect((await cluster.run(['import', 'large'])).stdout).toContain('sessions: 10,000\n  scores: 10,000')

    await killInStream(['export', 'file'], 1)
    expect(readdirSync(cluster.folder).filter((name) => name.startsWith('file'))).toEqual(['file.unfinished'])
    expect(await cluster.run(['export', 'file'])).toMatchObject({ status: 0 })
    expect(readdirSync(cluster.folder).filter((name) => name.startsWith('file'))).toEqual(['file'])

    await cluster.addServer()
    await withDataFolder(cluster.dataDir, silentLogger, (environment) =>
      expect(new SessionTables(environment).countActive('main')).toBe(MANY_PLAYERS / 10),
    )
  })

  it('[UPG-66] keep servers out from the first file that an import creates, whenever it is killed', async () => {
    const nodeFlags = ['--import', new URL('../../../support/kill-on-folder-change.ts', import.meta.url).href]
    let hasKilledAfterCreation = false

    for (let change = 1; ; change++) {
      const store = { DATA_DIR: inFolder(`killed-${change}`) }
      const environment = cluster.environment({ ...store, KILL_AT_CHANGE: String(change) })
      const killed = runGamemesh(['import', 'small'], { folder: cluster.folder, environment, nodeFlags })
      if ((await killed.finished).status === 0) break

      const files = readdirSync(store.DATA_DIR)
      hasKilledAfterCreation ||= files.includes(DATA_FILE)
      if (files.length > 0) await expect(cluster.addServer(store)).rejects.toThrow('is not complete')

      expect((await cluster.run(['import', 'small'], store)).stdout).toContain('sessions: 3\n')
      expect(await cluster.run(['token', 'ann'], store)).toMatchObject({ status: 0 })
    }
    expect(hasKilledAfterCreation).toBe(true)
  })
})

describe('an export', () => {
  it('[OPS-701] neither overwrites a file nor creates a store', async () => {
    expect(await cluster.run(['export', 'small'])).toEqual(failure('already exists'))
    expect(await cluster.run(['export', 'missing/file'])).toEqual(failure('cannot create missing/file'))
    expect(await cluster.run(['export', 'file'])).toEqual(failure('there is no embedded store'))
    expect(readdirSync(cluster.folder)).toEqual(['small'])
  })
})

describe('an import', () => {
  const ticket = {
    kind: 'tickets',
    key: 'alice',
    version: 1,
    data: '{}',
    expiresAtMs: Date.now() + 3_600_000,
  }

  it.each<[string, (text: string) => string, string]>([
    ['a changed score', (text) => text.replace('"score":"1"', '"score":"9"'), 'damaged'],
    ['a missing line', (text) => text.replace(/.*"sessions".*\n/, ''), 'damaged'],
    ['no last line', (text) => text.replace(/.*\n$/, ''), 'damaged'],
    ['no content', () => '', 'damaged'],
    ['a second export appended', (text) => text + text, 'damaged'],
    ['a string as its format', () => '{"gamemesh_export":"1.13.12"}\n', 'predates Gamemesh 0.1.0'],
    ['other content', () => 'hello', 'not a Gamemesh export'],
  ])('[OPS-702] rejects a file with %s before it creates the store', async (_, damage, message) => {
    writeFileSync(inFolder('damaged'), damage(readFileSync(inFolder('small'), 'utf8')))

    expect(await cluster.run(['import', 'damaged'])).toEqual(failure(message))
    expect(existsSync(cluster.dataDir)).toBe(false)
  })

  it('[OPS-702] detects a changed byte or a truncation at any position', async () => {
    const path = inFolder('ticket')
    await writeExportFile(path, Readable.from([ticket]))
    const bytes = readFileSync(path)

    for (const [at, byte] of bytes.entries()) {
      for (const damaged of [bytes.with(at, byte ^ (1 << (at % 8))), bytes.subarray(0, at)]) {
        writeFileSync(path, damaged)
        await expect(verifyExportFile(path, () => {})).rejects.toThrow(CommandError)
      }
    }
  })

  it('[OPS-702] leaves a store with other data unchanged', async () => {
    await cluster.operatorToken()
    const before = await readEmbeddedRows(cluster.dataDir)

    expect(await cluster.run(['import', 'small'])).toEqual(failure('already has data'))
    expect(await readEmbeddedRows(cluster.dataDir)).toEqual(before)
  })

  it('[OPS-702] replaces the settings of an otherwise empty store', async () => {
    await cluster.run(['settings', '--apply'], { SESSION_TTL_SECONDS: '90' })

    expect((await cluster.run(['import', 'small'])).stdout).toContain('SESSION_TTL_SECONDS=0')
  })

  it('[OPS-700] skips the rows that have expired since the export', async () => {
    await writeExportFile(inFolder('old'), Readable.from([ticket, { ...ticket, key: 'bob', expiresAtMs: 1 }]))

    expect((await cluster.run(['import', 'old'])).stdout).toContain('tickets: 1\n')
  })

  it('[OPS-703] writes nothing once another process has completed it', async () => {
    await cluster.run(['import', 'small'])
    const before = await readEmbeddedRows(cluster.dataDir)

    await expect(
      withEmbeddedTransfer(cluster.dataDir, 'import', (store) => store.write(Readable.from([[ticket]]))),
    ).rejects.toThrow('another process has completed this import')
    expect(await readEmbeddedRows(cluster.dataDir)).toEqual(before)
  })

  it('[OPS-703] stays incomplete if the store ends up with fewer records than the file', async () => {
    await writeExportFile(inFolder('duplicate'), Readable.from([ticket, ticket]))

    expect(await cluster.run(['import', 'duplicate'])).toEqual(failure('has 2 tickets, but the store has 1'))
    await expect(cluster.addServer()).rejects.toThrow('not complete')
  })
})
