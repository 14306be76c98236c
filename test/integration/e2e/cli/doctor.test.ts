import { once } from 'node:events'
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import { afterAll, beforeAll, expect, it } from '@jest/globals'
import { toLeasedRow } from '#src/backend/regions/discovery/server-registry.ts'
import { DEFAULT_SESSION_SETTINGS } from '#src/backend/sessions/session.ts'
import { withFolderValues } from '#src/backend/storage/embedded/data-folder.ts'
import { openEmbeddedSessionStore } from '#src/backend/storage/embedded/embedded-session-store.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { systemRuntime } from '#src/platform/system-runtime.ts'
import { version } from '#src/platform/version.ts'
import { callCli } from '#support/cli.ts'
import { InProcessCluster, type InProcessServer } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { noStoreEvents } from '#support/no-events.ts'
import { regionServer } from '#support/region-server.ts'

const cluster = new InProcessCluster()
let main: InProcessServer
const empty = mkdtempSync(join(tmpdir(), 'gamemesh-empty-'))

beforeAll(async () => {
  main = (await cluster.addLocalServers()).main
})

afterAll(async () => {
  await cluster.close()
  rmSync(empty, { recursive: true })
})

const run = (...args: string[]) => cluster.run(args)

it('[CLI-20] top prints the regions once to a pipe, and reports an unreachable server', async () => {
  const output = await callCli(['top', main.url], { folder: empty })
  expect(output).toMatchObject({ status: 0, stderr: '' })
  expect(output.stdout).toMatch(/^.*0 sessions in 2 regions\..*$/m)
  expect(output.stdout).toMatch(/^eu +available +0 +1$/m)
  const failed = await callCli(['top', 'http://127.0.0.1:9'], { folder: empty })
  expect(failed).toMatchObject({ status: 1, stdout: '' })
  expect(failed.stderr.trim().split('\n')).toHaveLength(1)
  expect(await callCli(['top', 'localhost'], { folder: empty })).toMatchObject({ status: 2, stdout: '' })
})

it('[CLI-20] top prints its first line in bold if color is enabled', async () => {
  const environment = { FORCE_COLOR: '1' }
  const output = await callCli(['top', main.url], { folder: empty, environment })
  expect(stripVTControlCharacters(output.stdout)).toMatch(/^0 sessions in 2 regions\.\n/)
  expect(output.stdout.startsWith('\u001B[1m')).toBe(true)
})

it('[CLI-21] doctor passes a healthy cluster, and fails if no server is running', async () => {
  const healthy = await run('doctor')
  expect(healthy.stdout).not.toMatch(/^(error|warn)/m)
  for (const region of ['main', 'eu', 'us'])
    expect(healthy.stdout).toMatch(new RegExp(`^ok +${region} at http`, 'm'))
  expect(healthy.status).toBe(0)
  const alone = await callCli(['doctor'], { folder: empty, environment: { STORAGE: 'embedded' } })
  expect(alone.stdout).toMatch(/^error +no server is running with this store\n +start one/m)
  expect(alone.status).toBe(1)
  // Creating a store would save this environment's session settings.
  expect(readdirSync(empty)).toEqual([])
})

it('[CLI-21] doctor notes that the session TTL and retention are off, and still passes', async () => {
  const { status, stdout } = await run('doctor')
  expect(stdout).toMatch(/^note +sessions never expire.*\n +set SESSION_TTL_SECONDS/m)
  expect(stdout).toMatch(/^note +ended sessions are kept forever.*\n +set SESSION_RETENTION_DAYS/m)
  expect(status).toBe(0)
})

it('[CLI-21] doctor fails while a region has no server, until the region is drained or removed', async () => {
  await using own = new InProcessCluster()
  await own.addServer()

  // This row is all that remains of a dead region once its leases have expired, which takes 20 s.
  const options = { dataDir: own.dataDir, sessionSettings: DEFAULT_SESSION_SETTINGS }
  const store = await openEmbeddedSessionStore(options, systemRuntime(), noStoreEvents, silentLogger)
  await store.serverRegistry.put(toLeasedRow('asia'))
  await store.serverRegistry.put(toLeasedRow('oceania'))
  await store.close()
  const dead = await own.run(['doctor'])
  expect(dead.stdout).toMatch(/^error +region asia is unavailable/m)
  expect(dead.status).toBe(1)

  const [, command = ''] = /remove it: .+gamemesh\.js"? (.+ oceania)/.exec(dead.stdout) ?? []
  expect((await own.run(['regions', 'drain', 'asia'])).status).toBe(0)
  expect((await own.run(command.split(' '))).status).toBe(0)
  const drained = await own.run(['doctor'])
  expect(drained.stdout).toMatch(/^note +region asia is drained/m)
  expect(drained.stdout).not.toMatch(/region (asia|oceania) is unavailable/)
})

