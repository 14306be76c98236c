// Real server processes that share one embedded store and communicate over real sockets.
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { sessionIdForKey } from '#src/backend/sessions/session.ts'
import { version } from '#src/platform/version.ts'
import { ProcessCluster, waitForRegions } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { freePorts } from '#support/ports.ts'
import type { ServerProcess } from '#support/server-process.ts'

interface Session {
  readonly session_id: string
  readonly user_id: string
  readonly region: string
  readonly started_at: string
  readonly status: string
}

// A forwarded start gets half of the timeout. By default, a pause of 2.5 s would thus send it to another region.
const cluster = new ProcessCluster({ REQUEST_TIMEOUT_SECONDS: '60' })
let mainPort: number
let users = 0
const servers = new Map<string, ServerProcess>()

function newUser(): string {
  users += 1
  return `user-${users}`
}

function portOf(name: string): number {
  return mainPort + ['main', 'eu', 'us'].indexOf(name)
}

function urlOf(name: string, path = ''): string {
  return `http://127.0.0.1:${portOf(name)}${path}`
}

async function serve(name: string): Promise<void> {
  const server = await cluster.addServer({
    PORT: String(portOf(name)),
    REGION: name,
    ...(name !== 'main' && { MAIN_SERVER_URL: urlOf('main') }),
  })
  servers.set(name, server)
}

function logOf(name: string): Record<string, unknown>[] {
  const lines = (servers.get(name)?.log() ?? '').split('\n').slice(0, -1)
  return lines.map((line) => JSON.parse(line))
}

async function post(name: string, path: string, body: object, headers: Record<string, string> = {}) {
  const response = await fetch(urlOf(name, path), {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...headers },
    body: JSON.stringify(body),
  })
  return { status: response.status, body: (await response.json()) as Session }
}

function start(name: string, body: object, headers?: Record<string, string>) {
  return post(name, '/game/start', body, headers)
}

beforeAll(async () => {
  mainPort = await freePorts(3)
  await Promise.all(['main', 'eu', 'us'].map(serve))
  await waitForRegions(urlOf('main'), ['eu', 'us'])
})

afterAll(() => cluster.close())

