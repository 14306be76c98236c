// Two main servers and two regions that share only a store. Heartbeats are sent once an hour, so any faster discovery
// must come from the mesh and the registry.
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, beforeEach, describe, expect, it } from '@jest/globals'
import { callApi } from '#support/call-api.ts'
import { ProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { freePorts } from '#support/ports.ts'
import type { ServerProcess } from '#support/server-process.ts'

const NAMES = ['main', 'main2', 'eu', 'us'] as const
type Name = (typeof NAMES)[number]

const cluster = new ProcessCluster({ REGISTER_INTERVAL_SECONDS: '3600', REQUEST_TIMEOUT_SECONDS: '60' })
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

/**
 * Waits until a start through main2 that prefers one region runs in the other.
 * A busy machine can hide a region briefly.
 */
async function untilPlaced(preferred: string, actual: string): Promise<void> {
  await eventually(`a session for ${preferred} starts in ${actual}`, async () => {
    const { body } = await post('main2', '/game/start', { user_id: crypto.randomUUID(), region: preferred })
    return body.region === actual
  })
}

async function untilBothSee(wanted: string): Promise<void> {
  await Promise.all([untilSeen('main', wanted), untilSeen('main2', wanted)])
}

beforeAll(async () => {
  firstPort = await freePorts(NAMES.length)
})

// Starts the servers, or those that the previous test has stopped.
beforeEach(async () => {
  for (const name of ['main', 'eu', 'us', 'main2'] as const)
    if (!servers.get(name)?.isRunning) await serve(name)
  for (const region of ['eu', 'us']) await untilBothSee(`${region} available`)
})

afterAll(() => cluster.close())

describe('several main servers', () => {
  it('[DISC-1] a second main server on the same store discovers the regions', () => untilPlaced('us', 'us'))

  it('an idempotency key returns the same session through every main server', async () => {
    const key = { 'idempotency-key': 'once' }
    const first = await post('main', '/game/start', { user_id: 'bob' }, key)
    const again = await post('main2', '/game/start', { user_id: 'bob' }, key)
    expect([first.status, again.status]).toEqual([201, 200])
    expect(again.body).toEqual(first.body)
  })

  it('[DISC-2] both main servers detect a killed region and its restart without a heartbeat, and its sessions survive', async () => {
    const { body: session } = await post('us', '/game/start', { user_id: 'ann' })

    await servers.get('us')?.kill()
    expect((await post('main', '/game/start', { user_id: 'cem', region: 'us' })).status).toBe(201)
    const found = await callApi({ url: urlOf('main') }, `GET /game/sessions/${session.session_id}`)
    expect(found.body).toEqual(session)
    await untilBothSee('us unavailable')

    await serve('us')
    await untilBothSee('us available')
    await untilPlaced('us', 'us')
  })

  it('[DISC-5] an unresponsive region is unavailable until it responds again', async () => {
    await eventually("us is frozen while it does not hold the store's lock", async () => {
      servers.get('us')?.freeze()
      const write = post('eu', '/game/start', { user_id: crypto.randomUUID() })
      if (await Promise.race([write, sleep(1_000)])) return true
      servers.get('us')?.resume()
      return false
    })
    await untilBothSee('us unavailable')
    await untilPlaced('us', 'eu')

    servers.get('us')?.resume()
    await untilBothSee('us available')
  })

  it('the other servers keep serving and list the same servers after a main server is killed', async () => {
    await servers.get('main')?.kill()
    expect((await post('eu', '/game/start', { user_id: 'dora' })).status).toBe(201)
    for (const name of ['main2', 'eu', 'us'] as const)
      await eventually(`${name} has lost the first main`, async () => {
        const { servers: listed } = (await (await fetch(urlOf(name, '/api/servers'))).json()) as {
          servers: { base_url: string; status: string }[]
        }
        const alive = listed.filter(({ status }) => status === 'alive').map(({ base_url: url }) => url)
        return alive.length === 3 && !alive.includes(urlOf('main'))
      })
    await untilPlaced('eu', 'eu')

    await serve('main')
    for (const region of ['eu', 'us']) await untilSeen('main', `${region} available`)
  })

  it('[HBT-1] a region that shuts down gracefully exits with status 0, and another region or main takes over', async () => {
    expect(await servers.get('us')?.stop()).toBe(0)
    await untilBothSee('us draining')
    await untilPlaced('us', 'eu')

    await servers.get('eu')?.stop()
    expect((await post('main', '/game/start', { user_id: 'eve', region: 'eu' })).body.region).toBe('main')
  })
})
