// Faults in the network between one player and healthy servers.
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect } from '@jest/globals'
import type { FaultyProxy } from '#support/e2e/faulty-proxy.ts'
import { eventually } from '#support/eventually.ts'
import { freePorts } from '#support/ports.ts'
import { Cluster, DUEL, NO_PROCESSES, retryBudget, SERVERS } from '#support/conformance/cluster.ts'
import { type Context, scenario } from './scenario.ts'

let cluster: Cluster

beforeAll(async () => {
  cluster = await Cluster.start({ duel: DUEL }, NO_PROCESSES)
})

afterAll(() => cluster[Symbol.asyncDispose]())

async function joinThroughProxy({ cleanup, join }: Context) {
  const network = await cluster.openNetwork(cleanup)
  return { network, player: await join(network.url) }
}

async function expectStart({ launch, unique }: Context, urls: readonly string[]): Promise<void> {
  const game = launch()
  await game.call('connect', { urls })
  await game.call('start', { user_id: unique })
  expect(await game.save(1)).toBe(true)
}

scenario('[CLIENT-1] Nearest region: starts the session there', async ({ cleanup, launch, unique }) => {
  const network = await cluster.openNetwork(cleanup)
  // Without latencies, the main server would choose eu.
  network.delay(500, SERVERS.eu)
  // A busy machine can spoil a measurement, but a client that ignores latency fails every time.
  const game = await eventually('us is measured as the nearest region', async () => {
    const candidate = launch()
    const { regions } = await candidate.call('connect', { urls: [network.url] })
    expect(regions).toEqual(['us', 'eu'])
    return candidate
  })
  expect(await game.call('start', { user_id: unique })).toMatchObject({ region: 'us' })
  await game.event('connection')
  expect(network.sockets()[0]).toMatchObject({ server: SERVERS.us })
})

scenario('[CLIENT-1501] Distant region: is in a ticket right after connecting', async ({ cleanup, join }) => {
  // On a busy machine, the wait for us can time out, but a client that does not wait fails every time.
  await eventually('the match starts in us', async () => {
    const network = await cluster.openNetwork(cleanup)
    network.delay(110, SERVERS.us)
    // This opponent prefers us, which ranks last unless the player's ticket has it too.
    const request = { queue: 'duel', pool: randomUUID() }
    await fetch(`${cluster.url}/game/players/${randomUUID()}/ticket`, {
      method: 'PUT',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ ...request, latencies_ms: { eu: 50_000, us: 1 } }),
    })

    const player = await join(network.url)
    const { match_id: matchId } = await player.call('play', request)
    const { region } = await cluster.get(`matches/${matchId}`)
    return region === 'us'
  })
})

scenario('[SITE-30] Dead first address: refuses connections', async (context) => {
  await expectStart(context, [`http://127.0.0.1:${await freePorts(1)}`, cluster.url])
})

scenario('[SITE-30] Dead first address: accepts connections and never responds', async (context) => {
  const silent = createServer((socket) => socket.on('error', () => {}).resume())
  await once(silent.listen(0, '127.0.0.1'), 'listening')
  context.cleanup.defer(() => void silent.close())
  await expectStart(context, [`http://127.0.0.1:${(silent.address() as AddressInfo).port}`, cluster.url])
})

scenario('[CLIENT-6] Lost response: a start creates one session', async ({ cleanup, join }) => {
  const network = await cluster.openNetwork(cleanup)
  network.loseResponse('/game/start')
  const { userId, sessionId } = await join(network.url)
  expect(network.requests().filter(({ path }) => path === '/game/start').length).toBeGreaterThan(1)
  expect(await cluster.get(`sessions?user_id=${userId}`)).toMatchObject({
    sessions: [{ session_id: sessionId }],
  })
})

scenario(
  '[CLIENT-480, CLIENT-481] Idle player: pings often only in a match, and does not poll for 9 s',
  async (context) => {
    const { cleanup, unique: pool } = context
    const idle = await joinThroughProxy(context)
    const playing = await joinThroughProxy(context)
    const opponent = await cluster.startOpponent(cleanup)
    await Promise.all([playing.player.call('play', { queue: 'duel', pool }), opponent.play('duel', { pool })])

    const startMs = performance.now()
    idle.network.pongs = playing.network.pongs = 0
    await sleep(9_000)
    await eventually(
      'pings are over twice as frequent in a match',
      () => playing.network.pongs > 2 * idle.network.pongs + 1,
    )

    expect(idle.network.pongs).toBeLessThanOrEqual(Math.ceil((performance.now() - startMs) / 4_500))
    expect(playing.network.requests(startMs).filter(({ path }) => path.endsWith('/ticket'))).toEqual([])
    return `${playing.network.pongs} pings in a match, ${idle.network.pongs} outside`
  },
)

const DAMAGE: Record<string, (network: FaultyProxy) => void> = {
  'is reset': (network) => network.drop(),
  'is cut in the middle of a message': (network) => network.cutNextFrame(),
  'goes silent': (network) => network.silence(),
}

for (const [what, damage] of Object.entries(DAMAGE))
  scenario(`[CLIENT-2] Broken connection: ${what}, and the pending score is saved`, async (context) => {
    const { network, player } = await joinThroughProxy(context)
    damage(network)
    for (const score of [1, 2, 3]) await player.call('score', { score, metadata: { team: 'red' } })
    await player.event('connection', ({ status }) => status === 'reconnecting')
    expect(await player.save(4)).toBe(true)
    expect(await cluster.get(`players/${player.userId}`)).toMatchObject({
      score: 4,
      metadata: { team: 'red' },
    })
    expect(player.history).toEqual(['live', 'reconnecting', 'live'])
  })

scenario('[CLIENT-2] Server closes every socket at once: backs off for 3 s', async (context) => {
  const { network, player } = await joinThroughProxy(context)
  const startMs = performance.now()
  network.closeSocketsAfter(0)
  network.drop()
  await sleep(3_000)
  network.closeSocketsAfter(undefined)
  const sockets = network.sockets(startMs)
  // The shortest backoffs allow 4 sockets in the first 500 ms, or 6 if one socket lasts long enough to reset them.
  expect(sockets.filter(({ atMs }) => atMs < startMs + 500).length).toBeLessThanOrEqual(6)
  expect(await player.save(1)).toBe(true)
  return `${sockets.length} sockets`
})

scenario(
  '[CLIENT-14] Server closes every socket after 0.6 s: keeps to the retry budget for 12 s',
  async (context) => {
    const { network, player } = await joinThroughProxy(context)
    const startMs = performance.now()
    // Each socket lasts long enough to reset the backoff, so only the budget limits the attempts.
    network.closeSocketsAfter(600)
    network.drop()
    await sleep(12_000)
    await player.waitFor('a second socket', () => network.sockets(startMs)[1])
    network.closeSocketsAfter(undefined)
    const sockets = network.sockets(startMs).length
    expect(sockets).toBeLessThanOrEqual(retryBudget(performance.now() - startMs))
    expect(await player.save(1)).toBe(true)
    return `${sockets} sockets`
  },
)
