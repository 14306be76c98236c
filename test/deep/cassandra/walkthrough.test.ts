// Types the variables, requests and queries that existing deployments, scripts and game clients rely on. Only the ports
// and the keyspace's name differ from what a user types, so add no setting here, not even queues or a longer timeout.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from '@jest/globals'
import { SERVER_V8_FLAGS } from '#src/cli/v8-flags.ts'
import { testHosts, testKeyspace, type TestKeyspace } from '#support/cassandra/keyspaces.ts'
import { waitForRegions } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { freePorts } from '#support/ports.ts'
import { BackgroundProcess, ENTRY } from '#support/server-process.ts'

const UUID = /^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/
const TIMESTAMP = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z$/

const MAIN = `
  HOST=0.0.0.0
  PORT=8080
  REGION=main
  IS_MAIN=true
  CASSANDRA_HOSTS=localhost:9042
  CASSANDRA_KEYSPACE=game_backend`

const regional = (region: string, port: number) => `
  HOST=0.0.0.0
  PORT=${port}
  REGION=${region}
  IS_MAIN=false
  MAIN_SERVER_URL=http://localhost:8080
  CASSANDRA_HOSTS=localhost:9042
  CASSANDRA_KEYSPACE=game_backend`

const SCHEMA = `
  CREATE KEYSPACE IF NOT EXISTS game_backend
    WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
  USE game_backend;
  CREATE TABLE IF NOT EXISTS sessions (
    session_id text PRIMARY KEY,
    user_id text,
    region text,
    started_at timestamp,
    status text
  );
  CREATE INDEX IF NOT EXISTS ON sessions (user_id);`

const cleanup = new AsyncDisposableStack()
let keyspace: TestKeyspace
let folder: string
let firstPort: number

beforeAll(async () => {
  keyspace = cleanup.use(await testKeyspace())
  folder = mkdtempSync(join(tmpdir(), 'gamemesh-walkthrough-'))
  cleanup.defer(() => rmSync(folder, { recursive: true }))
  firstPort = await freePorts(4, ['0.0.0.0'])
})
afterAll(() => cleanup.disposeAsync())

/** Substitutes this test's ports, Cassandra node and keyspace. */
function localize(text: string): string {
  return text
    .replaceAll(/(?<=PORT=|localhost:)808(\d)/g, (_, offset) => String(firstPort + Number(offset)))
    .replaceAll('localhost:9042', testHosts().join().replaceAll('127.0.0.1:', 'localhost:'))
    .replaceAll('game_backend', keyspace.name)
}

/** Runs the command of `npm start` with only these variables, and waits until the server is ready. */
async function npmStart(lines: string): Promise<BackgroundProcess> {
  const assignments = localize(lines).trim().split(/\s+/)
  const env = Object.fromEntries(assignments.map((assignment) => assignment.split('=')))
  const args = [...SERVER_V8_FLAGS, ENTRY, 'start']
  const server = new BackgroundProcess({ name: env.REGION, folder, args, env })
  cleanup.defer(() => server.kill())
  const isReady = async () => (await fetch(`http://localhost:${env.PORT}/ready`)).ok
  await eventually(`${env.REGION} is ready`, () => !server.isRunning || isReady())
  if (!server.isRunning) throw new Error(`${env.REGION} exited:\n${server.logTail()}`)
  return server
}

/** Retries after a 503, as a client would, because a busy machine can exceed the default timeouts. */
function curl(url: string, body?: string, headers: Record<string, string> = {}) {
  const post = body && {
    method: 'POST',
    headers: { 'Content-Type': 'application/json', ...headers },
    body: localize(body),
  }
  return eventually(`${url} responds`, async () => {
    const response = await fetch(localize(url), post || {})
    const text = await response.text()
    return response.status !== 503 && { status: response.status, text, json: JSON.parse(text) }
  })
}

/** Runs the statements in order, and returns the rows of the last one. */
async function cqlsh(script: string) {
  const results = []
  for (const statement of localize(script).split(';').slice(0, -1))
    results.push(await keyspace.cql(statement))
  return results.at(-1)
}

const start = async (body: string, headers?: Record<string, string>) =>
  (await curl('http://localhost:8080/game/start', body, headers)).json
const exit = async (sessionId: string) =>
  (await curl('http://localhost:8080/game/exit', `{"session_id": "${sessionId}"}`)).json
const register = (body: string) => curl('http://localhost:8080/api/regions/register', body)

