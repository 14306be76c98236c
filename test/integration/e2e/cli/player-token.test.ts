import { expect, it } from '@jest/globals'
import { PlayerTokens, sharedSecretKeys } from '#src/backend/auth/player-tokens.ts'
import { JSON_HEADERS, post } from '#support/backend/api-fixture.ts'
import { newMain } from '#support/backend/composed-main.ts'
import { callCli } from '#support/cli.ts'
import { InProcessCluster } from '#support/cluster.ts'

const PLAYER_KEY = 'the secret of the login service 01'

function token(args: readonly string[], environment: Record<string, string>) {
  return callCli(['token', ...args], { environment })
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
  await using cluster = new InProcessCluster({ PLAYER_KEY })
  const reader = (await token(['ann', '--read'], cluster.environment())).stdout.trim()
  const { url } = await cluster.addServer()
  const request = (path: string, body?: object) =>
    fetch(url + path, {
      headers: { ...JSON_HEADERS, authorization: `Bearer ${reader}` },
      ...(body && { method: 'POST', body: JSON.stringify(body) }),
    })
  expect((await request('/api/regions')).status).toBe(200)
  expect((await request('/game/start', { user_id: 'alice' })).status).toBe(403)
})
