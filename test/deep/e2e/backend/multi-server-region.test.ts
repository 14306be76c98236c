// Two real servers of one region behind a real main.
import { afterAll, beforeAll, expect, it } from '@jest/globals'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { eventually } from '../../../support/eventually.ts'
import { freePorts } from '../../../support/ports.ts'
import { type Running, runGamemesh } from '../../../e2e/gamemesh-process.ts'

const CAPACITY = 20

interface Listed {
  readonly instance: string
  readonly capacity: number
  readonly active_sessions: number
}

let folder: string
let mainUrl: string
const servers = new Map<string, Running>()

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

/** Counts the starts in the server's log. */
function startsAt(name: string): number {
  return (
    servers
      .get(name)
      ?.written()
      .stdout.match(/"path":"\/game\/start"/g)?.length ?? 0
  )
}

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'gamemesh-region-'))
  const port = await freePorts(3)
  mainUrl = `http://127.0.0.1:${port}`
  const common = { HOST: '127.0.0.1', STORAGE: 'embedded', DATA_DIR: join(folder, 'data') }
  const regional = { REGION: 'eu', MAIN_SERVER_URL: mainUrl, REGISTER_INTERVAL_SECONDS: '0.5' }
  const environments = {
    main: {},
    a: { ...regional, INSTANCE_ID: 'a', REGION_CAPACITY: String(CAPACITY) },
    b: { ...regional, INSTANCE_ID: 'b', REGION_CAPACITY: String(CAPACITY) },
  }
  for (const [index, [name, environment]] of Object.entries(environments).entries())
    servers.set(
      name,
      runGamemesh(['serve'], {
        folder,
        environment: { ...common, ...environment, PORT: String(port + index) },
      }),
    )
  await eventually('main knows both servers', async () => (await listed()).length === 2 || undefined)
})

afterAll(async () => {
  for (const server of servers.values()) server.signal('SIGKILL')
  await Promise.all([...servers.values()].map(({ finished }) => finished))
  rmSync(folder, { recursive: true })
})

it('[PLC-6] two servers share the start requests, sessions and capacity of their region', async () => {
  for (let user = 0; user < 2 * CAPACITY - 4; user++) expect(await start(user)).toBe('eu')
  expect(
    await eventually('these starts are logged', () => {
      const logged = [startsAt('a'), startsAt('b')] as const
      return logged[0] + logged[1] === 2 * CAPACITY - 4 ? logged : undefined
    }),
  ).toEqual([CAPACITY - 2, CAPACITY - 2])
  // A count that overlaps a write sees that session twice, so the last slots may be free only after the next count.
  let user = 2 * CAPACITY
  for (let slot = 0; slot < 4; slot++)
    await eventually('a free slot is used', async () => (await start(++user)) === 'eu' || undefined)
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
  const why = 'full: 40 of 40 sessions in the region'
  expect(await post('/api/placement/explain', { user_id: 'new' })).toEqual({
    policy: 'first',
    ranked: [],
    excluded: ['a', 'b'].map((instance) => ({ region: 'eu', instance, why })),
  })
})