it('[CLI-21] doctor warns if regions share a PLAYER_URL, but not if the servers of one region do', async () => {
  await using own = new InProcessCluster({ PLAYER_URL: 'https://game.example' })
  const ownMain = await own.addServer()
  await Promise.all([
    own.addRegion(ownMain, 'eu'),
    own.addRegion(ownMain, 'us', { PLAYER_URL: 'https://game.example/us' }),
    own.addRegion(ownMain, 'us', { PLAYER_URL: 'https://game.example/us' }),
  ])

  const { status, stdout } = await own.run(['doctor'])
  expect(stdout.match(/^warn.*/gm)).toEqual([
    expect.stringContaining('regions eu, main share the PLAYER_URL https://game.example,'),
  ])
  expect(status).toBe(0)
})

/** Adds a server to the registry, and lets `respond` handle the requests to that server's address. */
async function addStandIn(
  { dataDir }: InProcessCluster,
  region: string,
  respond: RequestListener,
  clockSkewMs = 0,
) {
  const server = createServer(respond)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`

  const descriptor = { ...regionServer(region, { baseUrl: url }), role: 'regional' as const }
  const lease = { name: region, descriptor, meshAddress: '127.0.0.1:1', renewedAt: Date.now(), clockSkewMs }
  await withFolderValues(dataDir, silentLogger, (_values, registry) => registry.renewLease(lease, 600_000))
  return { url, [Symbol.dispose]: () => server.close().closeAllConnections() }
}

it("[CLI-21] doctor detects another program on a server's port", async () => {
  await using own = new InProcessCluster()
  await own.addRegion(await own.addServer(), 'us')
  using other = await addStandIn(own, 'eu', (_request, response) => response.end('<html>'))

  const checked = await own.run(['doctor'])
  expect(checked).toMatchObject({ status: 1, stderr: '' })
  expect(checked.stdout).toMatch(/^error +eu at \S+ is unreachable: another program is using the port/m)
  expect(checked.stdout).toMatch(/^ok +us at \S+ is reachable/m)

  const ofRegion = await own.run(['doctor'], { REGION: 'us', MAIN_SERVER_URL: other.url })
  expect(ofRegion.stdout).toMatch(/^error +the main server at \S+ is unreachable: another program/m)
})

const respondAsVersion0: RequestListener = (_request, response) => response.end('{"info":{"version":"0"}}')

it('[CLI-21, HEALTH-3] doctor warns about a clock that is half a second off, and fails above 5 seconds', async () => {
  await using own = new InProcessCluster()
  await own.addServer()
  using standIns = new DisposableStack()
  standIns.use(await addStandIn(own, 'eu', respondAsVersion0, 499))
  standIns.use(await addStandIn(own, 'asia', respondAsVersion0, 500))
  standIns.use(await addStandIn(own, 'us', respondAsVersion0, -5_100))

  const { stdout } = await own.run(['doctor'])
  expect(stdout.match(/^.*the clock of \w+/gm)).toEqual([
    'warn   the clock of asia',
    'error  the clock of us',
  ])
  // Another version is no error, because doctor also runs before an upgrade.
  expect(stdout).toMatch(/^warn +eu at \S+ runs version 0,/m)
})

it('[CLI-21] doctor warns about a server only if its version is more than one minor version away', async () => {
  const [major = 0, minor = 0] = version().split('.').map(Number)
  const versions = {
    patch: `${major}.${minor}.99`,
    previous: `${major}.${Math.max(0, minor - 1)}.98`,
    next: `${major}.${minor + 1}.0-rc.1`,
    later: `${major}.${minor + 2}.0`,
    major: `${major + 2}.${minor}.0`,
  }
  await using own = new InProcessCluster()
  await own.addServer()
  using standIns = new DisposableStack()
  for (const [region, number] of Object.entries(versions)) {
    const document = JSON.stringify({ info: { version: number } })
    standIns.use(await addStandIn(own, region, (_request, response) => response.end(document)))
  }

  const { stdout } = await own.run(['doctor'])
  const lines = stdout.matchAll(/^(\w+) +(\w+) at \S+ runs version/gm)
  expect(Object.fromEntries(lines.map(([, severity, region]) => [region, severity]))).toEqual({
    patch: 'note',
    previous: 'note',
    next: 'note',
    later: 'warn',
    major: 'warn',
  })
})

it('[CLI-21] doctor passes after an import, but fails once servers have run there and stopped', async () => {
  await using own = new InProcessCluster()
  const runServer = async (DATA_DIR: string) => {
    const readRegistry = () =>
      withFolderValues(DATA_DIR, silentLogger, (_values, registry) => registry.read())
    const server = await own.addServer({ DATA_DIR })
    await server.close()
    await eventually('its lease is gone', async () => (await readRegistry()).servers.length === 0)
  }
  await runServer(own.dataDir)
  await own.run(['export', 'file'])
  const DATA_DIR = join(own.folder, 'new')
  await own.run(['import', 'file'], { DATA_DIR })

  const imported = await own.run(['doctor'], { DATA_DIR })
  expect(imported.status).toBe(0)
  expect(imported.stdout).toMatch(/^note +no server has started since the import/m)

  await runServer(DATA_DIR)
  const stopped = await own.run(['doctor'], { DATA_DIR })
  expect(stopped.stdout).toMatch(/^error +no server is running/m)
  expect(stopped.status).toBe(1)
})
