// A real main that accepts no sessions, in front of two real regions with a capacity.
import { afterAll, beforeAll, expect, it } from '@jest/globals'
import { InProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'

const CAPACITY = 20

const cluster = new InProcessCluster({ REGISTER_INTERVAL_SECONDS: '1' })
let mainPort: number
let euPort: number

async function post(port: number, path: string, body: object): Promise<Record<string, unknown>> {
  const response = await fetch(`http://127.0.0.1:${port}${path}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  })
  return { ...((await response.json()) as object), http: response.status }
}

const start = (port: number, user: unknown) => post(port, '/game/start', { user_id: user })

beforeAll(async () => {
  const limit = { REGION_CAPACITY: String(CAPACITY) }
  const main = await cluster.addServer({ MAIN_ACCEPTS_SESSIONS: 'false' })
  const eu = await cluster.addRegion(main, 'eu', limit)
  await cluster.addRegion(main, 'us', limit)
  mainPort = main.port
  euPort = eu.port
})

afterAll(() => cluster.close())

it('[PLC-15, PLC-16] regions stay within their capacity in a burst, resume sessions when full, and reuse freed slots', async () => {
  const responses = await Promise.all(
    Array.from({ length: 10 * CAPACITY }, (_, index) =>
      start(index % 4 ? mainPort : euPort, `user-${index}`),
    ),
  )
  const sessionsIn = (region: string) => responses.filter((response) => response['region'] === region)
  for (const region of ['eu', 'us']) expect(sessionsIn(region).length).toBeLessThanOrEqual(CAPACITY)

  // A count that overlaps a write sees that session twice, which can leave slots free until the next count.
  for (let late = 0; sessionsIn('eu').length + sessionsIn('us').length < 2 * CAPACITY; late++) {
    const created = await eventually('a free slot is used', async () => {
      const response = await start(mainPort, `late-${late}`)
      return response['http'] === 201 ? response : undefined
    })
    responses.push(created)
  }
  expect(await start(mainPort, 'new')).toMatchObject({ http: 503, code: 'no_region' })
  expect(await start(euPort, 'new')).toMatchObject({ http: 429, code: 'region_full' })

  const { session_id: sessionId, user_id: userId } = sessionsIn('eu')[0] ?? {}
  for (const port of [mainPort, euPort])
    expect(await start(port, userId)).toMatchObject({ http: 200, session_id: sessionId, region: 'eu' })

  await post(mainPort, '/game/exit', { session_id: sessionId })
  expect(await eventually('the slot is reused', async () => (await start(mainPort, 'new'))['region'])).toBe(
    'eu',
  )
})
