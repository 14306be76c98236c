// Faults that affect a whole cluster. Each scenario starts its own.
import { setTimeout as sleep } from 'node:timers/promises'
import { expect } from '@jest/globals'
import { Cluster, DUEL, NO_PROCESSES, retryBudget } from '#support/conformance/cluster.ts'
import { type Context, scenario } from './scenario.ts'

const STALL_MS = 15_000

const startCluster = ({ together, cleanup }: Context, processes?: string[]) =>
  together(async () => cleanup.use(await Cluster.start({ duel: DUEL }, processes)))

scenario(
  '[CLIENT-2, CLIENT-3, CLIENT-16] Killed region: relocates once and keeps the latest score',
  async (context) => {
    const cluster = await startCluster(context)
    const player = await context.join(cluster.url, { region: 'eu' })
    expect(player.region).toBe('eu')
    let score = 0
    const playing = setInterval(() => void player.call('score', { score: ++score }), 20)
    try {
      await context.together(() => cluster.kill('eu'))
      await player.event('moved')
      // This must resolve even though new scores keep arriving.
      expect(await player.call('saved')).toBe(true)
    } finally {
      clearInterval(playing)
    }
    expect(await player.call('saved')).toBe(true)
    expect(await cluster.get(`players/${player.userId}`)).toMatchObject({ score })
    expect(await cluster.get(`sessions/${player.sessionId}`)).toMatchObject({
      region: 'us',
      status: 'active',
    })
    expect(player.history).toContain('reconnecting')
    expect(player.events('connection').at(-1)).toEqual({ status: 'live' })
    expect(player.events('moved')).toHaveLength(1)
  },
)

scenario(
  '[CLIENT-2, CLIENT-3] Frozen region: an idle player notices, reports the region and relocates',
  async (context) => {
    const cluster = await startCluster(context)
    const network = await cluster.openNetwork(context.cleanup)
    const player = await context.join(network.url, { region: 'eu' })
    await context.together(() => cluster.freeze('eu'))
    const frozenAtMs = performance.now()
    expect(await player.event('moved')).toMatchObject({ from: 'eu', to: 'us' })
    const seconds = (performance.now() - frozenAtMs) / 1_000
    expect(await player.save(2)).toBe(true)
    expect(await cluster.get(`players/${player.userId}`)).toMatchObject({ score: 2 })
    const queries = network.sockets().map(({ path }) => new URL(path, network.url).searchParams)
    expect(queries.find((query) => query.get('unreachable') === 'eu')?.get('nearest')).toContain('us')
    return `${seconds.toFixed(1)} s`
  },
)

scenario('[CLIENT-3] Drained region: relocates without an interruption', async (context) => {
  const cluster = await startCluster(context, NO_PROCESSES)
  const player = await context.join(cluster.url, { region: 'eu' })
  await context.together(() => fetch(`${cluster.url}/api/regions/eu/drain`, { method: 'POST' }))
  await player.event('moved')
  expect(await player.save(6)).toBe(true)
  expect(player.history).toEqual(['live', 'eu -> us'])
})

scenario(
  '[CLIENT-13, CLIENT-14] Stalled store: adds little load for 15 s, and loses no write',
  async (context) => {
    const { cleanup, together, unique: pool } = context
    const cluster = await startCluster(context, NO_PROCESSES)
    const network = await cluster.openNetwork(cleanup)
    const player = await context.join(network.url)
    const opponent = await cluster.startOpponent(cleanup)
    const [, match] = await Promise.all([
      player.call('play', { queue: 'duel', pool }),
      opponent.play('duel', { pool }),
    ])
    await player.save(1)

    const resume = await together(() => cluster.stallStore())
    const stalledAtMs = performance.now()
    const writes = Promise.all([player.save(2), player.call('append', { item: 'once' })])
    writes.catch(() => {})
    await sleep(STALL_MS)
    const sockets = network.sockets(stalledAtMs).length
    const requests = network.requests(stalledAtMs)
    const probes = requests.filter(({ path }) => path === '/game/regions').length
    const storeRequests = requests.length - probes
    const budget = retryBudget(performance.now() - stalledAtMs)
    expect(await cluster.get(`players/${player.userId}`)).toMatchObject({ score: 1 })
    await together(resume)

    // The first attempt of the update is free.
    expect(sockets + storeRequests).toBeLessThanOrEqual(budget + 1)
    expect(probes).toBeLessThanOrEqual(sockets + storeRequests)
    expect((await writes)[0]).toBe(true)
    expect(await cluster.get(`players/${player.userId}`)).toMatchObject({ score: 2 })
    expect(await cluster.get(`matches/${match.id}`)).toMatchObject({ state: ['once'] })
    return `${sockets} sockets, ${storeRequests} requests, ${probes} probes`
  },
)

scenario('[LOBBY-760] Rematch: both players request it, and a server is killed', async (context) => {
  const { cleanup, join, together, unique: pool } = context
  const cluster = await startCluster(context)
  const player = await join(cluster.url, { region: 'eu' })
  const session = await cluster.startOpponent(cleanup)
  const [opponent] = await Promise.all([
    session.play('duel', { pool }),
    player.call('play', { queue: 'duel', pool }),
  ])
  await player.call('end')

  await together(() => {})
  const requests = [player.call('rematch'), opponent.rematch()] as const
  // The first response from either server shows that the requests are in flight.
  await Promise.race(requests)
  cluster.kill('eu')

  const [accepted, next] = await Promise.all(requests)
  expect(accepted).toMatchObject({ match_id: next.id })
  await player.waitFor('the start', () => player.events('started').length === 2 && next.status === 'running')
})
