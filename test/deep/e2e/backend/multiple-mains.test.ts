// Two main servers and two regions that share only a store. Heartbeats are sent once an hour, so any faster discovery
// must come from the mesh and the registry.
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { ProcessCluster } from '../../../support/cluster.ts'
import { eventually } from '../../../support/eventually.ts'
import { freePorts } from '../../../support/ports.ts'
import type { ServerProcess } from '../../../support/server-process.ts'

const NAMES = ['main', 'main2', 'eu', 'us'] as const
type Name = (typeof NAMES)[number]

const cluster = new ProcessCluster({ REGISTER_INTERVAL_SECONDS: '3600' })
let firstPort: number
const servers = new Map<Name, ServerProcess>()

function urlOf(name: Name, path = ''): string {
  return `http://127.0.0.1:${firstPort + NAMES.indexOf(name)}${path}`
}

async function serve(name: Name): Promise<void> {
  const isMain = name.startsWith('main')
  const server = await cluster.addServer({
    PORT: String(firstPort + NAMES.indexOf(name)),
    ...(!isMain && { REGION: name, MAIN_SERVER_URL: urlOf('main') }),
  })
  servers.set(name, server)
}

async function regionsAt(name: Name): Promise<string[]> {
  const { regions } = (await (await fetch(urlOf(name, '/api/regions'))).json()) as {
    regions: { region: string; status: string }[]
  }
  return regions.map(({ region, status }) => `${region} ${status}`)
}

async function untilSeen(name: Name, wanted: string): Promise<void> {
  await eventually(`${name} sees ${wanted}`, async () => (await regionsAt(name)).includes(wanted))
}

async function post(name: Name, path: string, body: object, headers: Record<string, string> = {}) {
  const response = await fetch(urlOf(name, path), {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...headers },
    body: JSON.stringify(body),
  })
  return { status: response.status, body: (await response.json()) as { session_id: string; region: string } }
}

beforeAll(async () => {
  firstPort = await freePorts(NAMES.length)
  await serve('main')
  await Promise.all((['eu', 'us'] as const).map(serve))
  await untilSeen('main', 'eu available')
  await untilSeen('main', 'us available')
  await serve('main2')
})

afterAll(() => cluster.close())

describe('several main servers', () => {
  it('[DISC-1] a second main server on the same store discovers the regions', async () => {
    await Promise.all([untilSeen('main2', 'eu available'), untilSeen('main2', 'us available')])
    expect((await post('main2', '/game/start', { user_id: 'ann', region: 'us' })).body.region).toBe('us')
  })

  it('an idempotency key returns the same session through every main server', async () => {
    const key = { 'idempotency-key': 'once' }
    const first = await post('main', '/game/start', { user_id: 'bob' }, key)
    const again = await post('main2', '/game/start', { user_id: 'bob' }, key)
    expect([first.status, again.status]).toEqual([201, 200])
    expect(again.body).toEqual(first.body)
  })

  it('[DISC-2] both main servers detect a killed region long before its next heartbeat, and detect its restart immediately', async () => {
    await servers.get('us')?.kill()
    await Promise.all([untilSeen('main', 'us unavailable'), untilSeen('main2', 'us unavailable')])
    await serve('us')
    await Promise.all([untilSeen('main', 'us available'), untilSeen('main2', 'us available')])
  })

  it('[DISC-5] an unresponsive region is unavailable until it responds again', async () => {
    servers.get('us')?.freeze()
    await Promise.all([untilSeen('main', 'us unavailable'), untilSeen('main2', 'us unavailable')])
    expect((await post('main2', '/game/start', { user_id: 'dora', region: 'us' })).body.region).toBe('eu')
    servers.get('us')?.resume()
    await Promise.all([untilSeen('main', 'us available'), untilSeen('main2', 'us available')])
  })

  it('GET /api/servers returns the same list on every server, even after a main server is killed', async () => {
    await servers.get('main')?.kill()
    for (const name of ['main2', 'eu', 'us'] as const)
      await eventually(`${name} has lost the first main`, async () => {
        const { servers: listed } = (await (await fetch(urlOf(name, '/api/servers'))).json()) as {
          servers: { base_url: string; status: string }[]
        }
        const alive = listed.filter(({ status }) => status === 'alive').map(({ base_url: url }) => url)
        return alive.length === 3 && !alive.includes(urlOf('main'))
      })
    expect((await post('main2', '/game/start', { user_id: 'cem', region: 'eu' })).body.region).toBe('eu')
    await serve('main')
    await Promise.all([untilSeen('main', 'eu available'), untilSeen('main', 'us available')])
  })
})
