import { afterEach, describe, expect, it } from '@jest/globals'
import { once } from 'node:events'
import { silentLogger } from '#src/base/logger-port.ts'
import { type HttpServer, listen, MAX_STARTS_PER_TURN } from '#src/platform/http/listen.ts'
import { serveFake } from '#support/e2e/fake-server.ts'
import { Wire } from '#support/e2e/http-wire.ts'

const HEALTH = 'GET /health HTTP/1.1\r\nHost: x\r\n\r\n'
const START =
  'POST /game/start HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: 15\r\n\r\n{"user_id":"u"}'

const servers: HttpServer[] = []
const wires: Wire[] = []

/** The timeouts are long enough that none fires during a test. */
async function serve(maxConnections: number) {
  const timeouts = { headersTimeoutMs: 60_000, requestTimeoutMs: 60_000, stalledMs: 60_000 }
  const { server, fakes } = await serveFake({ ...timeouts, maxConnections })
  servers.push(server)
  return { port: server.port, fakes }
}

function wire(port: number): Wire {
  const connection = new Wire(port)
  wires.push(connection)
  return connection
}

afterEach(async () => {
  for (const { socket } of wires.splice(0)) socket.destroy()
  await Promise.all(servers.splice(0).map((server) => server.close(0)))
})

it('starts only some of a burst of requests in each event loop turn', async () => {
  let startedInTurn = 0
  let mostInTurn = 0
  const server = await listen(
    (_request, response) => {
      if (startedInTurn++ === 0) setImmediate(() => (startedInTurn = 0))
      mostInTurn = Math.max(mostInTurn, startedInTurn)
      response.end()
    },
    { host: '127.0.0.1', port: 0, log: silentLogger },
  )
  servers.push(server)
  const burst = Array.from({ length: 3 * MAX_STARTS_PER_TURN }, () => wire(server.port))

  // The first round only opens the connections.
  for (const count of [1, 2]) await Promise.all(burst.map((each) => each.write(HEALTH).responses(count)))
  // The counter is reset during the next turn, after that turn's requests have started.
  expect(mostInTurn).toBeLessThanOrEqual(2 * MAX_STARTS_PER_TURN)
})

describe('at the connection limit', () => {
  const HELD = {
    'that has sent nothing': '',
    'with half the headers of a request': 'GET /health HTTP/1.1\r\nHost: x\r\nA: ',
    'with half the body of a request': START.slice(0, -5),
    'that is kept alive after its response': HEALTH,
    'whose request was rejected before its body was read': START.replace('/game/start', '/nothing'),
  }

  async function holdAll(port: number, count: number, request: string): Promise<Wire[]> {
    const held: Wire[] = []
    for (let index = 0; index < count; index++) {
      const connection = wire(port).write(request)
      await (request === HEALTH || request.includes('/nothing')
        ? connection.responses()
        : once(connection.socket, 'connect'))
      held.push(connection)
    }
    return held
  }

  it.each(Object.entries(HELD))('[HTTP-38] a new client replaces a connection %s', async (_what, request) => {
    const { port } = await serve(4)
    const [longest] = await holdAll(port, 4, request)
    for (let probe = 0; probe < 20; probe++) {
      expect((await wire(port).write(HEALTH).responses())[0]?.status).toBe(200)
      await longest?.closed
    }
  })

  it('[HTTP-38] a busy connection stays open, and the new connection is closed if all are busy', async () => {
    const { port, fakes } = await serve(2)
    const respond = fakes.handleStart
    const started = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
    const gate = Promise.withResolvers<void>()
    fakes.handleStart = async (call) => {
      started[fakes.starts.length - 1]?.resolve()
      await gate.promise
      return respond(call)
    }
    const first = wire(port).write(START)
    await started[0]?.promise
    await holdAll(port, 1, '')
    expect((await wire(port).write(HEALTH).responses())[0]?.status).toBe(200)
    const second = wire(port).write(START)
    await started[1]?.promise
    const rejected = wire(port)
    await rejected.closed
    gate.resolve()
    for (const connection of [first, second]) expect((await connection.responses())[0]?.status).toBe(201)
  })
})
