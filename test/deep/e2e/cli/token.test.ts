import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from '@jest/globals'
import { testRevocation } from './token-revocation.ts'
import { callApi } from '#support/call-api.ts'
import { callCli } from '#support/cli.ts'
import { InProcessCluster } from '#support/cluster.ts'

const DAY_MS = 86_400_000
const folder = mkdtempSync(join(tmpdir(), 'gamemesh-tokens-'))

afterAll(() => rmSync(folder, { recursive: true }))

/** Returns a function that runs `gamemesh token` on its own embedded store. */
function tokenCommand(dataDir: string) {
  const environment = { STORAGE: 'embedded', DATA_DIR: dataDir }
  return (...args: string[]) => callCli(['token', ...args], { folder, environment })
}

describe('on the embedded store', () => {
  testRevocation(() => ({ STORAGE: 'embedded' }))
})

describe('gamemesh token', () => {
  it('[ACC-2120] is named by the 401 of an open cluster, and issues a token that the route accepts', async () => {
    await using cluster = new InProcessCluster({ HOST: '0.0.0.0' })
    const server = await cluster.addServer()
    const { body: session } = await callApi(server, 'POST /game/start', { user_id: 'ann' })
    const relocate = (token?: string) =>
      callApi(server, `POST /game/sessions/${session.session_id}/relocate`, { region: 'main' }, token)

    const { status, body } = await relocate()
    expect([status, body.detail]).toEqual([401, expect.stringContaining('`gamemesh token NAME`')])

    const { stdout } = await cluster.run(['token', 'NAME'])
    expect((await relocate(stdout.trim())).status).toBe(200)
  })

  it('[ACC-30] lists roles and expiration times without revealing usable tokens', async () => {
    const token = tokenCommand('list')
    const issued = await Promise.all([
      token('grafana', '--read'),
      token('arena', '--role', 'game-server', '--expires', '30d'),
    ])
    expect(issued).toMatchObject([{ status: 0 }, { status: 0 }])
    const [table, json] = await Promise.all([token('--list'), token('--list', '--json')])
    expect(table.stdout.split('\n')).toEqual([
      expect.stringMatching(/^NAME +ROLE +STATUS +CREATED +EXPIRES$/),
      expect.stringMatching(/^arena +game-server +active +\S+Z +\S+Z$/),
      expect.stringMatching(/^grafana +operator \(read-only\) +active +\S+Z +never$/),
      '',
    ])
    const [arena, grafana] = JSON.parse(json.stdout).tokens
    expect(Date.parse(arena.expires_at) - Date.parse(arena.created_at)).toBe(30 * DAY_MS)
    expect(grafana).toMatchObject({ name: 'grafana', role: 'operator', read_only: true, expires_at: null })
    for (const { stdout } of issued)
      expect(table.stdout + json.stdout).not.toContain(stdout.trim().slice(-43))
  })

  it('[ACC-30] says when a token already exists, and when a revoked name is not listed', async () => {
    const token = tokenCommand('notices')
    const { stdout } = await token('arena')
    const [repeated, mistyped] = await Promise.all([token('arena'), token('--revoke', 'arnea')])
    expect(repeated).toMatchObject({ stdout, stderr: expect.stringContaining('the existing token') })
    expect(mistyped.stdout).toContain('No token is named "arnea". Did you mean "arena"?')
  })

  it.each([
    ['ann --role admin', 'not one of game-server, operator'],
    ['ann --expires 30', 'such as 12h or 30d'],
    ['ann --role game-server --read', 'cannot be combined'],
    ['--list --expires 30d', 'cannot be combined'],
    ['ann --revoke bob', 'takes no other arguments'],
    ['--revoke ann --revoke bob', 'only once'],
    ['--revoke operator-ann.1.0.secret', 'a token name must have'],
  ])('[ACC-30] rejects "%s"', async (line, message) => {
    const result = await tokenCommand('unused')(...line.split(' '))
    expect(result).toMatchObject({ status: 2, stdout: '', stderr: expect.stringContaining(message) })
    expect(result.stderr).not.toContain('secret')
  })
})
