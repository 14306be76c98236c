// The liveness simulation limits how long all of this takes.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from '@jest/globals'
import { CapacityProxy } from '#support/capacity-proxy.ts'
import { emptyKeyspace, testHosts, type TestKeyspace } from '#support/cassandra/keyspaces.ts'
import { type Address, ProcessCluster, waitForRegions } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { SHIFTED_CLOCK_FLAGS, shiftClocks } from '#support/shifted-clock.ts'
import { allMatched, sendWithRetries, WaitingPlayer } from '#support/waiting-player.ts'

const HOUR_MS = 3_600_000
/** A match ends after 20 minutes. */
const RULES = `export const view = (state) => state
export const reduce = (state, { type }, { nowMs }) =>
  type === 'timer' ? { state, result: 'timeout' } : { state: {}, timerAtMs: nowMs + 1_200_000 }`

let keyspace: TestKeyspace
let cluster: ProcessCluster

beforeEach(async () => {
  keyspace = await emptyKeyspace()
  const MATCH_QUEUES = { duel: { teams: 2, team_size: 1, rules: './rules.js' } }
  const settings = { ...keyspace.env, MATCH_QUEUES, CLOCK_OFFSET_MS: '0' }
  cluster = new ProcessCluster(settings, { nodeFlags: SHIFTED_CLOCK_FLAGS })
  writeFileSync(join(cluster.folder, 'rules.js'), RULES)
})
afterEach(async () => {
  await cluster.close()
  await keyspace.drop()
})

const readPage = async ({ url }: Address, path: string) => (await fetch(url + path)).text()

const becomesUnhealthy = (server: Address, reason: string) =>
  eventually(`the server is unhealthy (${reason})`, async () =>
    new RegExp(`^gamemesh_unhealthy\\{.*reason="${reason}".*} 1`, 'm').test(
      await readPage(server, '/metrics'),
    ),
  )

const warnsAboutClock = (server: { log(): string }) =>
  eventually('the server warns about its clock', () => server.log().includes('with NTP'))

const doctorPrints = (line: RegExp) =>
  eventually(`doctor prints ${line.source}`, async () => line.test((await cluster.run(['doctor'])).stdout))

async function matchStrangers(...servers: Address[]): Promise<string> {
  using stack = new DisposableStack()
  const players = await Promise.all(
    servers.map(async ({ url }) => stack.use(await WaitingPlayer.connect([url]))),
  )
  await Promise.all(players.map((player) => player.play()))
  await allMatched(players)
  return String(players[0]?.matches.keys().next().value)
}

async function expectNoFutureWrites(table: string, column: string): Promise<void> {
  // Reminders are stored in the background.
  const rows = await eventually(`${table} has rows`, async () => {
    const found = await keyspace.cql(`SELECT WRITETIME(${column}) AS stamp FROM KS.${table}`)
    return found.length > 0 && found
  })
  expect(Math.max(...rows.map((row) => Number(row['stamp']) / 1_000))).toBeLessThan(Date.now() + HOUR_MS / 2)
}

it('[HEALTH-1, HEALTH-3] matchmaking continues while the only main server has lost the store', async () => {
  using proxy = await CapacityProxy.start(testHosts()[0] ?? '')
  const main = await cluster.addServer({ CASSANDRA_HOSTS: proxy.address })
  const [eu, us] = await Promise.all([cluster.addRegion(main, 'eu'), cluster.addRegion(main, 'us')])
  await matchStrangers(eu, us)

  proxy.capacity = 0
  await matchStrangers(eu, us)
  await becomesUnhealthy(main, 'store')
  await doctorPrints(/^error +main at \S+ is unhealthy: it cannot use the store/m)
  const session = await sendWithRetries('POST', `${main.url}/game/start`, { user_id: 'ann' })
  expect(['eu', 'us']).toContain(session.region)

  proxy.capacity = Infinity
  await main.waitUntilReady()
  await matchStrangers(main, eu)
})

it('[HEALTH-3, HEALTH-4] a wrong clock decides no game, and leaves no trace once it is corrected', async () => {
  const main = await cluster.addServer()
  const path = `/game/matches/${await matchStrangers(main, main)}`
  const { teams } = await sendWithRetries('GET', main.url + path)
  const move = ({ url }: Address) =>
    fetch(`${url}${path}/moves`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ user_id: teams[0][0], state_version: 0, move: 'pass' }),
    })

  const eu = await cluster.spawnServer({
    REGION: 'eu',
    MAIN_SERVER_URL: main.url,
    CLOCK_OFFSET_MS: String(HOUR_MS),
  })
  await eventually('eu gets a move', () => move(eu))
  await warnsAboutClock(eu)
  await doctorPrints(/^error +the clock of eu at \S+ is 3\d{3}\.\d s ahead of/m)
  await matchStrangers(main, eu)

  await shiftClocks(eu, { wallMs: -HOUR_MS, monotonicMs: 0 })
  await waitForRegions(main.url, ['eu'])
  await eventually('eu accepts a move', async () => (await move(eu)).ok)
  expect(await sendWithRetries('GET', eu.url + path)).toMatchObject({ status: 'running' })
  await expectNoFutureWrites('servers', 'entry')
  await expectNoFutureWrites('match_reminders', 'value')
})

it('[HEALTH-5] both regions keep serving while their clocks drift away from those of main and the store', async () => {
  const main = await cluster.addServer()
  const regions = await Promise.all([cluster.addRegion(main, 'eu'), cluster.addRegion(main, 'us')])
  for (const server of regions)
    for (let step = 0; step < 10; step++) {
      await shiftClocks(server, { wallMs: -650, monotonicMs: 0 })
      // A request makes the server read its clock, so that the steps do not add up to a jump.
      await sendWithRetries('GET', `${server.url}/game/regions`)
    }

  await Promise.all(regions.map(warnsAboutClock))
  for (const server of regions) expect(server.log()).not.toContain('is unhealthy')
  await matchStrangers(...regions)
})

it("[HEALTH-4] a server renews its lease, although the store's machine once wrote it in the future", async () => {
  const first = await cluster.addServer()
  await first.kill()
  await keyspace.cql(
    `INSERT INTO KS.servers (registry, name, entry) VALUES ('servers', '127.0.0.1:${first.port}', 'old') ` +
      `USING TIMESTAMP ${(Date.now() + HOUR_MS) * 1_000}`,
  )

  await cluster.addServer(first.env)
  await eventually('the lease is replaced', async () =>
    (await keyspace.cql('SELECT entry FROM KS.servers')).every((row) => row['entry'] !== 'old'),
  )
})
