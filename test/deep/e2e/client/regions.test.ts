// A player in us, who is 80 ms from eu and 220 ms from asia. Real servers, with the default placement policy.
import { afterEach, expect, it } from '@jest/globals'
import { DEFAULT_SESSION_SETTINGS } from '#src/backend/sessions/session.ts'
import { openEmbeddedSessionStore } from '#src/backend/storage/embedded/embedded-session-store.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { connect, type Gamemesh, type GameSession } from '#src/client/index.ts'
import { systemRuntime } from '#src/platform/system-runtime.ts'
import { waitForRegions } from '#support/cluster.ts'
import { Cluster, NO_PROCESSES } from '#support/conformance/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { noStoreEvents } from '#support/no-events.ts'
import { freePorts } from '#support/ports.ts'
import { FaultyProxy } from '#support/e2e/faulty-proxy.ts'

const ROUND_TRIPS_MS = { main: 80, us: 0, eu: 80, asia: 220 }
const US_CAPACITY = 3
type Name = keyof typeof ROUND_TRIPS_MS
const NAMES = Object.keys(ROUND_TRIPS_MS) as Name[]

let mainUrl: string
const proxies = {} as Record<Name, FaultyProxy>
const sessions: GameSession[] = []

async function startServers(cluster: Cluster): Promise<void> {
  const firstPort = await freePorts(4)
  mainUrl = `http://127.0.0.1:${firstPort}`
  for (const [index, name] of NAMES.entries()) {
    const port = firstPort + index
    proxies[name] = await FaultyProxy.open(port, 1)
    proxies[name].delay(ROUND_TRIPS_MS[name] / 2)
    await cluster.addServer({
      PORT: String(port),
      ...(name !== 'main' && { REGION: name, MAIN_SERVER_URL: mainUrl, PLAYER_URL: proxies[name].url }),
      ...(name === 'us' && { REGION_CAPACITY: String(US_CAPACITY) }),
    })
  }
  for (const name of NAMES) await waitForRegions(cluster.urlOf(name), ['us', 'eu', 'asia'])
}

/** A busy machine can distort a measurement, and a client that is reused measures again after a while. */
function connectWithTrueLatencies(): Promise<Gamemesh> {
  return eventually('the expected order of regions', async () => {
    const client = await connect([proxies.main.url, proxies.asia.url])
    await eventually('all latencies', () => client.regions.every(({ latencyMs }) => latencyMs))
    // A drained region is not listed.
    return /^(us,)?eu,asia$/.test(client.regions.map(({ region }) => region).join()) && client
  })
}

afterEach(() => {
  for (const session of sessions.splice(0)) session.disconnect()
  for (const proxy of Object.values(proxies)) proxy.close()
})

async function play(userId: string, options: { region?: string } = {}): Promise<GameSession> {
  const session = await (await connectWithTrueLatencies()).start(userId, options)
  sessions.push(session)
  session.setScore(1)
  await session.waitForSave()
  return session
}

/** A drain lets a region relocate its own connected players only if the region's lease says that it has live feeds. */
async function waitForFeedsInLease(dataDir: string, region: Name): Promise<void> {
  const options = { dataDir, sessionSettings: DEFAULT_SESSION_SETTINGS }
  const store = await openEmbeddedSessionStore(options, systemRuntime(), noStoreEvents, silentLogger)
  try {
    await eventually('the lease reports live feeds', async () => {
      const { servers: leases } = await store.serverRegistry.read()
      return leases.find(({ descriptor }) => descriptor.region === region && descriptor.hasFeeds)
    })
  } finally {
    await store.close()
  }
}

function nextRelocation(session: GameSession): Promise<string> {
  return new Promise((resolve) => session.on('moved', ({ to }) => resolve(to)))
}

it('[CLIENT-2, SITE-34] an active player moves to the next region if the nearest region and main freeze', async () => {
  // Only the player's report can cause the relocation, because automatic failover is off.
  await using cluster = new Cluster({ FAILOVER_AFTER_SECONDS: '0' }, ['us', 'main'])
  await startServers(cluster)
  const session = await play('ann', { region: 'us' })
  const relocated = nextRelocation(session)
  await cluster.freeze('us', 'main')
  session.setScore(2)
  expect(await relocated).toBe('eu')
  expect(await session.waitForSave()).toBe(true)
  const newcomer = await connect([proxies.main.url, proxies.us.url, proxies.asia.url])
  await (await newcomer.start('ben')).exit()
})

it('[CLIENT-2] a player who cannot reach a healthy region keeps playing in it through another server', async () => {
  await using cluster = new Cluster({}, NO_PROCESSES)
  await startServers(cluster)
  const session = await play('ann')
  proxies.us.delay(60_000)
  session.setScore(2)
  expect(await session.waitForSave()).toBe(true)
  session.setScore(3)
  await session.waitForSave()
  const response = await fetch(`${mainUrl}/game/sessions/${session.id}`)
  expect(await response.json()).toEqual(expect.not.objectContaining({ epoch: expect.anything() }))
})

it('[SITE-30] a full or drained region sends its players to the next nearest region', async () => {
  await using cluster = new Cluster({}, NO_PROCESSES)
  await startServers(cluster)
  const players: GameSession[] = []
  for (let index = 0; index <= US_CAPACITY; index++) players.push(await play(`player-${index}`))
  expect(players.map(({ region }) => region)).toEqual(['us', 'us', 'us', 'eu'])
  expect((await play('player-0')).id).toBe(players[0]?.id)

  await waitForFeedsInLease(cluster.dataDir, 'us')
  const relocations = Promise.all(players.slice(0, US_CAPACITY).map(nextRelocation))
  await fetch(`${mainUrl}/api/regions/us/drain`, { method: 'POST' })
  expect(await relocations).toEqual(['eu', 'eu', 'eu'])
  expect((await play('newcomer')).region).toBe('eu')
  const startInUs = (userId: string) =>
    fetch(`${proxies.us.url}/game/start`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ user_id: userId }),
    }).then((response) => response.json())
  expect(await startInUs('another')).toMatchObject({ status: 429, code: 'region_draining' })
  expect(await startInUs('player-0')).toMatchObject({ session_id: players[0]?.id, region: 'eu' })
})
