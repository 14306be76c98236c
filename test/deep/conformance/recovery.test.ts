// A match with rules during and after an outage of its only server.
import { setTimeout as sleep } from 'node:timers/promises'
import { expect } from '@jest/globals'
import { ATTEMPT_TIMEOUT_MS } from '#src/client/http.ts'
import type { FaultyProxy, ProxiedRequest } from '#support/e2e/faulty-proxy.ts'
import { eventually } from '#support/eventually.ts'
import { SECRET_RULES } from '#support/queues.ts'
import type { View } from '#support/secret-rules.ts'
import { Cluster, DUEL, NO_PROCESSES, retryBudget } from '#support/conformance/cluster.ts'
import { startLogin } from './login.ts'
import { type Context, type Player, scenario, TIMER_SLACK_MS } from './scenario.ts'

const DOWNTIME_MS = 5_000
/** Without `queued` messages, a client would abandon its attempt sooner. */
const QUEUED_MS = 7_500
const MIN_PROBE_INTERVAL_MS = 600
/** The backoff starts below that interval. */
const EARLY_PROBES = 5
const GRACE_MS = 5_000

const QUEUES = { duel: { ...DUEL, rules: SECRET_RULES } }

const startCluster = ({ together, cleanup }: Context, processes?: string[]) =>
  together(async () => cleanup.use(await Cluster.startMainOnly(QUEUES, processes)))

async function startMatch({ cleanup, join, unique: pool }: Context, cluster: Cluster, tokenUrl?: string) {
  const network = await cluster.openNetwork(cleanup)
  const [player, opponent] = await Promise.all([
    join(network.url, { token_url: tokenUrl }),
    cluster.startOpponent(cleanup),
  ])
  await Promise.all([player.call('play', { queue: 'duel', pool }), opponent.play('duel', { pool })])
  return { network, player }
}

async function isClockRunning(player: Player): Promise<boolean> {
  const beforeMs = await player.call('now')
  await sleep(100)
  return (await player.call('now')) !== beforeMs
}

async function expectOneMove(player: Player): Promise<void> {
  await player.call('move', { move: { outcome: { result: 'over' } } })
  await player.event('match_ended')
  const view = player.events('change').at(-1)?.['state'] as View
  // The second move is the one that ended the match.
  expect(view.events.filter((event) => event.startsWith('move'))).toHaveLength(2)
}

const requestsTo = (network: FaultyProxy, pathEnd: string, sinceMs?: number) =>
  network.requests(sinceMs).filter(({ path }) => path.endsWith(pathEnd))
const secondsSince = (startMs: number) => `${((performance.now() - startMs) / 1_000).toFixed(1)} s`

scenario(
  '[MATCH-280, MATCH-281] Stalled store: stops the match clock, and applies a move after the recovery',
  async (context) => {
    const cluster = await startCluster(context)
    const { network, player } = await startMatch(context, cluster)
    await eventually('the clock runs', () => isClockRunning(player))

    const resume = await context.together(() => cluster.stallStore())
    await eventually('the clock stands still', async () => !(await isClockRunning(player)))
    await eventually('the client reports the pause', () => player.call('paused'))

    const move = player.call('move', { move: 'mine' })
    await player.waitFor('the first copy', () => network.moves[0])
    await context.together(resume)
    await move

    await eventually('the clock runs again', () => isClockRunning(player))
    expect(Number(await player.call('now'))).toBeLessThan(Date.now() - GRACE_MS)
    await expectOneMove(player)
    expect(await isClockRunning(player)).toBe(false)
    expect(await player.call('paused')).toBe(false)
  },
)

scenario(
  '[MATCH-282, CLIENT-15, CLIENT-1300, CLIENT-1400] Restarted server: admits one waiting socket, which carries the pending move',
  async (context) => {
    const cluster = await startCluster(context)
    // The server ignores the token, but a client must not resend the move while it waits for one.
    const tokenUrl = await startLogin(context.cleanup, () => 'any.token.works')
    const { network, player } = await startMatch(context, cluster, tokenUrl)
    // Some HTTP libraries repeat a request on their own if a proxy closes the connection without a response.
    network.isBadGateway = true
    await context.together(() => cluster.kill('main'))
    await player.event('connection', ({ status }) => status === 'reconnecting')
    const killedAtMs = performance.now()
    const move = player.call('move', { move: 'mine' })
    await sleep(DOWNTIME_MS)
    await player.waitFor('a third probe', () => requestsTo(network, '/regions', killedAtMs)[2])
    const knownDownAtMs = performance.now()

    await context.together(() => cluster.restart('main'))
    // A `clock` message could justify a resend.
    network.editMessages((message) => (message['type'] === 'clock' ? undefined : message))
    network.queueSockets()
    network.isBadGateway = false
    const recoveredAtMs = performance.now()
    const connectionsBefore = network.count
    await player.waitFor('an attempt', () => network.sockets(recoveredAtMs)[0])
    const reconnect = secondsSince(recoveredAtMs)
    const maxProbes = (performance.now() - killedAtMs) / MIN_PROBE_INTERVAL_MS + EARLY_PROBES

    await sleep(QUEUED_MS)
    expect(player.history).toEqual(['live', 'reconnecting'])
    expect(network.sockets(knownDownAtMs)).toHaveLength(1)
    expect(network.requests(knownDownAtMs)).toEqual(requestsTo(network, '/regions', knownDownAtMs))
    expect(requestsTo(network, '/regions', killedAtMs).length).toBeLessThanOrEqual(maxProbes)
    expect(requestsTo(network, '/moves').length).toBeLessThanOrEqual(retryBudget(knownDownAtMs - killedAtMs))
    // The running server gets one probe and one socket.
    expect(network.count - connectionsBefore).toBeLessThanOrEqual(2)

    network.admitSockets()
    await move
    await expectOneMove(player)
    expect(network.moves.map(({ transport }) => transport)).toEqual(['socket', 'socket'])
    return `attempt after ${reconnect}`
  },
)

