import { afterEach, beforeEach, describe, expect, it } from '@jest/globals'
import { readdirSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { DATA_FILE } from '#src/backend/storage/embedded/data-file.ts'
import { callApi } from '#support/call-api.ts'
import { callCli } from '#support/cli.ts'
import { InProcessCluster, ProcessCluster } from '#support/cluster.ts'
import { startSession } from '#support/e2e/live-server.ts'
import { documentedCommands, pasteCommands } from '#support/guide-commands.ts'
import { itNeeding } from '#support/needs.ts'
import { rehearseRestore } from '#support/restore-drill.ts'
import { stealCredentials } from '#support/stolen-store.ts'

const RESTORE = documentedCommands('docs/operate/backups.md', 'finish-restore').replace('BACKUP', 'monday')

let cluster: ProcessCluster
let folder: string

beforeEach(() => {
  cluster = new ProcessCluster()
  folder = cluster.folder
})

afterEach(() => cluster.close())

/** Issuing a token creates the store, and costs far less than starting a server. */
const createStore = () => cluster.operatorToken()

async function statusOf(url: string, sessionId: string, headers: Record<string, string>): Promise<number> {
  return (await fetch(`${url}/game/sessions/${sessionId}`, { headers })).status
}

/** Returns the Authorization header of an operator for the store in `data`. */
async function operator(): Promise<Record<string, string>> {
  return { authorization: `Bearer ${await cluster.operatorToken()}` }
}

const backup = (...args: string[]) => callCli(['backup', ...args], { folder })

describe('gamemesh backup', () => {
  it('[CFG-13] does not create a backup if .env has an invalid line, which could be a mistyped DATA_DIR', async () => {
    await createStore()
    writeFileSync(join(folder, '.env'), 'DATA_DIR /srv/data\n')
    expect(await backup('copy')).toMatchObject({
      status: 2,
      stdout: '',
      stderr: 'gamemesh: .env: line 1 is not NAME=value\n',
    })
    expect(readdirSync(folder).toSorted()).toEqual(['.env', 'data'])
  })

  itNeeding('a POSIX shell')(
    '[OPS-4] backs up a running server, and the documented restore keeps sessions but revokes operator tokens',
    async () => {
      const before = await cluster.addServer()
      const kept = await startSession(before.url, 'user123')
      const revoked = await operator()
      expect(await backup('backups/monday')).toMatchObject({
        status: 0,
        stdout: expect.stringMatching(/^copied \.\/data to backups\/monday: [\d.]+ MB\n$/),
        stderr: '',
      })
      expect(readdirSync(join(folder, 'backups'))).toEqual(['monday'])
      expect(statSync(join(folder, 'backups/monday', DATA_FILE)).mode & 0o777).toBe(0o600)
      expect(statSync(join(folder, 'backups/monday')).mode & 0o777).toBe(0o700)
      const later = await startSession(before.url, 'user456')
      await before.stop()

      expect(await pasteCommands(RESTORE, folder)).toMatchObject({ status: 0 })
      const { url } = await cluster.addServer({ PLAYER_KEY: 'the secret of the login service 01' })
      expect(await statusOf(url, kept, revoked)).toBe(401)
      const headers = await operator()
      expect([await statusOf(url, kept, headers), await statusOf(url, later, headers)]).toEqual([200, 404])
      expect(await startSession(url, 'user123', headers)).toBe(kept)
    },
  )

  itNeeding('a POSIX shell')(
    '[OPS-720, OPS-721, OPS-722, OPS-723] the documented restore keeps a server protected, and its matches continue',
    async () => {
      await using servers = new InProcessCluster()
      await rehearseRestore(servers, {
        backUp: () => servers.run(['backup', 'backups/monday']),
        async restore() {
          expect(await pasteCommands(RESTORE, servers.folder)).toMatchObject({ status: 0 })
          return {}
        },
      })
    },
  )

  it("[ACC-2203] a restored server rejects the backup's secret from its first request", async () => {
    await using servers = new InProcessCluster({ PLAYER_KEY: 'the secret of the login service 01' })
    await servers.operatorToken()
    const leaked = await stealCredentials(servers.dataDir)
    expect((await servers.run(['finish-restore'])).status).toBe(0)

    const server = await servers.addServer()
    const region = { region: 'rogue', base_url: 'http://127.0.0.1:1' }
    const response = await callApi(
      server,
      'POST /api/regions/register',
      region,
      leaked.issue('register', 'rogue'),
    )
    expect(response.status).toBe(401)
  })

  it('[OPS-720] does not finish a restore on an empty store, whose servers would be unprotected', async () => {
    expect(await cluster.run(['finish-restore'])).toMatchObject({
      status: 1,
      stderr: expect.stringContaining('this store contains no restored cluster'),
    })
  })

  it('[OPS-4] rejects a folder without a store, and never overwrites a backup', async () => {
    const none = await backup('copy')
    expect([none.status, none.stderr]).toEqual([
      1,
      expect.stringContaining('there is no embedded store in ./data'),
    ])
    await createStore()
    expect((await backup('copy', '--data-dir', 'data')).status).toBe(0)
    const again = await backup('copy')
    expect([again.status, again.stderr]).toEqual([1, expect.stringContaining('copy already exists')])
  })
})
