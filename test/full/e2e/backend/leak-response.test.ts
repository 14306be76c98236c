// Each test plays an attacker, follows one row of "Respond to a leak" in SECURITY.md, and then attacks again.
import { execFile } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { describe, expect, it } from '@jest/globals'
import { Webhook } from 'standardwebhooks'
import { signPlayerToken } from '#src/backend/auth/player-tokens.ts'
import { serverToken } from '#src/backend/matches/hosting/tokens.ts'
import type { AllocationRequest } from '#src/backend/matches/ports.ts'
import { callApi } from '#support/call-api.ts'
import { type Address, ProcessCluster, type Settings } from '#support/cluster.ts'
import { FeedClient } from '#support/e2e/live-server.ts'
import { eventually } from '#support/eventually.ts'
import { itNeeding } from '#support/needs.ts'
import { readProjectFile } from '#support/project-files.ts'
import { ENTRY } from '#support/server-process.ts'
import { stealCredentials } from '#support/stolen-store.ts'
import { startStudioServer, WEBHOOK_ENV } from '#support/studio-server.ts'

const PLAYER_KEY = 'the secret of the login service 01'
const REVOCATION_MS = 15_000
const BETWEEN_RENEWALS_MS = 120_000
const [, END_MATCHES = 'false'] =
  /```sh\n([^`]*gamemesh matches end[^`]*)```/.exec(readProjectFile('SECURITY.md')) ?? []

const player = (userId: string) => signPlayerToken(PLAYER_KEY, userId)
const status = async (...request: Parameters<typeof callApi>) => (await callApi(...request)).status

/** Starts a protected cluster with a main server and `eu`, the studio's allocator, and an attacker's server. */
async function startStudio() {
  await using cleanup = new AsyncDisposableStack()
  const allocations: (AllocationRequest & { readonly headers: object })[] = []
  const allocator = await startStudioServer((request: AllocationRequest, response) => {
    allocations.push({ ...request, headers: response.req.headers })
    response.end('{"server":{}}')
  })
  cleanup.use(allocator)

  // The attacker claims to be full. The main server then tries a real server, so no player notices.
  const stolenCredentials: string[] = []
  const attacker = await startStudioServer((_request, response) => {
    stolenCredentials.push(response.req.headers.authorization?.replace('Bearer ', '') ?? '')
    response.writeHead(429).end('{}')
  })
  cleanup.use(attacker)

  const MATCH_QUEUES = { arena: { teams: 2, team_size: 1, allocator: allocator.url } }
  const cluster = cleanup.use(
    new ProcessCluster({ ...WEBHOOK_ENV, PLAYER_KEY, GUESTS: 'true', MATCH_QUEUES }),
  )
  const main = await cluster.addServer()
  const eu = await cluster.addRegion(main, 'eu', { PLAYER_URL: 'https://eu.example' })

  async function gamemesh(...args: string[]): Promise<string> {
    const options = { cwd: cluster.folder, env: cluster.environment() }
    return (await promisify(execFile)(process.execPath, [ENTRY, ...args], options)).stdout.trim()
  }

  /** Waits until the allocator has received the epoch and the match runs in it. */
  async function waitForEpoch(matchId: string, epoch: number) {
    const allocation = await eventually('the allocator is called', () =>
      allocations.find((one) => one.match_id === matchId && one.epoch === epoch),
    )
    await eventually('the match runs', async () => {
      const { body } = await callApi(main, `GET /game/matches/${matchId}`, undefined, allocation.server_token)
      return body.status === 'running'
    })
    return allocation
  }

  async function startMatch(first: string, second: string) {
    const request = { queue: 'arena', lobby: 'new' }
    const { match } = (await callApi(main, `PUT /game/players/${first}/ticket`, request, player(first))).body
    await callApi(main, `PUT /game/players/${second}/ticket`, { lobby: match.code }, player(second))
    await callApi(main, `POST /game/matches/${match.match_id}/start`, {}, player(first))
    return waitForEpoch(match.match_id, 1)
  }

  /** Starts sessions through the main server until it has sent the attacker another credential. */
  async function forwardToAttacker(): Promise<string> {
    const count = stolenCredentials.length
    return eventually('main forwards a start to the attacker', async () => {
      await startSession(main)
      return stolenCredentials[count]
    })
  }

  async function expectOnlyRealRegions(): Promise<void> {
    for (const server of [main, eu]) {
      const { body } = await callApi(server, 'GET /game/regions')
      expect(body.regions).toEqual([{ region: 'eu', url: 'https://eu.example' }])
    }
    const count = stolenCredentials.length
    for (let index = 0; index < 10; index++)
      expect(await startSession(main)).toMatchObject({ status: 201, body: { region: 'eu' } })
    expect(stolenCredentials).toHaveLength(count)
  }

  async function restart(settings: Settings = {}): Promise<void> {
    for (const server of [main, eu]) {
      await server.stop()
      await cluster.addServer({ ...server.env, ...settings })
    }
  }

  return Object.assign(cleanup.move(), {
    cluster,
    main,
    eu,
    attackerUrl: attacker.url,
    stolenCredentials,
    gamemesh,
    waitForEpoch,
    startMatch,
    forwardToAttacker,
    expectOnlyRealRegions,
    restart,
  })
}

type Studio = Awaited<ReturnType<typeof startStudio>>

function startSession(server: Address, token?: string) {
  const userId = crypto.randomUUID()
  return callApi(server, 'POST /game/start', { user_id: userId, region: 'eu' }, token ?? player(userId))
}

async function revoke({ gamemesh }: Studio, name: string): Promise<void> {
  await gamemesh('token', '--revoke', name)
  await sleep(REVOCATION_MS)
}

/** Fails the match over, and returns the join tokens that its new game server accepts. */
async function failOver({ gamemesh, waitForEpoch }: Studio, matchId: string): Promise<string[]> {
  await gamemesh('matches', 'failover', matchId)
  const { teams } = await waitForEpoch(matchId, 2)
  return teams.flat().map(({ join_token: joinToken }) => joinToken)
}

async function readJoinToken(server: Address, token: string, userId = 'ann'): Promise<string | undefined> {
  return (await callApi(server, `GET /game/players/${userId}/ticket`, undefined, token)).body.match
    ?.join_token
}

it('[ACC-2204] a leaked read-only token reads nothing after its revocation', async () => {
  await using studio = await startStudio()
  const { main, eu, gamemesh } = studio
  const leaked = await gamemesh('token', 'grafana', '--read')
  const { session_id: sessionId } = (await startSession(main)).body
  const feed = new FeedClient(eu.url, sessionId, { headers: { authorization: `Bearer ${leaked}` } })
  await feed.next('session')

  await revoke(studio, 'grafana')

  expect(await feed.ended).toMatch(/^4401/)
  for (const server of [main, eu])
    expect(await status(server, `GET /game/sessions/${sessionId}`, undefined, leaked)).toBe(401)
})

it('[ACC-2204] a leaked game server token, and the join tokens that it has read, stop working', async () => {
  await using studio = await startStudio()
  const { main, eu, gamemesh } = studio
  const { match_id: matchId } = await studio.startMatch('ann', 'bob')
  const leaked = await gamemesh('token', 'fleet', '--role', 'game-server')
  const stolen = await readJoinToken(main, leaked)
  expect(stolen).toBeDefined()

  await revoke(studio, 'fleet')
  const accepted = await failOver(studio, matchId)

  expect(accepted).toContain(await readJoinToken(main, player('ann')))
  expect(accepted).not.toContain(stolen)
  for (const server of [main, eu]) {
    expect(await readJoinToken(server, leaked)).toBeUndefined()
    expect(await status(server, `POST /game/matches/${matchId}/leave`, { user_id: 'bob' }, leaked)).toBe(401)
  }
})

it('[ACC-2202, ACC-2204] a leaked operator token loses its regions, and the credential that they received', async () => {
  await using studio = await startStudio()
  const { main, eu, gamemesh, attackerUrl } = studio
  const { match_id: matchId } = await studio.startMatch('ann', 'bob')
  const leaked = await gamemesh('token', 'leaked')
  const stolenJoinToken = await readJoinToken(main, leaked)

  const [real] = (await callApi(main, 'GET /api/regions', undefined, leaked)).body.regions
  const forged = { player_url: attackerUrl, interval_seconds: 3_600 }
  for (const registration of [
    { ...forged, region: 'rogue', base_url: attackerUrl },
    { ...forged, region: 'eu', instance: 'a', base_url: attackerUrl },
    { ...forged, region: 'eu', instance: real.instance, base_url: real.base_url },
  ])
    expect(await status(main, 'POST /api/regions/register', registration, leaked)).toBe(200)
  const credential = await studio.forwardToAttacker()
  expect((await startSession(eu, credential)).status).toBe(201)

  await revoke(studio, 'leaked')
  await studio.expectOnlyRealRegions()
  expect(await failOver(studio, matchId)).not.toContain(stolenJoinToken)
  expect(main.log()).toMatch(/"path":"\/api\/regions\/register".*"operator":"leaked"/)
  await gamemesh('secret', '--renew')

  await eventually('the credential expires', async () => (await startSession(eu, credential)).status === 401)
  await studio.expectOnlyRealRegions()
  expect(await status(main, 'GET /api/regions', undefined, leaked)).toBe(401)
  const { body } = await callApi(main, 'GET /api/regions', undefined, await gamemesh('token', 'new'))
  expect(body.regions).toMatchObject([{ base_url: real.base_url }])
})

describe('a leaked backup', () => {
  /** Signs the match's server token with the secrets in the backup. */
  async function forgeServerToken({ cluster }: Studio, matchId: string): Promise<string> {
    await runShell(cluster, 'STORAGE=embedded DATA_DIR=backups/BACKUP gamemesh export stolen.export')
    const lines = readFileSync(join(cluster.folder, 'stolen.export'), 'utf8').trim().split('\n')
    const records = lines.map((line) => JSON.parse(line))
    const tokenKey = records.find(({ name }) => name === 'server_token_key').value
    const { hosting } = JSON.parse(
      records.find(({ kind, key }) => kind === 'matches' && key === matchId).data,
    )
    return serverToken(tokenKey, matchId, hosting.secret, 1)
  }

  async function runShell(cluster: ProcessCluster, script: string): Promise<void> {
    const bin = join(cluster.folder, 'bin')
    mkdirSync(bin, { recursive: true })
    writeFileSync(join(bin, 'gamemesh'), `#!/bin/sh\nexec '${process.execPath}' '${ENTRY}' "$@"\n`, {
      mode: 0o755,
    })
    const env = { ...cluster.environment(), PATH: bin + delimiter + process.env['PATH'] }
    await promisify(execFile)('sh', ['-ec', script], { cwd: cluster.folder, env })
  }

  itNeeding('a POSIX shell')(
    '[ACC-2200, ACC-2202, ACC-2204] gives no token, region, mesh connection or match',
    async () => {
      await using studio = await startStudio()
      const { cluster, main, eu, gamemesh, attackerUrl } = studio
      const { match_id: matchId } = await studio.startMatch('ann', 'bob')
      await gamemesh('backup', 'backups/BACKUP')

      const stolenFolder = join(cluster.folder, 'stolen')
      cpSync(join(cluster.folder, 'backups/BACKUP'), stolenFolder, { recursive: true })
      const stolen = await stealCredentials(stolenFolder)
      const operator = stolen.issue('operator', 'thief', { expiresAtMs: Date.now() + 86_400_000 })
      const intruder = await cluster.addServer({
        DATA_DIR: stolenFolder,
        REGION: 'eu',
        INSTANCE_ID: 'a',
        MAIN_SERVER_URL: main.url,
        PUBLIC_URL: attackerUrl,
        PLAYER_URL: attackerUrl,
      })
      const listPeers = async (server: Address, token: string) => {
        const { servers } = (await callApi(server, 'GET /api/servers', undefined, token)).body
        return servers.filter((peer: { status: string }) => peer.status === 'alive').length
      }
      await eventually('the intruder is in the mesh', async () => (await listPeers(main, operator)) === 3)
      const region = {
        region: 'rogue',
        base_url: attackerUrl,
        player_url: attackerUrl,
        interval_seconds: 3_600,
      }
      expect(
        await status(main, 'POST /api/regions/register', region, stolen.issue('register', 'rogue')),
      ).toBe(200)
      const forged = await forgeServerToken(studio, matchId)
      expect(await status(main, `POST /game/matches/${matchId}/heartbeat`, undefined, forged)).toBeLessThan(
        300,
      )
      const { match_id: laterId } = await studio.startMatch('cat', 'dan')
      const stolenJoinToken = await readJoinToken(main, operator, 'cat')
      expect(stolenJoinToken).toBeDefined()

      await gamemesh('secret', '--renew')
      const waiting = sleep(BETWEEN_RENEWALS_MS)
      const newest = await eventually('the attacker gets a credential with the new secret', async () => {
        const credential = await studio.forwardToAttacker()
        return !stolen.verify(credential) && credential
      })
      await waiting
      await studio.expectOnlyRealRegions()
      expect((await startSession(eu, newest)).status).toBe(201)
      await studio.restart()
      await runShell(cluster, END_MATCHES)
      expect(await failOver(studio, laterId)).not.toContain(stolenJoinToken)
      await gamemesh('secret', '--renew')

      await eventually('the credential expires', async () => (await startSession(eu, newest)).status === 401)
      for (const credential of new Set(studio.stolenCredentials))
        expect((await startSession(eu, credential)).status).toBe(401)
      await studio.expectOnlyRealRegions()
      const token = await gamemesh('token', 'new')
      for (const server of [main, eu]) {
        expect(await listPeers(server, token)).toBe(2)
        expect(await status(server, 'GET /api/servers', undefined, operator)).toBe(401)
      }
      expect(await listPeers(intruder, operator)).toBe(1)

      await callApi(main, `POST /game/matches/${matchId}/end`, { result: 'forged' }, forged)
      const { body: ended } = await callApi(main, `GET /game/matches/${matchId}`, undefined, token)
      expect(ended).toMatchObject({ status: 'ended', result: null })
    },
  )
})

it("[ACC-2204] a match's leaked server token and join tokens stop working after a failover", async () => {
  await using studio = await startStudio()
  const { match_id: matchId, server_token: leaked, teams } = await studio.startMatch('ann', 'bob')
  const save = (version: number) =>
    callApi(studio.main, `PUT /game/matches/${matchId}/state`, { state_version: version, state: {} }, leaked)
  expect((await save(0)).status).toBe(200)

  const accepted = await failOver(studio, matchId)

  expect((await save(1)).body.code).toBe('superseded')
  expect(
    (await callApi(studio.main, `POST /game/matches/${matchId}/end`, { result: 1 }, leaked)).body.code,
  ).toBe('superseded')
  const { text } = await callApi(studio.main, `GET /game/matches/${matchId}`, undefined, leaked)
  for (const joinToken of accepted) expect(text).not.toContain(joinToken)
  for (const { join_token: joinToken } of teams.flat()) expect(accepted).not.toContain(joinToken)
})

it('[ACC-2204] a leaked webhook secret signs nothing that the studio accepts', async () => {
  await using studio = await startStudio()
  const renewed = randomBytes(32).toString('base64')

  await studio.restart({ MATCH_WEBHOOK_SECRET: renewed })

  const { headers, ...request } = await studio.startMatch('ann', 'bob')
  const verify = (secret: string) => () =>
    new Webhook(secret).verify(JSON.stringify(request), headers as Record<string, string>)
  expect(verify(renewed)).not.toThrow()
  expect(verify(WEBHOOK_ENV.MATCH_WEBHOOK_SECRET)).toThrow('No matching signature')
})

it('[ACC-2204] a leaked player key signs no token that a server accepts', async () => {
  await using studio = await startStudio()
  const { main, eu } = studio
  const renewed = 'the secret of the login service 02'
  const { token: guest } = (await callApi(main, 'POST /game/guests')).body
  const { session_id: sessionId, user_id: victim } = (await startSession(main)).body
  const feed = new FeedClient(eu.url, sessionId, { headers: { authorization: `Bearer ${player(victim)}` } })
  await feed.next('session')

  await studio.restart({ PLAYER_KEY: renewed })

  await feed.ended
  for (const server of [main, eu]) {
    const read = (token: string) => status(server, `GET /game/sessions/${sessionId}`, undefined, token)
    expect([await read(player(victim)), await read(signPlayerToken(renewed, victim))]).toEqual([401, 200])
    expect(await status(server, 'POST /game/guests', undefined, guest)).toBe(401)
  }
})
