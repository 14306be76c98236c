import { execFile } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, it } from '@jest/globals'
import { createDecoder, createSigner } from 'fast-jwt'
import { InProcessCluster } from '#support/cluster.ts'
import { ROOT } from '#support/project-files.ts'
import { compileCSharp } from '#support/conformance/dotnet.ts'

const CARDS_BOT = 'packages/csharp/Samples~/Cards/Program.cs'
const PLAYER_KEY = 'a-secret-of-32-characters-or-more'
const DEAD_URL = 'http://127.0.0.1:1'

const cards = { teams: 2, team_size: 1, rules: join(ROOT, 'examples/cards/rules.js') }
const cluster = new InProcessCluster({ PLAYER_KEY, GUESTS: 'true', MATCH_QUEUES: { cards } })
const wrongKeyCluster = new InProcessCluster({ PLAYER_KEY: `wrong-${PLAYER_KEY}`, GUESTS: 'true' })
let url: string

beforeAll(async () => {
  ;({ url } = await cluster.addServer())
})

afterAll(() => Promise.all([cluster.close(), wrongKeyCluster.close()]))

const annsToken = (key: string) =>
  createSigner({ key, expiresIn: '1d' })({ sub: 'guest-ann', gamemesh_guest: true })

async function run([program = '', ...command]: string[], ...args: string[]): Promise<string> {
  const { stdout } = await promisify(execFile)(program, [...command, ...args], { timeout: 120_000 })
  return stdout.trim()
}

async function logIn(saveData: string, ...urls: string[]) {
  const checks = await compileCSharp('Checks', ['test/deep/conformance/csharp/Checks.cs'])
  return JSON.parse(await run(checks, 'guest', saveData, ...urls))
}

it('[CSHARP-664] keeps a guest through an outage, and renews the token once a server responds', async () => {
  const saved = annsToken(PLAYER_KEY)
  expect(await logIn(saved, DEAD_URL)).toEqual({
    UserId: 'guest-ann',
    Token: saved,
    SaveData: saved,
    IsNew: false,
  })

  const renewed = await logIn(saved, DEAD_URL, url)
  expect(renewed).toMatchObject({ UserId: 'guest-ann', IsNew: false })
  expect(renewed.Token).not.toBe(saved)
})

it.each([
  ['rejected', annsToken('another key')],
  ['damaged', 'a.b.c'],
])('[CSHARP-664] creates a guest if the saved token is %s', async (_state, saved) => {
  expect(await logIn(saved, url)).toMatchObject({
    UserId: expect.stringMatching(/^guest-.{36}$/),
    IsNew: true,
  })
})

it('[CSHARP-664] returns to the original guest after a deployment with the wrong key', async () => {
  const { url: wrongUrl } = await wrongKeyCluster.addServer()
  const full = [PLAYER_KEY, 'second key', 'third key', 'fourth key'].map(annsToken).join(' ')
  const { UserId, SaveData, IsNew } = await logIn(full, wrongUrl)
  expect(IsNew).toBe(true)

  expect(await logIn(SaveData, wrongUrl)).toMatchObject({ UserId })
  expect(await logIn(SaveData, DEAD_URL)).toMatchObject({ UserId })
  expect(await logIn(SaveData, url)).toMatchObject({ UserId: 'guest-ann', IsNew: false })
})

it('[CSHARP-664] two of the sample card bots finish a game, as a new and a returning guest', async () => {
  const bot = await compileCSharp('Cards', [CARDS_BOT], ['-warnaserror'])
  const [ann, bob] = [join(cluster.folder, 'ann.token'), join(cluster.folder, 'bob.token')]
  writeFileSync(ann, `${annsToken(PLAYER_KEY)}\n`)

  const [first, second] = await Promise.all([run(bot, ann, url), run(bot, bob, url)])
  const userIds = [ann, bob].map((file) => createDecoder()(readFileSync(file, 'utf8')).sub)
  expect(userIds).toContain('guest-ann')
  expect(userIds.map((winner) => `Finished: ${JSON.stringify({ winner })}`)).toContain(first)
  expect(second).toBe(first)
})
