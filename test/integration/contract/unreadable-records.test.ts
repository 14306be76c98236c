import { cpSync } from 'node:fs'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, jest } from '@jest/globals'
import { formatMatchRow } from '#src/backend/storage/embedded/match-rows.ts'
import { hashId } from '#src/backend/players/player-row.ts'
import { withDataFolder } from '#src/backend/storage/embedded/data-folder.ts'
import { openEmbeddedSessionStore } from '#src/backend/storage/embedded/embedded-session-store.ts'
import { Environment } from '#src/backend/storage/embedded/environment.ts'
import { SessionTables } from '#src/backend/storage/embedded/session-tables.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { callApi } from '#support/call-api.ts'
import { InProcessCluster, type InProcessServer } from '#support/cluster.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { noStoreEvents } from '#support/no-events.ts'
import { SECRET_RULES } from '#support/queues.ts'
import { editFolder } from '#support/raw-folder.ts'
import { readEmbeddedRows, tablesContaining } from '#support/stored-rows.ts'

const MATCH_QUEUES = { solo: { teams: 1, team_size: 1, rules: SECRET_RULES, async: true } }
const DAMAGED = '{"damag'

/** Has the damaged store, of which each test gets a copy. */
const original = new InProcessCluster({ MATCH_QUEUES })
let cluster: InProcessCluster
let token: string
/** Ann's records are damaged, and bob's are not. */
let ids: Record<'annSession' | 'bobSession' | 'annMatch' | 'annOtherMatch', string>
let names: string[]

const call = (server: InProcessServer, line: string, json?: object) => callApi(server, line, json, token)

async function play(server: InProcessServer, userId: string): Promise<string> {
  const { body } = await call(server, `PUT /game/players/${userId}/ticket`, { queue: 'solo', lobby: 'new' })
  return body.match.match_id
}

async function startSession(server: InProcessServer, userId: string): Promise<string> {
  return (await call(server, 'POST /game/start', { user_id: userId })).body.session_id
}

beforeAll(async () => {
  const server = await original.addServer()
  token = await original.operatorToken()
  ids = {
    annSession: await startSession(server, 'ann'),
    bobSession: await startSession(server, 'bob'),
    annMatch: await play(server, 'ann'),
    annOtherMatch: await play(server, 'ann'),
  }
  await call(server, 'PUT /game/players/ann', { score: 2 })
  await call(server, 'PUT /game/players/bob', { score: 1 })
  await server.close()

  await editFolder(original.dataDir, (table) => {
    const sessionId = Buffer.from(ids.annSession.replaceAll('-', ''), 'hex')
    for (const list of [table('users', 'binary'), table('regions', 'binary')])
      for (const key of Array.from(list.getKeys()))
        if (key instanceof Uint8Array && Buffer.from(key).includes(sessionId)) list.putSync(key, DAMAGED)

    table('match-rows').putSync(['matches', ids.annMatch], DAMAGED)
    table('players').putSync('ann', DAMAGED)
    table('player-removals').putSync(hashId('cat'), DAMAGED)
    table('servers').putSync('drained eu', DAMAGED)
  })
  names = [
    `erasures/${hashId('cat')}`,
    `matches/${ids.annMatch}`,
    'region_states/drained%20eu',
    'scores/ann',
    `sessions/${ids.annSession}`,
  ]
})
afterAll(() => original.close())

beforeEach(() => {
  cluster = new InProcessCluster({ MATCH_QUEUES })
  cpSync(original.dataDir, cluster.dataDir, { recursive: true })
})
afterEach(() => cluster.close())

function countActive(): Promise<number> {
  return withDataFolder(cluster.dataDir, silentLogger, (environment) => {
    environment.refresh()
    return new SessionTables(environment).countActive('main')
  })
}

async function listNames(): Promise<string[]> {
  const { stdout } = await cluster.run(['records', 'list'])
  return stdout.split('\n').filter(Boolean).sort()
}

describe("a damaged row that is derived from bob's session", () => {
  const ownerKey = (owner: string) => Buffer.from(`\0${String.fromCharCode(owner.length)}${owner}`)

  it('[BAD-1] hides neither the session nor its region, and never gets the session removed', async () => {
    await editFolder(cluster.dataDir, (table) => {
      // The rows of a region are its count and the copies of its sessions.
      const regions = table('regions', 'binary')
      for (const key of Array.from(regions.getKeys())) regions.putSync(key, DAMAGED)
      table('users', 'binary').putSync(ownerKey('bob'), DAMAGED)
      table('last-seen').putSync(ids.bobSession, DAMAGED)
    })
    expect(await listNames()).toEqual(names)
    expect((await cluster.run(['export', 'file'])).stdout).toContain('  sessions: 1\n')

    const server = await cluster.addServer()
    const { body } = await call(server, 'GET /game/sessions?region=main&status=active')
    expect(body).toMatchObject({ sessions: [{ session_id: ids.bobSession }] })
    expect(await call(server, 'POST /game/exit', { session_id: ids.bobSession })).toMatchObject({
      status: 200,
    })
    expect(await call(server, 'POST /game/start', { user_id: 'bob' })).toMatchObject({ status: 201 })

    await cluster.run(['records', 'remove', 'sessions'])
    expect(await countActive()).toBe(1)
  })
})

