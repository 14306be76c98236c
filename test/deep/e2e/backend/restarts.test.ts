import { afterEach, beforeEach, expect, it } from '@jest/globals'
import request from 'supertest'
import { ProcessCluster } from '../../../support/cluster.ts'
import { eventually } from '../../../support/eventually.ts'
import type { ServerProcess } from '../../../support/server-process.ts'

let cluster: ProcessCluster
let main: ServerProcess
let eu: ServerProcess

beforeEach(async () => {
  cluster = new ProcessCluster({ REGISTER_INTERVAL_SECONDS: '0.5' })
  main = await cluster.addServer()
  eu = await cluster.addRegion(main, 'eu')
})

afterEach(() => cluster.close())

function start({ url }: ServerProcess, region?: string, userId: string = crypto.randomUUID()) {
  return request(url).post('/game/start').send({ user_id: userId, region })
}

async function statusOf(name: string): Promise<string | undefined> {
  const { body } = await request(main.url).get('/api/regions')
  return body.regions.find(({ region }: { region: string }) => region === name)?.status
}

function waitForStatus(region: string, status: string) {
  return eventually(`${region} is ${status}`, async () => (await statusOf(region)) === status)
}

it('a region killed with kill -9 stops receiving new sessions, keeps its data, and rejoins after a restart', async () => {
  const us = await cluster.addRegion(main, 'us')
  const { body: session } = await start(main, 'us', 'ann').expect(201)

  await us.kill()
  expect((await start(main, 'us').expect(201)).body.region).toBe('eu')
  await start(main, undefined, 'ann').expect(200, session)
  await waitForStatus('us', 'unavailable')

  await cluster.addServer(us.env)
  await waitForStatus('us', 'available')
  await eventually('main uses us again', async () => (await start(main, 'us')).body.region === 'us')
})

it('a region keeps serving while main is down, and is available again after main restarts', async () => {
  await main.kill()
  await start(eu).expect(201)

  await cluster.addServer(main.env)
  await waitForStatus('eu', 'available')
})

it('[HBT-1] a region that shuts down gracefully exits with status 0, and another region or main takes over immediately', async () => {
  // A server is unavailable after three missed heartbeats. On a busy machine, its exit can take longer than three
  // short intervals.
  const us = await cluster.addRegion(main, 'us', { REGISTER_INTERVAL_SECONDS: '60' })

  expect(await us.stop()).toBe(0)
  expect(await statusOf('us')).toBe('draining')
  expect((await start(main, 'us')).body.region).toBe('eu')

  await eu.stop()
  expect((await start(main, 'eu')).body.region).toBe('main')
})