describe('main and its regions', () => {
  it('[UPG-140] report their version in the log, the metrics and the list of servers', async () => {
    const listed = await eventually('eu has every descriptor', async () => {
      const body = (await (await fetch(urlOf('eu', '/api/servers'))).json()) as { servers: object[] }
      return body.servers.filter((server) => 'region' in server).length === 3 && body.servers
    })
    const metrics = await (await fetch(urlOf('eu', '/metrics'))).text()

    expect(listed).toMatchObject(Array.from({ length: 3 }, () => ({ version: version() })))
    expect(metrics).toContain(`gamemesh_build_info{version="${version()}",server_region="eu"} 1`)
    expect(
      await eventually('the log line', () => logOf('eu').find((line) => line['message'] === 'serving')),
    ).toMatchObject({ version: version() })
  })

  it('main forwards a start request to the alphabetically first region', async () => {
    const user = newUser()
    const { status, body } = await start('main', { user_id: user })
    expect(status).toBe(201)
    expect(Object.keys(body)).toEqual(['session_id', 'user_id', 'region', 'started_at', 'status'])
    expect(body).toMatchObject({ user_id: user, region: 'eu', status: 'active' })
    expect(body.session_id).toMatch(/^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/)
  })

  it('main forwards a start request to the preferred region, and falls back if that region does not exist', async () => {
    expect((await start('main', { user_id: newUser(), region: 'us' })).body.region).toBe('us')
    expect((await start('main', { user_id: newUser(), region: 'mars' })).body.region).toBe('eu')
  })

  it('a start request sent directly to a region runs there, regardless of the preferred region', async () => {
    expect((await start('eu', { user_id: newUser(), region: 'us' })).body.region).toBe('eu')
  })

  it('[FWD-28] a forwarded start request runs on the server that receives it and is never forwarded again', async () => {
    const forwarded = { 'gamemesh-forwarded': 'asia' }
    for (const name of ['main', 'eu', 'us']) {
      const region = name === 'us' ? 'eu' : 'us'
      expect((await start(name, { user_id: newUser(), region }, forwarded)).body.region).toBe(name)
    }
  })

  it('[FWD-7] both servers log the request with the same request ID', async () => {
    const id = `trace-${newUser()}`
    await start('main', { user_id: newUser(), region: 'us' }, { 'X-Request-ID': id })
    for (const name of ['main', 'us']) {
      await eventually(`${name} logs ${id}`, () => logOf(name).find((line) => line['request_id'] === id))
    }
    expect(logOf('eu').some((line) => line['request_id'] === id)).toBe(false)
  })

  it('a second start request returns the first session on every server', async () => {
    const user = newUser()
    const first = await start('main', { user_id: user, region: 'us' })
    for (const name of ['main', 'eu', 'us']) {
      expect(await start(name, { user_id: user })).toEqual({ status: 200, body: first.body })
    }
  })

  it('[SES-2] 20 concurrent start requests from one user across all servers create one session', async () => {
    const user = newUser()
    const responses = await Promise.all(
      Array.from({ length: 20 }, (_, index) =>
        start(['main', 'eu', 'us'][index % 3] ?? 'main', { user_id: user }),
      ),
    )
    expect(new Set(responses.map(({ body }) => body.session_id)).size).toBe(1)
    expect(responses.filter(({ status }) => status === 201)).toHaveLength(1)
  })

  it('[SES-4] an idempotency key returns the same session on any server, even after the session ends', async () => {
    const user = newUser()
    const key = { 'Idempotency-Key': 'one-start' }
    const first = await start('main', { user_id: user, region: 'us' }, key)
    expect(first.status).toBe(201)
    expect(await start('eu', { user_id: user }, key)).toEqual({ status: 200, body: first.body })
    await post('eu', '/game/exit', { session_id: first.body.session_id })
    const after = await start('main', { user_id: user }, key)
    expect(after).toEqual({ status: 200, body: { ...first.body, status: 'exited' } })
  })

  it('[SES-3] an exit request returns the same response on every server, and the user can then start a new session', async () => {
    const user = newUser()
    const { body: session } = await start('eu', { user_id: user })
    const exits: Awaited<ReturnType<typeof post>>[] = []
    for (const name of ['main', 'us', 'eu'])
      exits.push(await post(name, '/game/exit', { session_id: session.session_id }))
    expect(exits[0]?.status).toBe(200)
    expect(Object.keys(exits[0]?.body ?? {})).toEqual(['session_id', 'user_id', 'exited_at', 'status'])
    expect(exits).toEqual(exits.map(() => exits[0]))
    const again = await start('main', { user_id: user })
    expect(again.status).toBe(201)
    expect(again.body.session_id).not.toBe(session.session_id)
  })

  it("a forwarded start request cannot use the ID of another user's session", async () => {
    const { body: session } = await start('eu', { user_id: newUser() })
    const forged = { 'gamemesh-forwarded': 'main', 'gamemesh-session-id': session.session_id }
    expect((await start('us', { user_id: newUser() }, forged)).status).toBe(409)
    const found = await fetch(urlOf('main', `/game/sessions/${session.session_id}`))
    expect(await found.json()).toEqual(session)
  })

  it("[HTTP-2] an attacker cannot claim the session ID that another user's idempotency key maps to", async () => {
    const victim = newUser()
    const id = sessionIdForKey(victim, 'first-game')
    const forged = { 'gamemesh-forwarded': 'main', 'gamemesh-session-id': id }
    for (const name of ['main', 'eu']) {
      expect((await start(name, { user_id: newUser() }, forged)).status).toBe(400)
    }
    const started = await start('main', { user_id: victim }, { 'Idempotency-Key': 'first-game' })
    expect(started).toMatchObject({ status: 201, body: { session_id: id, user_id: victim } })
  })

  it('[FWD-8] main never relays an invalid response from a region', async () => {
    const registration = { region: 'asia', base_url: `${urlOf('eu')}/health`, interval_seconds: 1 }
    expect((await post('main', '/api/regions/register', registration)).status).toBe(200)
    const { status, body } = await start('main', { user_id: newUser() })
    expect(status).toBe(201)
    expect(body.region).toBe('eu')
  })

  it('a regional server has no registry', async () => {
    const response = await post('eu', '/api/regions/register', {
      region: 'asia',
      base_url: 'http://localhost:1',
    })
    expect(response.status).toBe(404)
    expect((await fetch(urlOf('us', '/api/regions'))).status).toBe(404)
  })
})