/** The first change breaks the socket, and the second leaves an attempt or a probe without a response forever. */
async function changeNetworkTwice(context: Context, cluster: Cluster, hanging: 'attempt' | 'probe') {
  const { network, player } = await startMatch(
    { ...context, unique: `${context.unique}-${hanging}` },
    cluster,
  )
  const droppedAtMs = performance.now()
  const attempts = () => network.sockets(droppedAtMs)
  const probes = () => requestsTo(network, '/regions', droppedAtMs)

  network.drop()
  if (hanging === 'attempt') {
    network.hangNext('/live')
  } else {
    network.hangNext('/regions')
    network.isBadGateway = true
    await player.waitFor('a probe', () => probes()[0])
    network.isBadGateway = false
  }
  await player.waitFor('a reconnect', () => player.history.join() === 'live,reconnecting,live')
  const measurement = `${hanging} ${secondsSince(droppedAtMs)}`

  const isBeforeTimeout = ({ atMs }: ProxiedRequest) =>
    atMs < droppedAtMs + ATTEMPT_TIMEOUT_MS - TIMER_SLACK_MS
  expect(attempts().filter(isBeforeTimeout).length).toBeLessThanOrEqual(1)
  expect(probes().filter(isBeforeTimeout).length).toBeLessThanOrEqual(1)
  // However the attempt has failed, the next one begins with a probe.
  expect(probes()).not.toEqual([])
  await player.call('move', { move: 'mine' })
  await expectOneMove(player)
  return measurement
}

scenario(
  '[CLIENT-2, CLIENT-1300] Network changes twice: returns although an attempt or a probe hangs',
  async (context) => {
    const cluster = await startCluster(context, NO_PROCESSES)
    const measurements = await Promise.all([
      changeNetworkTwice(context, cluster, 'attempt'),
      changeNetworkTwice(context, cluster, 'probe'),
    ])
    return measurements.join(', ')
  },
)

scenario(
  '[OPS-721] Restored backup: ends with a reason, and a new start resumes the match',
  async (context) => {
    const cluster = await startCluster(context)
    const { network, player } = await startMatch(context, cluster)
    await player.call('move', { move: 'kept' })
    const restore = await context.together(() => cluster.backUp())

    await player.call('move', { move: 'lost' })
    const latecomer = await context.join(cluster.url)
    const search = latecomer.call('play', { queue: 'duel', pool: latecomer.userId })
    search.catch(() => {})
    await context.together(restore)

    expect(await latecomer.event('ended')).toEqual({ reason: 'restored' })
    await expect(search).rejects.toMatchObject({ code: 'session_ended' })
    expect(await player.event('ended')).toEqual({ reason: 'restored' })
    await expect(player.call('move', { move: 'stale' })).rejects.toMatchObject({ code: 'session_ended' })

    const resumed = await context.join(network.url, { user_id: player.userId })
    await resumed.event('match')
    // A reconnect within the new generation must not look like another restore.
    network.drop()
    await resumed.waitFor('a reconnect', () => resumed.history.filter((now) => now === 'live').length > 1)
    await expectOneMove(resumed)
  },
)

scenario('[LIVE-5] Session erased while offline: ends with a reason', async (context) => {
  const cluster = await startCluster(context, NO_PROCESSES)
  const { network, player } = await startMatch(context, cluster)
  network.isBadGateway = true
  network.drop()

  const erasure = await fetch(`${cluster.url}/api/users/${player.userId}`, { method: 'DELETE' })
  expect(erasure.ok).toBe(true)
  network.isBadGateway = false

  expect(await player.event('ended')).toEqual({ reason: 'not_found' })
})
