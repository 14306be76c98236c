// Sessions move from `eu`, which has no capacity limit, to `us`, which has a small limit. The rest move to main.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from '@jest/globals'
import { eventually } from '../../../support/eventually.ts'
import { freePorts } from '../../../support/ports.ts'
import { type Running, runGamemesh } from '../../../e2e/gamemesh-process.ts'
import { FeedClient, startSession } from '../../../e2e/backend/live-server.ts'

const CAPACITY = 20
const USERS = Array.from({ length: 5 * CAPACITY }, (_, index) => `user-${index}`)

let folder: string
let servers: Running[]
let urls: { main: string; eu: string; us: string }
let sessionIds: string[]

async function activeIn(region: string): Promise<number> {
  const response = await fetch(`${urls.main}/game/sessions?region=${region}&status=active&limit=200`)
  return ((await response.json()) as { sessions: unknown[] }).sessions.length
}

async function openSockets(url: string): Promise<void> {
  await Promise.all(sessionIds.map((id) => new FeedClient(url, id).next('session')))
}

async function expectEmptiedWithinCapacity(): Promise<void> {
  await eventually('eu is empty', async () => (await activeIn('eu')) === 0 || undefined)
  const [us, main] = [await activeIn('us'), await activeIn('main')]
  expect(us).toBeLessThanOrEqual(1.2 * CAPACITY)
  expect(us + main).toBe(USERS.length)
}

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'gamemesh-capacity-moves-'))
  const port = await freePorts(3)
  const urlOf = (index: number) => `http://127.0.0.1:${port + index}`
  urls = { main: urlOf(0), eu: urlOf(1), us: urlOf(2) }
  const regional = { MAIN_SERVER_URL: urls.main, REGISTER_INTERVAL_SECONDS: '1' }
  const roles = [
    {},
    { ...regional, REGION: 'eu' },
    { ...regional, REGION: 'us', REGION_CAPACITY: String(CAPACITY) },
  ]
  servers = roles.map((role, index) =>
    runGamemesh(['serve'], {
      folder,
      environment: { HOST: '127.0.0.1', STORAGE: 'embedded', ...role, PORT: String(port + index) },
    }),
  )
  await eventually('main knows both regions', async () => {
    const { regions } = (await (await fetch(`${urls.main}/game/regions`)).json()) as { regions: unknown[] }
    return regions.length === 2 || undefined
  })
  sessionIds = await Promise.all(USERS.map((user) => startSession(urls.eu, user)))
})

afterEach(async () => {
  for (const server of servers) server.signal('SIGKILL')
  await Promise.all(servers.map(({ finished }) => finished))
  rmSync(folder, { recursive: true })
})

it('[PLC-17] players who send new start requests after their region is killed do not overfill another region', async () => {
  servers[1]?.signal('SIGKILL')
  await eventually('every player has moved', async () => {
    for (const user of USERS) await startSession(urls.main, user)
    return (await activeIn('eu')) === 0 || undefined
  })
  await expectEmptiedWithinCapacity()
})

it.each(['main', 'us'] as const)(
  '[PLC-17] sockets at %s do not overfill another region when their region is killed',
  async (at) => {
    await openSockets(urls[at])
    servers[1]?.signal('SIGKILL')
    await expectEmptiedWithinCapacity()
  },
)

it('[PLC-17] sockets do not overfill another region when their region is drained', async () => {
  await openSockets(urls.us)
  expect((await fetch(`${urls.main}/api/regions/eu/drain`, { method: 'POST' })).status).toBeLessThan(300)
  await expectEmptiedWithinCapacity()
})
