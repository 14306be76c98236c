// Real server processes, with authentication off and on.
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { setTimeout } from 'node:timers/promises'
import { eventually } from '../../support/eventually.ts'
import { freePorts } from '../../support/ports.ts'
import { type Running, runGamemesh } from '../gamemesh-process.ts'

const PLAYER_KEY = 'the secret of the login service 01'
const HEARTBEAT_SECONDS = 0.1

describe.each([
  ['an open', {}],
  ['a protected', { PLAYER_KEY }],
])('in %s cluster', (_kind, access) => {
  const common = { STORAGE: 'embedded', HOST: '127.0.0.1', ...access }
  const running: Running[] = []
  let folder: string
  let mainPort: number
  let regionPort: number
  /** The operator's token. An open cluster needs none. */
  let headers: Record<string, string>

  beforeEach(async () => {
    folder = mkdtempSync(join(tmpdir(), 'gamemesh-registration-'))
    mainPort = await freePorts(2)
    regionPort = mainPort + 1
    headers = { 'content-type': 'application/json' }
    if (!('PLAYER_KEY' in access)) return
    const { stdout } = await runGamemesh(['token', 'ann'], { folder, environment: common }).finished
    headers['authorization'] = `Bearer ${stdout.trim()}`
  })

  afterEach(async () => {
    for (const server of running) server.signal('SIGKILL')
    await Promise.all(running.splice(0).map(({ finished }) => finished))
    rmSync(folder, { recursive: true })
  })

  async function serve(port: number, variables: Record<string, string> = {}): Promise<Running> {
    const environment = { ...common, PORT: String(port), ...variables }
    const server = runGamemesh(['serve'], { folder, environment })
    running.push(server)
    await eventually(
      'the server is ready',
      async () => (await fetch(`http://127.0.0.1:${port}/ready`)).ok || undefined,
    )
    return server
  }

  const serveRegion = (variables: Record<string, string>) =>
    serve(regionPort, {
      REGION: 'eu',
      MAIN_SERVER_URL: `http://127.0.0.1:${mainPort}`,
      REGISTER_INTERVAL_SECONDS: String(HEARTBEAT_SECONDS),
      ...variables,
    })

  const send = (port: number, method: string, path: string, body: object) =>
    fetch(`http://127.0.0.1:${port}${path}`, { method, headers, body: JSON.stringify(body) })

  const errorsOf = (server: Running) =>
    server
      .written()
      .stdout.split('\n')
      .filter((line) => line.includes('"level":"error"'))

  it('[ACC-15] a regional server with its own store logs one error that says what to do', async () => {
    await serve(mainPort)
    const eu = await serveRegion({ DATA_DIR: 'other' })
    await eventually('eu logs an error', () => errorsOf(eu)[0])
    await setTimeout(10 * HEARTBEAT_SECONDS * 1000)
    expect(errorsOf(eu).map((line) => JSON.parse(line))).toMatchObject([
      {
        message: expect.stringContaining("does not share the main server's store"),
        remedy: expect.stringContaining('DATA_DIR'),
      },
    ])
  })

  it('[MATCH-48, HBT-1] a region accepts tickets before main starts, and then registers without an error', async () => {
    writeFileSync(join(folder, 'queues.json'), '{"duel":{"teams":2,"team_size":1}}')
    const eu = await serveRegion({ MATCH_QUEUES: 'queues.json' })
    expect((await send(regionPort, 'PUT', '/game/players/ann/ticket', { queue: 'duel' })).status).toBe(201)
    await serve(mainPort)
    await eventually('eu registers', () => /"registered with the main server/.exec(eu.written().stdout)?.[0])
    expect(errorsOf(eu)).toEqual([])
  })

  it('[DISC-3, PLC-7] a third-party server that registers only its region and URL receives start requests, without placement hints', async () => {
    const received: unknown[] = []
    const respond = async (request: IncomingMessage, response: ServerResponse) => {
      received.push([request.url, await json(request)])
      const session = {
        session_id: request.headers['gamemesh-session-id'],
        user_id: 'bob',
        region: 'asia',
        started_at: new Date().toISOString(),
        status: 'active',
      }
      response
        .writeHead(201, { 'content-type': 'application/json', connection: 'close' })
        .end(JSON.stringify(session))
    }
    await using asia = createServer((request, response) => void respond(request, response))
    await Promise.all([once(asia.listen(regionPort, '127.0.0.1'), 'listening'), serve(mainPort)])
    const registration = { region: 'asia', base_url: `http://127.0.0.1:${regionPort}` }
    expect((await send(mainPort, 'POST', '/api/regions/register', registration)).status).toBe(200)
    const start = { user_id: 'bob', region: 'asia' }
    const started = await send(mainPort, 'POST', '/game/start', {
      ...start,
      latencies_ms: { asia: 20 },
      location: { latitude: 1, longitude: 2 },
      unknown: 1,
    })
    expect([started.status, await started.json()]).toEqual([201, expect.objectContaining(start)])
    expect(received).toEqual([['/game/start', start]])
  })
})
