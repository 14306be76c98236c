import { expect, it } from '@jest/globals'
import { GOOD_LINKS } from '#src/lab/simulator/world/links.ts'
import { HEALTHY_DATABASE } from '#support/simulation/fleet/database/faults.ts'
import { randomPlan } from '#support/simulation/fleet/fleet-plan.ts'
import { createServers, NO_STUDIO } from '#support/simulation/fleet/fleet-server.ts'
import { FleetWorld } from '#support/simulation/fleet/fleet-world.ts'
import { SimProcess } from '#support/simulation/world/sim-process.ts'
import { SimSocket } from '#support/simulation/world/sim-socket.ts'
import { testQueues } from '#support/memory-matches.ts'

const HOME = 'region0'
const FALLBACK = 'region1'

/** Starts sessions in the home region, connects their players to the fallback region, and drains the home region. */
async function displacePlayers(userIds: readonly string[]) {
  const world = new FleetWorld(1, {
    ...randomPlan(1, 0),
    sessionSettings: { policy: 'resume', ttlMs: 0 },
    regionCount: 2,
    skewMs: 0,
    links: GOOD_LINKS,
    database: HEALTHY_DATABASE,
  })
  const { scheduler, network } = world
  const players = new SimProcess('players', scheduler)
  const regionByUser = new Map<string, string>()
  const advance = (ms: number) => scheduler.runUntil(scheduler.nowMs + ms)
  const playersIn = (region: string) => userIds.filter((userId) => regionByUser.get(userId) === region)

  const send = async (method: 'POST' | 'PUT' | 'DELETE', host: string, path: string, body?: object) => {
    const response = await network.client(players).send({
      method,
      url: `http://${host}:8080${path}`,
      headers: { 'content-type': 'application/json' },
      ...(body && { body: JSON.stringify(body) }),
      signal: new AbortController().signal,
      maxResponseBytes: 100_000,
    })
    return JSON.parse(response.body)
  }
  const join = async (userId: string) => {
    const { session_id: id } = await send('POST', HOME, '/game/start', { user_id: userId })
    const url = new URL(`http://${FALLBACK}:8080/game/sessions/${id}/live`)
    const message = (text: string) => {
      const { type, region } = JSON.parse(text)
      if (type === 'session') regionByUser.set(userId, region)
    }
    return new SimSocket(network, world.random(id), players, url, { opened() {}, message, closed() {} })
  }

  const queues = testQueues({ name: 'duel' })
  for (const server of createServers(world, {}, { ...NO_STUDIO, queues })) server.start()
  await advance(5_000)
  for (const userId of userIds) void join(userId)
  await advance(5_000)
  void send('POST', 'main', `/api/regions/${HOME}/drain`)
  await advance(10_000)

  const undrain = () => void send('DELETE', 'main', `/api/regions/${HOME}/drain`)
  return { advance, send, playersIn, undrain }
}

it('[DRAIN-483, DRAIN-485] players return after a drain has ended, at most 20 per second', async () => {
  const userIds = Array.from({ length: 200 }, (_, index) => `player-${index}`)
  const { advance, playersIn, undrain } = await displacePlayers(userIds)
  await advance(30_000)
  undrain()
  await advance(30_000)
  expect(playersIn(FALLBACK)).toEqual(userIds)

  for (let seconds = 1; seconds <= 40; seconds++) {
    await advance(1_000)
    expect(playersIn(HOME).length).toBeLessThanOrEqual(20 * seconds)
  }
  expect(playersIn(HOME)).toEqual(userIds)
})

it('[DRAIN-484] a player returns only outside a queue, lobby or match', async () => {
  const tickets = { waiting: { pool: 'alone' }, host: { lobby: 'new' }, ann: {}, ben: {} }
  const { advance, send, playersIn, undrain } = await displacePlayers(['idle', ...Object.keys(tickets)])
  for (const [userId, fields] of Object.entries(tickets))
    void send('PUT', FALLBACK, `/game/players/${userId}/ticket`, { queue: 'duel', number: 1, ...fields })

  undrain()
  await advance(55_000)
  expect(playersIn(HOME)).toEqual(['idle'])

  void send('DELETE', FALLBACK, '/game/players/waiting/ticket?number=1')
  await advance(25_000)
  expect(playersIn(HOME)).toEqual(['idle', 'waiting'])
})
