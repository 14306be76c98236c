import { once } from 'node:events'
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import { afterAll, beforeAll, expect, it } from '@jest/globals'
import { toLeasedRow } from '../../../src/backend/regions/discovery/server-registry.ts'
import { DEFAULT_SESSION_SETTINGS } from '../../../src/backend/sessions/session.ts'
import { openEmbeddedSessionStore } from '../../../src/backend/storage/embedded/embedded-session-store.ts'
import { silentLogger } from '../../../src/base/logger-port.ts'
import { systemRuntime } from '../../../src/platform/system-runtime.ts'
import { eventually } from '../../support/eventually.ts'
import { noStoreEvents } from '../../support/no-events.ts'
import { type Finished, runGamemesh } from '../gamemesh-process.ts'
import { type LocalCluster, startCluster } from '../backend/live-server.ts'

let cluster: LocalCluster
const empty = mkdtempSync(join(tmpdir(), 'gamemesh-empty-'))

beforeAll(async () => {
  cluster = await startCluster()
})

afterAll(async () => {
  await cluster.close()
  rmSync(empty, { recursive: true })
})

const run = (folder: string, ...args: string[]): Promise<Finished> => runGamemesh(args, { folder }).finished

it('[CLI-20] top prints the regions once to a pipe, and reports an unreachable server', async () => {
  const output = await run(empty, 'top', cluster.url)
  expect(output).toMatchObject({ status: 0, stderr: '' })
  expect(output.stdout).toMatch(/^.*3 servers, no players yet\..*$/m)
  expect(output.stdout).toMatch(/^eu +available +0 +1$/m)
  const failed = await run(empty, 'top', 'http://127.0.0.1:9')
  expect(failed).toMatchObject({ status: 1, stdout: '' })
  expect(failed.stderr.trim().split('\n')).toHaveLength(1)
  expect(await run(empty, 'top', 'localhost')).toMatchObject({ status: 2, stdout: '' })
})

it('[CLI-20] top prints its first line in bold if color is enabled', async () => {
  const environment = { FORCE_COLOR: '1' }
  const output = await runGamemesh(['top', cluster.url], { folder: empty, environment }).finished
  expect(stripVTControlCharacters(output.stdout)).toMatch(/^3 servers, no players yet\.\n/)
  expect(output.stdout.startsWith('\u001B[1m')).toBe(true)
})

it('[CLI-21] doctor passes a healthy cluster, and fails if no server is running', async () => {
  const healthy = await run(cluster.folder, 'doctor')
  expect(healthy.stdout).not.toMatch(/^(error|warn)/m)
  for (const region of ['main', 'eu', 'us'])
    expect(healthy.stdout).toMatch(new RegExp(`^ok +${region} at http`, 'm'))
  expect(healthy.status).toBe(0)
  const alone = await runGamemesh(['doctor'], { folder: empty, environment: { STORAGE: 'embedded' } })
    .finished
  expect(alone.stdout).toMatch(/^error +no server is running with this store\n +start one/m)
  expect(alone.status).toBe(1)
  // Creating a store would save this environment's session settings.
  expect(readdirSync(empty)).toEqual([])
})

it('[CLI-21] doctor notes that the session TTL and retention are off, and still passes', async () => {
  const { status, stdout } = await run(cluster.folder, 'doctor')
  expect(stdout).toMatch(/^note +sessions never expire.*\n +set SESSION_TTL_SECONDS/m)
  expect(stdout).toMatch(/^note +ended sessions are kept forever.*\n +set SESSION_RETENTION_DAYS/m)
  expect(status).toBe(0)
})

it('[CLI-21] doctor fails while a region has no server, until the region is drained or removed', async () => {
  // This row is all that remains of a dead region once its leases have expired, which takes 20 s.
  const options = { dataDir: join(cluster.folder, 'data'), sessionSettings: DEFAULT_SESSION_SETTINGS }
  const store = await openEmbeddedSessionStore(options, systemRuntime(), noStoreEvents, silentLogger)
  await store.serverRegistry.put(toLeasedRow('asia'))
  await store.serverRegistry.put(toLeasedRow('oceania'))
  await store.close()
  const dead = await run(cluster.folder, 'doctor')
  expect(dead.stdout).toMatch(/^error +region asia is unavailable/m)
  expect(dead.status).toBe(1)

  const [, command = ''] = /remove it: \S+ (.+ oceania)/.exec(dead.stdout) ?? []
  expect((await run(cluster.folder, 'regions', 'drain', 'asia')).status).toBe(0)
  expect((await run(cluster.folder, ...command.split(' '))).status).toBe(0)
  const drained = await run(cluster.folder, 'doctor')
  expect(drained.stdout).toMatch(/^note +region asia is drained/m)
  expect(drained.stdout).not.toMatch(/region (asia|oceania) is unavailable/)
})

it("[CLI-21] doctor detects another program on a server's port", async () => {
  cluster.kill('eu')
  const url = `http://127.0.0.1:${cluster.port + 1}`
  const other = createServer((_request, response) => response.end('<html>'))
  // A dying process resets its connections before it frees its port.
  await eventually('the port of eu is free', () =>
    once(other.listen(cluster.port + 1, '127.0.0.1'), 'listening'),
  )
  const checked = await run(cluster.folder, 'doctor')
  const environment = { STORAGE: 'embedded', REGION: 'us', MAIN_SERVER_URL: url }
  const ofRegion = await runGamemesh(['doctor'], { folder: cluster.folder, environment }).finished
  other.close()
  cluster.release('eu')
  expect(checked).toMatchObject({ status: 1, stderr: '' })
  expect(checked.stdout).toMatch(/^error +eu at \S+ is unreachable: another program is using the port/m)
  expect(checked.stdout).toMatch(/^ok +us at \S+ is reachable/m)
  expect(ofRegion.stdout).toMatch(/^error +the main server at \S+ is unreachable: another program/m)
})

it('[CLI-21] doctor reports a wrong clock, and does not mistake a slow response for one', async () => {
  await using cleanup = new AsyncDisposableStack()
  const own = cleanup.adopt(await startCluster(), (started) => started.close())
  const standIns = [
    { region: 'eu', port: own.port + 1, skewMs: 0, delayMs: 2_100 },
    { region: 'us', port: own.port + 2, skewMs: -3_600_000, delayMs: 0 },
  ]
  for (const { region, port, skewMs, delayMs } of standIns) {
    own.kill(region)
    const server = createServer((_request, response) => {
      response.writeHead(200, { date: new Date(Date.now() + skewMs).toUTCString() }).flushHeaders()
      setTimeout(() => response.end('{"info":{"version":"0"}}'), delayMs)
    })
    cleanup.defer(() => void server.close())
    await eventually(`the port of ${region} is free`, () =>
      once(server.listen(port, '127.0.0.1'), 'listening'),
    )
  }
  const { stdout } = await run(own.folder, 'doctor')
  expect(stdout.match(/the clock of \w+/g)).toEqual(['the clock of us'])
})
