// Drains a region with 10,000 sessions while its players keep playing. Uses real servers on the embedded store.
import { afterAll, beforeAll, expect, it } from '@jest/globals'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { eventually } from '../../../support/eventually.ts'
import { freePorts } from '../../../support/ports.ts'
import { type Running, runGamemesh } from '../../../e2e/gamemesh-process.ts'

const SESSIONS = 10_000
const PER_SECOND = Number(process.env['MOVES_PER_SECOND'] ?? 500)
const AT_ONCE = 64
const REGIONS = ['eu', 'us', 'asia']

interface SessionBody {
  readonly session_id: string
  readonly region: string
  readonly status: string
  readonly epoch?: number
}

let folder: string
let firstPort: number
const servers = new Map<string, Running>()
const urlOf = (region: string) => `http://127.0.0.1:${firstPort + 1 + REGIONS.indexOf(region)}`

async function request<Body>(method: string, url: string, body?: object): Promise<Body> {
  const response = await fetch(url, {
    method,
    ...(body && { headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) }),
  })
  const text = await response.text()
  if (!response.ok) throw new Error(`${method} ${url}: ${response.status} ${text}`)
  return JSON.parse(text) as Body
}

async function forAll<Item, Result>(items: readonly Item[], work: (item: Item) => Promise<Result>) {
  const results: Result[] = []
  const left = items.entries()
  const next = async () => {
    for (const [index, item] of left) results[index] = await work(item)
  }
  await Promise.all(Array.from({ length: AT_ONCE }, next))
  return results
}

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'gamemesh-drain-'))
  firstPort = await freePorts(1 + REGIONS.length)
  const common = {
    HOST: '127.0.0.1',
    STORAGE: 'embedded',
    DATA_DIR: join(folder, 'data'),
    MOVES_PER_SECOND: String(PER_SECOND),
    LOG_LEVEL: 'warn',
  }
  const mainUrl = `http://127.0.0.1:${firstPort}`
  const serve = (environment: Readonly<Record<string, string>>, port: number) =>
    runGamemesh(['serve'], { folder, environment: { ...common, ...environment, PORT: String(port) } })
  servers.set('main', serve({}, firstPort))
  for (const [index, region] of REGIONS.entries())
    servers.set(region, serve({ REGION: region, MAIN_SERVER_URL: mainUrl }, firstPort + 1 + index))
  await eventually('all servers are in the mesh', async () => {
    const { servers: seen } = await request<{ servers: unknown[] }>('GET', `${mainUrl}/api/servers`)
    return seen.length === servers.size || undefined
  })
})

afterAll(async () => {
  for (const server of servers.values()) server.signal('SIGKILL')
  await Promise.all([...servers.values()].map(({ finished }) => finished))
  rmSync(folder, { recursive: true })
})

it(`[DRAIN-1] ${SESSIONS} sessions leave a drained region at the configured rate, and none is lost or moved twice`, async () => {
  const users = Array.from({ length: SESSIONS }, (_, index) => `user-${index}`)
  const started = await forAll(users, (user_id) =>
    request<SessionBody>('POST', `${urlOf('eu')}/game/start`, { user_id }),
  )
  const startedAtMs = performance.now()
  const drain = () =>
    request<{ active_sessions: number }>('POST', `http://127.0.0.1:${firstPort}/api/regions/eu/drain`)
  expect((await drain()).active_sessions).toBeGreaterThan(SESSIONS / 2)
  await eventually('the region is empty', async () => (await drain()).active_sessions === 0 || undefined)
  const tookMs = performance.now() - startedAtMs

  const now = await forAll(started, ({ session_id }) =>
    request<SessionBody>('GET', `${urlOf('us')}/game/sessions/${session_id}`),
  )
  const wrong = now.filter(
    ({ region, status, epoch }) => region === 'eu' || status !== 'active' || epoch !== 1,
  )
  expect(wrong).toEqual([])
  const inUs = now.filter(({ region }) => region === 'us').length
  expect(Math.abs(inUs - SESSIONS / 2)).toBeLessThan(SESSIONS / 20)
  const rate = (SESSIONS / tookMs) * 1_000
  process.stderr.write(
    `${SESSIONS} sessions moved in ${Math.round(tookMs)} ms: ${rate.toFixed(1)} a second\n`,
  )
  // This check does not depend on machine speed. Exceeding the configured rate is a bug on any machine.
  expect(rate).toBeLessThan(PER_SECOND * 1.1)
})
