// Real servers, with authentication off and on. The region is a process, so that the tests can read its log.
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals'
import { once } from 'node:events'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { json } from 'node:stream/consumers'
import { setTimeout } from 'node:timers/promises'
import { InProcessCluster, ProcessCluster, type Settings } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { freePorts } from '#support/ports.ts'
import { DUEL_QUEUES } from '#support/queues.ts'
import type { ServerProcess } from '#support/server-process.ts'

const PLAYER_KEY = 'the secret of the login service 01'
const HEARTBEAT_SECONDS = 0.1

describe.each([
  ['an open', {}],
  ['a protected', { PLAYER_KEY }],
])('in %s cluster', (_kind, access) => {
  let cluster: InProcessCluster
  let processes: ProcessCluster
  let mainPort: number
  let regionPort: number
  /** The operator's token. An open cluster needs none. */
  let headers: Record<string, string>

  beforeEach(async () => {
    cluster = new InProcessCluster(access)
    processes = new ProcessCluster(cluster.environment({ LOG_LEVEL: 'info' }))
    mainPort = await freePorts(2)
    regionPort = mainPort + 1
    headers = { 'content-type': 'application/json' }
    if ('PLAYER_KEY' in access) headers['authorization'] = `Bearer ${await cluster.operatorToken()}`
  })

  afterEach(async () => {
    await processes.close()
    await cluster.close()
  })

  const serveMain = () => cluster.addServer({ PORT: String(mainPort) })

  const serveRegion = (variables: Settings) =>
    processes.addServer({
      PORT: String(regionPort),
      REGION: 'eu',
      MAIN_SERVER_URL: `http://127.0.0.1:${mainPort}`,
      REGISTER_INTERVAL_SECONDS: String(HEARTBEAT_SECONDS),
      ...variables,
    })

  const send = (port: number, method: string, path: string, body: object) =>
    fetch(`http://127.0.0.1:${port}${path}`, { method, headers, body: JSON.stringify(body) })

  const errorsOf = (server: ServerProcess) =>
    server
      .log()
      .split('\n')
      .filter((line) => line.includes('"level":"error"'))

  it('[ACC-15] a regional server with its own store logs one error that says what to do', async () => {
    await serveMain()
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
    const eu = await serveRegion({ MATCH_QUEUES: DUEL_QUEUES })
    expect((await send(regionPort, 'PUT', '/game/players/ann/ticket', { queue: 'duel' })).status).toBe(201)
    await serveMain()
    await eventually('eu registers', () => /"registered with the main server/.exec(eu.log())?.[0])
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
    await Promise.all([once(asia.listen(regionPort, '127.0.0.1'), 'listening'), serveMain()])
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
