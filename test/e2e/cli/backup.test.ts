import { afterEach, beforeEach, describe, expect, it } from '@jest/globals'
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { DATA_FILE } from '../../../src/backend/storage/embedded/data-file.ts'
import { eventually } from '../../support/eventually.ts'
import { type Running, runGamemesh } from '../gamemesh-process.ts'
import { itNeeding } from '../../support/needs.ts'

const OPERATIONS = readFileSync(join(import.meta.dirname, '../../../docs/operations.md'), 'utf8')
/** The restore commands from the documentation, and the command that renews the secret afterward. */
const [, RESTORE = 'false', RENEW] = /^(mv data .*\ncp .*)\n(.*)$/m.exec(OPERATIONS) ?? []

let folder: string
let running: Running[]

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'gamemesh-backup-'))
  running = []
})

afterEach(async () => {
  for (const server of running) server.signal('SIGKILL')
  await Promise.all(running.map(({ finished }) => finished))
  rmSync(folder, { recursive: true })
})

/** Starts a main server on the embedded store in `data`. */
async function serve(environment: Record<string, string> = {}): Promise<{ server: Running; url: string }> {
  const server = runGamemesh(['serve'], {
    folder,
    environment: { STORAGE: 'embedded', HOST: '127.0.0.1', PORT: '0', ...environment },
  })
  running.push(server)
  const port = await eventually('it serves', () => /"port":(\d+)/.exec(server.written().stdout)?.[1])
  return { server, url: `http://127.0.0.1:${port}` }
}

async function start(url: string, userId: string, headers: Record<string, string> = {}): Promise<string> {
  const response = await fetch(`${url}/game/start`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...headers },
    body: JSON.stringify({ user_id: userId }),
  })
  const session = (await response.json()) as { readonly session_id: string }
  return session.session_id
}

async function statusOf(url: string, sessionId: string, headers: Record<string, string>): Promise<number> {
  return (await fetch(`${url}/game/sessions/${sessionId}`, { headers })).status
}

/** Returns the Authorization header of an operator for the store in `data`. */
async function operator(): Promise<Record<string, string>> {
  const { stdout } = await runGamemesh(['token', 'ann'], { folder, environment: { STORAGE: 'embedded' } })
    .finished
  return { authorization: `Bearer ${stdout.trim()}` }
}

const backup = (...args: string[]) => runGamemesh(['backup', ...args], { folder }).finished

describe('gamemesh backup', () => {
  it('[CFG-13] does not create a backup if .env has an invalid line, which could be a mistyped DATA_DIR', async () => {
    await serve()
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
      const before = await serve()
      const kept = await start(before.url, 'user123')
      const revoked = await operator()
      expect(await backup('backups/monday')).toMatchObject({
        status: 0,
        stdout: expect.stringMatching(/^copied \.\/data to backups\/monday: [\d.]+ MB\n$/),
        stderr: '',
      })
      expect(readdirSync(join(folder, 'backups'))).toEqual(['monday'])
      expect(statSync(join(folder, 'backups/monday', DATA_FILE)).mode & 0o777).toBe(0o600)
      const later = await start(before.url, 'user456')
      before.server.signal('SIGTERM')
      await before.server.finished

      execFileSync('sh', ['-ec', RESTORE], { cwd: folder })
      expect(RENEW).toBe('STORAGE=embedded ./bin/gamemesh.js secret --renew')
      const renewed = await runGamemesh(['secret', '--renew'], {
        folder,
        environment: { STORAGE: 'embedded' },
      }).finished
      expect(renewed.status).toBe(0)
      const { url } = await serve({ PLAYER_KEY: 'the secret of the login service 01' })
      expect(await statusOf(url, kept, revoked)).toBe(401)
      const headers = await operator()
      expect([await statusOf(url, kept, headers), await statusOf(url, later, headers)]).toEqual([200, 404])
      expect(await start(url, 'user123', headers)).toBe(kept)
    },
  )

  it('[OPS-4] rejects a folder without a store, and never overwrites a backup', async () => {
    const none = await backup('copy')
    expect([none.status, none.stderr]).toEqual([
      1,
      expect.stringContaining('there is no embedded store in ./data'),
    ])
    const { server } = await serve()
    expect((await backup('copy', '--data-dir', 'data')).status).toBe(0)
    const again = await backup('copy')
    expect([again.status, again.stderr]).toEqual([1, expect.stringContaining('copy already exists')])
    server.signal('SIGTERM')
  })
})
