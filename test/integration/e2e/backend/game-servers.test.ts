import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, expect, it } from '@jest/globals'
import { Webhook } from 'standardwebhooks'
import supertest from 'supertest'
import type { AllocationRequest } from '#src/backend/matches/ports.ts'
import { InProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { allMatched, sendWithRetries, WaitingPlayer } from '#support/waiting-player.ts'

const SECRET = randomBytes(32).toString('base64')
const cluster = new InProcessCluster({ MATCH_WEBHOOK_SECRET: SECRET })
const calls: (AllocationRequest & { path: string | undefined })[] = []
const callsFor = (queue: string) => calls.filter((call) => call.queue === queue)
let url: string

/** Fails every attempt for the first match in the `flaky` queue, each time in a different way. */
const allocator = createServer((request, response) => {
  void text(request).then((body) => {
    const call = new Webhook(SECRET).verify(
      body,
      request.headers as Record<string, string>,
    ) as AllocationRequest
    calls.push({ ...call, path: request.url })
    if (call.match_id !== callsFor('flaky')[0]?.match_id)
      return response.end(JSON.stringify({ server: `server-${call.epoch}` }))
    if (call.epoch === 1) return response.writeHead(500).end()
    return call.epoch === 2 ? response.end('<html>') : response.destroy()
  })
})

beforeAll(async () => {
  await once(allocator.listen(0, '127.0.0.1'), 'listening')
  const queue = {
    teams: 2,
    team_size: 1,
    allocator: `http://127.0.0.1:${(allocator.address() as AddressInfo).port}/{region}`,
    allocator_timeout_seconds: 10,
    server_timeout_seconds: 3,
  }
  const settings = { MATCH_QUEUES: { flaky: queue, race: queue } }
  const main = await cluster.addServer(settings)
  for (const region of ['eu', 'us']) await cluster.addRegion(main, region, settings)
  url = main.url
})

afterAll(async () => {
  await cluster.close()
  allocator.close()
})

async function play(queue: string, players: readonly WaitingPlayer[]): Promise<void> {
  for (const player of players) await player.play({ queue, latencies_ms: { us: 10, eu: 40 } })
  await allMatched(players)
}

it('[MATCH-14] a failed allocation moves to the next region, and three failures requeue the tickets', async () => {
  using alice = await WaitingPlayer.connect([url])
  using bob = await WaitingPlayer.connect([url])
  await play('flaky', [alice, bob])

  const [{ match_id: failedId } = {}, , , next] = callsFor('flaky')
  expect(callsFor('flaky')).toMatchObject([
    { match_id: failedId, epoch: 1, region: 'us', path: '/us' },
    { match_id: failedId, epoch: 2, region: 'eu', path: '/eu' },
    { match_id: failedId, epoch: 3 },
    { match_id: expect.not.stringMatching(String(failedId)), epoch: 1 },
  ])
  for (const { userId, matches } of [alice, bob]) {
    const { join_token } = next?.teams.flat().find(({ user_id }) => user_id === userId) ?? {}
    expect([...matches.values()]).toMatchObject([
      { match_id: next?.match_id, server: 'server-1', join_token },
    ])
  }
})

it('[MATCH-16] a replaced game server gets 409 and cannot change the match state', async () => {
  using alice = await WaitingPlayer.connect([url])
  using bob = await WaitingPlayer.connect([url])
  await play('race', [alice, bob])
  const path = `/game/matches/${callsFor('race')[0]?.match_id}`
  const send = (epoch: number, method: 'get' | 'put' | 'post', action: string, body?: object) => {
    const request = supertest(url)[method](path + action)
    return request.auth(callsFor('race')[epoch - 1]?.server_token ?? '', { type: 'bearer' }).send(body)
  }
  await send(1, 'put', '/state', { state_version: 0, state: { laps: 1 } }).expect(200)

  const allocation = await eventually('the second allocation', async () => {
    await sendWithRetries('POST', `${url}${path}/unreachable`, { epoch: 1, user_id: alice.userId })
    return callsFor('race')[1]
  })
  expect(allocation).toMatchObject({ epoch: 2, state: { laps: 1 }, state_version: 1 })
  const replaced = await eventually('the second epoch is running', async () => {
    const { body } = await send(2, 'get', '')
    return body.server === 'server-2' ? body : undefined
  })

  const superseded = { status: 409, body: { code: 'superseded' } }
  for (const state_version of [0, 1, 2])
    expect(await send(1, 'put', '/state', { state_version, state: { laps: 99 } })).toMatchObject(superseded)
  expect(await send(1, 'post', '/end', { result: 'stale' })).toMatchObject(superseded)
  expect((await send(2, 'get', '')).body).toEqual(replaced)

  const { body: ended } = await send(2, 'post', '/end', { result: 'current' }).expect(200)
  expect(ended).toMatchObject({ status: 'ended', result: 'current' })
  expect(ended).not.toHaveProperty('state')
})