async function listServersIn(region: string): Promise<unknown[]> {
  const { json } = await curl('http://localhost:8080/api/regions')
  return json.regions.filter((server: { region: string }) => server.region === region)
}

/** Returns the log's lines for requests. */
function loggedRequests(server: BackgroundProcess): { path: string; request_id: string }[] {
  return [...server.log().matchAll(/^\{.*"message":"request"\}$/gm)].map(([line]) => JSON.parse(line))
}

it('[DOC-1560, PLC-1560, REG-1560, OPS-1560] the basic variables, requests and queries work in order', async () => {
  // A single server adopts the existing table, and hosts sessions itself.
  await cqlsh(SCHEMA)
  const main = await npmStart(MAIN)
  expect(await curl('http://localhost:8080/health')).toMatchObject({ status: 200, text: '{"status":"ok"}' })
  const alone = await start('{"user_id": "alone"}')
  expect(alone).toMatchObject({ region: 'main', status: 'active' })
  expect(await exit(alone.session_id)).toMatchObject({ status: 'exited' })

  // Regional servers register by themselves.
  const [, us] = await Promise.all([npmStart(regional('eu', 8081)), npmStart(regional('us', 8082))])
  await waitForRegions(localize('http://localhost:8080'), ['eu', 'us'])
  expect((await curl('http://localhost:8081/health')).text).toBe('{"status":"ok"}')

  // A user has one active session, whichever region the second start prefers.
  const session = await start('{"user_id": "user123"}')
  expect(session).toEqual({
    session_id: expect.stringMatching(UUID),
    user_id: 'user123',
    region: 'eu',
    started_at: expect.stringMatching(TIMESTAMP),
    status: 'active',
  })
  expect(await start('{"user_id": "user123", "region": "us"}')).toEqual(session)
  const row = { ...session, started_at: new Date(session.started_at) }
  expect(await cqlsh('USE game_backend; SELECT * FROM sessions;')).toContainEqual(
    expect.objectContaining(row),
  )

  expect(await exit(session.session_id)).toEqual({
    session_id: session.session_id,
    user_id: 'user123',
    exited_at: expect.stringMatching(TIMESTAMP),
    status: 'exited',
  })
  expect(await cqlsh("SELECT * FROM sessions WHERE user_id = 'user123';")).toMatchObject([
    { ...row, status: 'exited' },
  ])

  // After the exit, the preferred region applies, and both servers log the request's ID.
  const next = await start('{"user_id": "user123", "region": "us"}', { 'X-Request-ID': 'abc' })
  expect(next).toMatchObject({ region: 'us', status: 'active' })
  for (const server of [main, us])
    await eventually('the request is logged', () =>
      loggedRequests(server).some((line) => line.request_id === 'abc'),
    )

  // Without a usable preference, a session starts in the first region.
  for (const [index, region] of ['"mars"', '""', 'null'].entries())
    expect(await start(`{"user_id": "user${index}", "region": ${region}}`)).toMatchObject({ region: 'eu' })

  // A registration succeeds before the region's server starts, and also while it runs.
  const asia = '{"region": "asia", "base_url": "http://localhost:8083"}'
  const registered = { status: 200, json: { ...JSON.parse(localize(asia)), status: 'registered' } }
  expect(await register(asia)).toMatchObject(registered)
  expect((await curl('http://localhost:8081/api/regions/register', asia)).status).toBe(404)
  const asiaServer = await npmStart(regional('asia', 8083))
  await eventually('asia registers', () => asiaServer.log().includes('registered with the main server'))
  expect(await register(asia)).toMatchObject(registered)
  expect((await register('{"region": "asia", "base_url": "http://localhost:8082"}')).status).toBe(403)
  expect(await listServersIn('asia')).toMatchObject([{ ...JSON.parse(localize(asia)), status: 'available' }])
  expect(await start('{"user_id": "user456", "region": "asia"}')).toMatchObject({ region: 'asia' })

  // The schema's statements do no harm to a keyspace that is in use.
  await cqlsh(SCHEMA)
  expect(await cqlsh("SELECT * FROM sessions WHERE user_id = 'user123';")).toHaveLength(2)

  // Health checks and heartbeats are not logged.
  expect(new Set(loggedRequests(main).map(({ path }) => path))).not.toContain('/health')
  expect(main.log()).not.toMatch(/"path":"\/api\/regions\/register","status":200/)
})
