// Guests flood a region that is far from Cassandra. `npm run bench -- contention distant` times the honest moves.
import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, beforeEach, expect, it } from '@jest/globals'
import { WebSocket } from 'ws'
import { callApi } from '#support/call-api.ts'
import { emptyKeyspace, testHosts, type TestKeyspace } from '#support/cassandra/keyspaces.ts'
import { DistantRegion, type Player } from '#support/distant-region/distant-region.ts'
import { FLOODS, reopenMatches, repeat, runFlood, watchPlayers } from '#support/distant-region/floods.ts'
import { eventually } from '#support/eventually.ts'

const FLOOD_MS = 20_000
const MOVE_INTERVAL_MS = 1_000
/**
 * On a busy machine, a flood also saturates the server's CPU. The server then rejects spectators on purpose, with one
 * of these limits (MATCH-783, LOAD-1742).
 */
const SATURATION_LIMITS = ['request_queue', 'newcomers']

let keyspace: TestKeyspace
let region: DistantRegion
let honest: Player
/** The last version that the honest player has seen. */
let stateVersion = 0

beforeAll(async () => {
  keyspace = await emptyKeyspace()
  region = await DistantRegion.start({
    storeEnv: keyspace.env,
    cassandraHost: testHosts()[0] ?? '',
    stateKib: 128,
  })
  honest = await region.addAccount('ann')
})
beforeEach(() => region.server.waitUntilReady())
afterAll(async () => {
  await region[Symbol.asyncDispose]()
  await keyspace.drop()
})

/** Like a client, the player has one move in flight. Load must only delay such a move, so it gets a single attempt. */
async function playUntil(stop: AbortSignal): Promise<void> {
  while (!stop.aborted) {
    const move = { move: 'grow', state_version: stateVersion, update_id: randomUUID() }
    const [{ status, text, body }] = await Promise.all([
      callApi(region.server, `POST /game/matches/${honest.matchId}/moves`, move, honest.token),
      sleep(MOVE_INTERVAL_MS),
    ])
    if (status !== 200) throw new Error(`The honest player's move was rejected: ${text}`)
    stateVersion = body.state_version
  }
}

for (const flood of FLOODS)
  it(`[LOAD-27] a distant server stays healthy and serves others while ${flood.guestCount} guests ${flood.name}`, async () => {
    using stack = new DisposableStack()
    const { server, guests } = region
    const logStart = server.log().length
    const stop = stack.adopt(new AbortController(), (controller) => controller.abort())
    const watcher = await region.openSocket(honest, stack)
    const flooding = runFlood(region, flood, stop.signal)
    const readiness = repeat(500, stop.signal, async () => (await callApi(server, 'GET /ready')).status)
    const expectNoAlarm = () =>
      expect(
        server
          .log()
          .slice(logStart)
          .match(/.*(is unhealthy|clocks were paused).*/g),
      ).toBeNull()

    // The flood lasts until the honest player has been served.
    await playUntil(AbortSignal.timeout(FLOOD_MS))
    expectNoAlarm()

    const seen = new Set<string>()
    let hasMatch = false
    watcher.on('message', (data: Buffer) => {
      const { type, players = [] } = JSON.parse(data.toString())
      for (const { id } of players) seen.add(id)
      hasMatch ||= type === 'match'
    })
    watchPlayers(watcher, guests.slice(0, 20))
    await eventually('the watcher gets every score', () => seen.size === 20)
    reopenMatches(watcher, [honest.matchId])
    await eventually('the watcher gets the match', () => hasMatch)
    const spectate = () =>
      callApi(server, `GET /game/matches/${honest.matchId}/public`, undefined, honest.token)
    await eventually('a spectator gets the match, unless the server is saturated', async () => {
      const { status, body } = await spectate()
      return status === 200 || SATURATION_LIMITS.includes(body.limit)
    })
    stop.abort()
    await eventually('a spectator gets the match', async () => (await spectate()).status === 200)

    const { outcomes, socketStates } = await flooding
    expect(socketStates).toEqual(new Set([flood.closesSocket ? WebSocket.CLOSED : WebSocket.OPEN]))
    expect(outcomes).toContain(flood.outcome ?? 200)
    expect(new Set(await readiness)).toEqual(new Set([200]))
    expectNoAlarm()
  })

it('[LOAD-27] a server is unhealthy while only the connections of its checks work', async () => {
  await eventually('both connections of the checks are known', async () => {
    await callApi(region.server, 'GET /ready')
    return (await region.link.countCheckConnections()) === 2
  })

  await region.link.cutDataConnections()
  await eventually('eu is unhealthy', async () =>
    (await callApi(region.server, 'GET /ready')).text.includes('unhealthy'),
  )

  await region.link.acceptConnections()
  await eventually('a move is applied', async () => (await region.move(honest)) === 200)
})
