import { afterAll, beforeAll, expect, it } from '@jest/globals'
import request from 'supertest'
import type { BeforeStart } from '#src/backend/index.ts'
import { InProcessCluster, waitForRegions } from '#support/cluster.ts'
import { httpError } from '#support/http-error.ts'

const servers = new InProcessCluster({}, { expectsErrors: true })
/** The regions whose hook ran, by user. */
const calls = new Map<string, string[]>()
const urls: Record<string, string> = {}

const beforeStart: BeforeStart = ({ userId, region }) => {
  calls.set(userId, [...(calls.get(userId) ?? []), region])
  const [kind, status] = userId.split('-')
  if (kind === 'banned') throw httpError(Number(status), 'this account is banned', { 'retry-after': '60' })
  if (kind === 'unlucky' && region === 'eu') throw 'the ban list is unreachable'
}

const start = (userId: string, at = 'main') =>
  request(urls[at] ?? '')
    .post('/game/start')
    .send({ user_id: userId, region: 'eu' })

beforeAll(async () => {
  const main = await servers.addServer({}, { beforeStart })
  urls['main'] = main.url
  for (const REGION of ['eu', 'us']) {
    const { url } = await servers.addServer({ REGION, MAIN_SERVER_URL: main.url }, { beforeStart })
    urls[REGION] = url
  }
  await waitForRegions(main.url, ['eu', 'us'])
})

afterAll(() => servers.close())

it('[EXT-2] the hook runs once, in the region that executes the start request', async () => {
  expect((await start('ann').expect(201)).body.region).toBe('eu')
  expect(calls.get('ann')).toEqual(['eu'])
})

it('[EXT-2] a start request that is sent directly to a region does not bypass the hook', async () => {
  await start('banned-403-direct', 'us').expect(403)
})

it('[EXT-2] main relays every 4xx response without trying another region', async () => {
  const statuses = [400, 401, 403, 404, 409, 429, 451]
  const users = statuses.flatMap((status) => ['a', 'b', 'c'].map((name) => `banned-${status}-${name}`))
  const responses = await Promise.all(users.map((user) => start(user)))
  for (const [index, { status, headers, body }] of responses.entries()) {
    const user = users[index] ?? ''
    expect(user).toContain(`-${status}-`)
    expect(body).toMatchObject({ code: 'rejected', status, detail: 'this account is banned' })
    expect(headers['retry-after']).toBe('60')
    expect(calls.get(user)).toEqual(['eu'])
  }
})

it('[EXT-2] main tries the next region when a hook throws, and keeps using the first region for other requests', async () => {
  for (let index = 0; index < 8; index++) {
    const user = `unlucky-${index}`
    expect((await start(user).expect(201)).body.region).toBe('us')
    expect(calls.get(user)).toEqual(['eu', 'us'])
  }
  expect((await start('bob').expect(201)).body.region).toBe('eu')
})
