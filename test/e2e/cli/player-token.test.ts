import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from '@jest/globals'
import { PlayerTokens, sharedSecretKeys } from '../../../src/backend/auth/player-tokens.ts'
import { eventually } from '../../support/eventually.ts'
import { freePorts } from '../../support/ports.ts'
import { JSON_HEADERS, post } from '../../backend/api/fixture.ts'
import { newMain } from '../../backend/composed-main.ts'
import { type Finished, type Running, runGamemesh } from '../gamemesh-process.ts'

const PLAYER_KEY = 'the secret of the login service 01'
const folder = mkdtempSync(join(tmpdir(), 'gamemesh-token-'))

const running: Running[] = []

afterAll(async () => {
  for (const server of running) server.signal('SIGKILL')
  await Promise.all(running.map(({ finished }) => finished))
  rmSync(folder, { recursive: true })
})

function token(args: readonly string[], environment: Record<string, string>): Promise<Finished> {
  return runGamemesh(['token', ...args], { folder, environment }).finished
}

it("[ACC-21] a test token works without a login service, and can start only its own player's sessions", async () => {
  const { stdout, stderr } = await token(['--player', 'alice'], {
    PLAYER_KEY: `${PLAYER_KEY},the secret of the login service 00`,
  })
  expect(stderr).toBe('')
  const { app } = newMain({}, PLAYER_KEY)
  const start = (userId: string) =>
    post(app, '/game/start', { user_id: userId }, { authorization: `Bearer ${stdout.trim()}` })
  expect((await start('alice')).status).toBe(201)
  expect((await start('bob')).status).toBe(403)
})

it('[ACC-3] a test token has the configured issuer', async () => {
  const { stdout } = await token(['--player', 'alice'], {
    PLAYER_KEY,
    PLAYER_ISSUER: 'https://login.example',
  })
  const players = new PlayerTokens(
    sharedSecretKeys([PLAYER_KEY], undefined),
    Date.now,
    'https://login.example',
  )
  expect(players.check(stdout.trim())).toMatchObject({ ok: true, userId: 'alice' })
})

it("[ACC-21] a test token cannot be issued without the login service's secret", async () => {
  const keys = { PLAYER_KEY: 'https://login.example/keys', PLAYER_AUDIENCE: 'game' }
  for (const environment of [{}, keys]) {
    const rejected = await token(['--player', 'alice'], environment)
    expect(rejected).toMatchObject({ status: 2, stdout: '' })
    expect(rejected.stderr).toContain('PLAYER_KEY')
  }
})

it('[ACC-21] a read-only operator can list regions but cannot start sessions', async () => {
  const port = await freePorts(1)
  const environment = { STORAGE: 'embedded', HOST: '127.0.0.1', PORT: String(port), PLAYER_KEY }
  const reader = (await token(['ann', '--read'], environment)).stdout.trim()
  running.push(runGamemesh(['serve'], { folder, environment }))
  const request = (path: string, body?: object) =>
    fetch(`http://127.0.0.1:${port}${path}`, {
      headers: { ...JSON_HEADERS, authorization: `Bearer ${reader}` },
      ...(body && { method: 'POST', body: JSON.stringify(body) }),
    })
  expect((await eventually('main responds', () => request('/api/regions'))).status).toBe(200)
  expect((await request('/game/start', { user_id: 'alice' })).status).toBe(403)
})
