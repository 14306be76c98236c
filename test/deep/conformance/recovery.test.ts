// A match with rules during and after an outage of its only server.
import { setTimeout as sleep } from 'node:timers/promises'
import { expect } from '@jest/globals'
import type { FaultyProxy } from '#support/e2e/faulty-proxy.ts'
import { isMoveResponse } from '#support/e2e/websocket-frames.ts'
import { eventually } from '#support/eventually.ts'
import { SECRET_RULES } from '#support/queues.ts'
import type { View } from '#support/secret-rules.ts'
import { Cluster, DUEL, NO_PROCESSES, retryBudget } from '#support/conformance/cluster.ts'
import { type Context, expectEarlyRetry, type Player, scenario } from './scenario.ts'

const DOWNTIME_MS = 5_000
const MIN_PROBE_INTERVAL_MS = 600
const GRACE_MS = 5_000

const QUEUES = { duel: { ...DUEL, rules: SECRET_RULES } }

const startCluster = ({ together, cleanup }: Context, processes?: string[]) =>
  together(async () => cleanup.use(await Cluster.startMainOnly(QUEUES, processes)))

async function startMatch({ cleanup, join, unique: pool }: Context, cluster: Cluster) {
  const network = await cluster.openNetwork(cleanup)
  const [player, opponent] = await Promise.all([join(network.url), cluster.startOpponent(cleanup)])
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

/** Returns the time from the command to the second copy of a move. */
async function moveDuringStall(context: Context): Promise<number> {
  // Each client has its own server, because only one of them may need another measurement.
  const cluster = context.cleanup.use(await Cluster.startMainOnly(QUEUES))
  const { network, player } = await startMatch(context, cluster)
  await eventually('the clock runs', () => isClockRunning(player))

  const resume = await cluster.stallStore()
  await eventually('the clock stands still', async () => !(await isClockRunning(player)))
  await eventually('the client reports the pause', () => player.call('paused'))

  // The first copy hangs, so only the sign of recovery can trigger another copy before the timeout.
  network.editMessages((message) => (isMoveResponse(message) ? undefined : message))
  const sentAtMs = performance.now()
  const move = player.call('move', { move: 'mine' })
  await player.waitFor('the first copy', () => network.moves[0])
  await resume()
  await move
  const delayMs = Number(network.moves[1]?.atMs) - sentAtMs
  network.editMessages(undefined)

  await eventually('the clock runs again', () => isClockRunning(player))
  expect(Number(await player.call('now'))).toBeLessThan(Date.now() - GRACE_MS)
  await expectOneMove(player)
  expect(await isClockRunning(player)).toBe(false)
  expect(await player.call('paused')).toBe(false)
  return delayMs
}

scenario(
  '[MATCH-280, MATCH-281] Stalled store: stops the match clock, and resends a move after the recovery',
  (context) => expectEarlyRetry(context, moveDuringStall),
)

scenario(
  '[MATCH-281, MATCH-282] Restarted server: is probed while it is down, and receives the pending move',
  async (context) => {
    const cluster = await startCluster(context)
    const { network, player } = await startMatch(context, cluster)
    // Some HTTP libraries repeat a request on their own if a proxy closes the connection without a response.
    network.isBadGateway = true
    await context.together(() => cluster.kill('main'))
    await player.event('connection', ({ status }) => status === 'reconnecting')
    const killedAtMs = performance.now()
    const move = player.call('move', { move: 'mine' })
    await sleep(DOWNTIME_MS)
    await player.waitFor('a third probe', () => requestsTo(network, '/regions', killedAtMs)[2])

    await context.together(() => cluster.restart('main'))
    network.isBadGateway = false
    const recoveredAtMs = performance.now()
    await player.waitFor('a reconnect', () => player.history.at(-1) === 'live')
    const reconnect = secondsSince(recoveredAtMs)
    await move
    const measurement = `socket ${reconnect}, move ${secondsSince(recoveredAtMs)}`

    const elapsedMs = performance.now() - killedAtMs
    const probes = requestsTo(network, '/regions', killedAtMs).length
    const attempts = network.sockets(killedAtMs).length + requestsTo(network, '/moves').length
    // The move's first attempt, the socket after the probe, and the resend are free.
    const maxAttempts = retryBudget(elapsedMs) + 3
    expect(attempts).toBeLessThanOrEqual(maxAttempts)
    // An attempt can have a probe of its own, or send one instead of opening a socket.
    expect(probes).toBeLessThanOrEqual(elapsedMs / MIN_PROBE_INTERVAL_MS + maxAttempts)
    await expectOneMove(player)
    return measurement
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
