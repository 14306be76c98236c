// Two real servers of one region behind a real main.
import { afterAll, beforeAll, expect, it } from '@jest/globals'
import { InProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'

const CAPACITY = 20

interface Listed {
  readonly instance: string
  readonly capacity: number
  readonly active_sessions: number
}

const cluster = new InProcessCluster({ REGISTER_INTERVAL_SECONDS: '0.5' })
let mainUrl: string
/** The number of start requests that each server has executed. */
const starts = { a: 0, b: 0 }

async function post<Body>(path: string, body: object): Promise<Body> {
  const response = await fetch(`${mainUrl}${path}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  })
  expect(response.ok).toBe(true)
  return (await response.json()) as Body
}

async function start(user: number): Promise<string> {
  return (await post<{ region: string }>('/game/start', { user_id: `user-${user}` })).region
}

async function listed(): Promise<Listed[]> {
  return ((await (await fetch(`${mainUrl}/api/regions`)).json()) as { regions: Listed[] }).regions
}

beforeAll(async () => {
  mainUrl = (await cluster.addServer()).url
  const regional = { REGION: 'eu', MAIN_SERVER_URL: mainUrl, REGION_CAPACITY: String(CAPACITY) }
  for (const INSTANCE_ID of ['a', 'b'] as const)
    await cluster.addServer({ ...regional, INSTANCE_ID }, { beforeStart: () => void starts[INSTANCE_ID]++ })
  await eventually('main knows both servers', async () => (await listed()).length === 2)
  // Until they are in the mesh, a pause of three heartbeats would make them unavailable.
  await eventually(
    'both servers are in the mesh',
    async () => (await (await fetch(`${mainUrl}/api/servers`)).text()).match(/"region":"eu"/g)?.length === 2,
  )
})

afterAll(() => cluster.close())

it('[PLC-6] two servers share the start requests, sessions and capacity of their region', async () => {
  for (let user = 0; user < 2 * CAPACITY - 4; user++) expect(await start(user)).toBe('eu')
  expect(starts).toEqual({ a: CAPACITY - 2, b: CAPACITY - 2 })

  // A count that overlaps a write sees that session twice, so the last slots may be free only after the next count.
  let user = 2 * CAPACITY
  for (let slot = 0; slot < 4; slot++)
    await eventually('a free slot is used', async () => (await start(++user)) === 'eu')
  const full = await eventually('main knows all sessions', async () => {
    const regions = await listed()
    const sum = regions.reduce((total, { active_sessions: active }) => total + active, 0)
    return sum === 2 * CAPACITY ? regions : undefined
  })
  expect(full).toMatchObject([
    { instance: 'a', capacity: CAPACITY, active_sessions: CAPACITY },
    { instance: 'b', capacity: CAPACITY, active_sessions: CAPACITY },
  ])
  expect(await start(2 * CAPACITY)).toBe('main')
})

it('[PLC-14] the placement explanation names the full servers', async () => {
  const reason = 'full: 40 of 40 sessions in the region'
  expect(await post('/api/placement/explain', { user_id: 'new' })).toEqual({
    policy: 'first',
    ranked: [],
    excluded: ['a', 'b'].map((instance) => ({ region: 'eu', instance, reason })),
  })
})
