// Sessions relocate from `eu`, which has no capacity limit, to `us`, which has a small limit. The rest relocate to
// main.
import { afterEach, beforeEach, expect, it } from '@jest/globals'
import { InProcessCluster, ProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { FeedClient, startSession } from '#support/e2e/live-server.ts'
import type { ServerProcess } from '#support/server-process.ts'

const CAPACITY = 20
const USERS = Array.from({ length: 3 * CAPACITY }, (_, index) => `user-${index}`)

let cluster: InProcessCluster
/** Only eu is killed, so only eu is a process. */
let processes: ProcessCluster
let eu: ServerProcess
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
  await eventually('eu is empty', async () => (await activeIn('eu')) === 0)
  const [us, main] = [await activeIn('us'), await activeIn('main')]
  expect(us).toBeLessThanOrEqual(1.2 * CAPACITY)
  expect(us + main).toBe(USERS.length)
}

beforeEach(async () => {
  cluster = new InProcessCluster({ REGISTER_INTERVAL_SECONDS: '1' })
  processes = new ProcessCluster(cluster.environment())
  const main = await cluster.addServer()
  const us = await cluster.addRegion(main, 'us', { REGION_CAPACITY: String(CAPACITY) })
  eu = await processes.addRegion(main, 'eu')
  urls = { main: main.url, eu: eu.url, us: us.url }
  sessionIds = await Promise.all(USERS.map((user) => startSession(urls.eu, user)))
})

afterEach(async () => {
  await processes.close()
  await cluster.close()
})

it('[PLC-17] players who send new start requests after their region is killed do not overfill another region', async () => {
  await eu.kill()
  await eventually('every player has relocated', async () => {
    for (const user of USERS) await startSession(urls.main, user)
    return (await activeIn('eu')) === 0
  })
  await expectEmptiedWithinCapacity()
})

it.each(['main', 'us'] as const)(
  '[PLC-17] sockets at %s do not overfill another region when their region is killed',
  async (at) => {
    await openSockets(urls[at])
    await eu.kill()
    await expectEmptiedWithinCapacity()
  },
)

it('[PLC-17] sockets do not overfill another region when their region is drained', async () => {
  await openSockets(urls.us)
  expect((await fetch(`${urls.main}/api/regions/eu/drain`, { method: 'POST' })).status).toBeLessThan(300)
  await expectEmptiedWithinCapacity()
})
