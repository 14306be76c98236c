// A real main that accepts no sessions, in front of two real regions with a capacity.
import { afterAll, beforeAll, expect, it } from '@jest/globals'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { eventually } from '../../../support/eventually.ts'
import { freePorts } from '../../../support/ports.ts'
import { type Running, runGamemesh } from '../../../e2e/gamemesh-process.ts'

const CAPACITY = 20

let folder: string
let mainPort: number
let servers: Running[] = []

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
  folder = mkdtempSync(join(tmpdir(), 'gamemesh-capacity-'))
  mainPort = await freePorts(3)
  const common = { HOST: '127.0.0.1', STORAGE: 'embedded', DATA_DIR: join(folder, 'data') }
  const regional = {
    MAIN_SERVER_URL: `http://127.0.0.1:${mainPort}`,
    REGION_CAPACITY: String(CAPACITY),
    REGISTER_INTERVAL_SECONDS: '1',
  }
  const roles = [
    { MAIN_ACCEPTS_SESSIONS: 'false' },
    { ...regional, REGION: 'eu' },
    { ...regional, REGION: 'us' },
  ]
  servers = roles.map((role, index) =>
    runGamemesh(['serve'], { folder, environment: { ...common, ...role, PORT: String(mainPort + index) } }),
  )
  await eventually(
    'both regions register',
    () =>
      servers
        .slice(1)
        .every((server) => server.written().stdout.includes('registered with the main server')) || undefined,
  )
})

afterAll(async () => {
  for (const server of servers) server.signal('SIGKILL')
  await Promise.all(servers.map(({ finished }) => finished))
  rmSync(folder, { recursive: true })
})

it('[PLC-15, PLC-16] regions stay within their capacity in a burst, resume sessions when full, and reuse freed slots', async () => {
  const euPort = mainPort + 1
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