describe('damaged content', () => {
  it('[BAD-1] [BAD-2] is skipped by the leaderboard and the list of matches, and is listed', async () => {
    await editFolder(cluster.dataDir, (table) => {
      table('players').putSync('ann', `2 1 1 ${DAMAGED}`)
      const data = JSON.stringify({ status: 'lobby', members: [null] })
      table('match-rows').putSync(
        ['matches', ids.annMatch],
        formatMatchRow({ version: 1, data, expiresAtMs: 8e12 }),
      )
    })

    const server = await cluster.addServer()
    expect((await call(server, 'GET /game/players')).body).toMatchObject({ players: [{ id: 'bob' }] })
    expect((await call(server, 'GET /game/players/ann/matches')).body.matches).toHaveLength(1)
    expect(await listNames()).toEqual(names)
  })
})

describe('a damaged record in the embedded store', () => {
  it('[BAD-1] is skipped and counted by every list, and stops no write', async () => {
    const server = await cluster.addServer()
    const get = async (path: string) => (await call(server, `GET ${path}`)).body

    expect(await get('/game/sessions?region=main&status=active')).toMatchObject({
      sessions: [{ user_id: 'bob' }],
    })
    expect(await get('/game/sessions?user_id=ann')).toMatchObject({ sessions: [] })
    expect(await get('/game/players/ann/matches')).toMatchObject({
      matches: [{ match_id: ids.annOtherMatch }],
    })
    expect(await get('/game/players?limit=1')).toMatchObject({ players: [{ id: 'bob' }] })

    expect(await startSession(server, 'ann')).not.toBe(ids.annSession)
    expect(await call(server, 'PUT /game/players/ann', { score: 0 })).toMatchObject({ status: 200 })
    expect(await get('/game/players?limit=1')).toMatchObject({ players: [{ id: 'bob' }] })
    await play(server, 'ann')

    const { text } = await call(server, 'GET /metrics')
    expect(text).toMatch(/^gamemesh_discarded_total\{kind="record"/m)
    expect(text).toMatch(/^gamemesh_discarded_total\{kind="match"/m)
    expect(text).toMatch(/^gamemesh_can_renew_lease\{.*\} 1$/m)
  })

  it('[BAD-1] stops neither the expiry of sessions nor their deletion', async () => {
    await cluster.run(['settings', '--apply'], { SESSION_TTL_SECONDS: '60' })
    const skipped: string[] = []
    const events = { ...noStoreEvents, recordSkipped: (name: string) => void skipped.push(name) }
    const options = {
      dataDir: cluster.dataDir,
      sessionSettings: { policy: 'resume', ttlMs: 60_000 },
    } as const
    // Virtual time stands still, so no deadline passes.
    const { runtime } = manualRuntime()
    const store = await openEmbeddedSessionStore(options, runtime, events, silentLogger)

    const nowMs = Date.now() + 3_600_000
    const expiry = await store.expireDue(
      { region: 'main', nowMs, graceMs: 0, limit: 10 },
      runtime.deadline(1),
    )
    const retention = await store.deleteEnded({ endedBeforeMs: nowMs, limit: 10 }, runtime.deadline(1))
    await store.close()

    expect([expiry, retention]).toEqual([{ expired: 1 }, { deleted: 1 }])
    expect(skipped).toEqual([`sessions/${ids.annSession}`, `sessions/${ids.annSession}`])
  })

  it('[BAD-1] is named by the export, which keeps everything else', async () => {
    const { status, stdout } = await cluster.run(['export', 'file'])
    expect(status).toBe(0)
    expect(stdout).toContain('the file omits 5 unreadable records')
    for (const name of names) expect(stdout).toContain(`  ${name}\n`)

    const imported = await cluster.run(['import', 'file'], { DATA_DIR: 'copy' })
    for (const kind of ['sessions', 'scores', 'matches']) expect(imported.stdout).toContain(`  ${kind}: 1\n`)
  })

  it.each(['matches', 'sessions'])(
    '[BAD-2] in %s is reported as skipped if it changes just before its removal',
    async (table) => {
      const transact = Reflect.get(Environment.prototype, 'transact')
      // Each transaction runs twice, as if another operator had removed the record first.
      const spy = jest.spyOn(Environment.prototype, 'transact').mockImplementation(async function (
        this: Environment,
        work,
      ) {
        await transact.call(this, work)
        return transact.call(this, work)
      })

      const { stdout, stderr } = await cluster
        .run(['records', 'remove', table])
        .finally(() => spy.mockRestore())
      expect(stdout).toBe('')
      expect(stderr).toContain(`skipped ${table}/`)
    },
  )

  it('[BAD-2] is reported by doctor, and can be removed while a server runs', async () => {
    const server = await cluster.addServer()
    const report = await cluster.run(['doctor'])
    expect(report).toMatchObject({
      status: 1,
      stdout: expect.stringMatching(/^error +found 5 unreadable records/m),
    })
    expect(await listNames()).toEqual(names)

    const readable = await cluster.run(['records', 'remove', `matches/${ids.annOtherMatch}`])
    expect(readable).toMatchObject({
      status: 1,
      stderr: expect.stringContaining('no unreadable record is named'),
    })

    expect(await cluster.run(['records', 'remove', 'matches'])).toMatchObject({
      stdout: `removed matches/${ids.annMatch}\n`,
    })
    expect(await cluster.run(['records', 'remove', ...(await listNames())])).toMatchObject({ status: 0 })
    expect((await cluster.run(['doctor'])).stdout).toMatch(/^ok +every stored record is readable/m)
    expect((await call(server, `GET /game/matches/${ids.annOtherMatch}`)).status).toBe(200)

    await server.close()
    const rows = await readEmbeddedRows(cluster.dataDir)
    expect(tablesContaining(rows, [ids.annSession])).toEqual([])
    expect(rows.get('ranking')).toHaveLength(1)
    expect(await countActive()).toBe(1)
  })
})
