import { afterEach, describe, expect, it } from '@jest/globals'
import { once } from 'node:events'
import type { HttpServer } from '../../../src/platform/http/listen.ts'
import { serveFake } from './fake-server.ts'
import { Wire } from '../http-wire.ts'

const HEALTH = 'GET /health HTTP/1.1\r\nHost: x\r\n\r\n'
const START =
  'POST /game/start HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: 15\r\n\r\n{"user_id":"u"}'

const servers: HttpServer[] = []
const wires: Wire[] = []

/** Slow clients are not cut off while a test runs. */
async function serve(maxConnections: number) {
  const patience = { headersTimeoutMs: 60_000, requestTimeoutMs: 60_000, stalledMs: 60_000 }
  const { server, parts } = await serveFake({ ...patience, maxConnections })
  servers.push(server)
  return { port: server.port, parts }
}

function wire(port: number): Wire {
  const made = new Wire(port)
  wires.push(made)
  return made
}

afterEach(async () => {
  for (const { socket } of wires.splice(0)) socket.destroy()
  await Promise.all(servers.splice(0).map((server) => server.close(0)))
})

describe('when all connections are taken', () => {
  const HELD = {
    'that never spoke': '',
    'with half the headers of a request': 'GET /health HTTP/1.1\r\nHost: x\r\nA: ',
    'with half the body of a request': START.slice(0, -5),
    'that is kept alive after its answer': HEALTH,
  }

  async function holdAll(port: number, count: number, request: string): Promise<Wire[]> {
    const held: Wire[] = []
    for (let index = 0; index < count; index++) {
      const connection = wire(port).write(request)
      await (request === HEALTH ? connection.answers() : once(connection.socket, 'connect'))
      held.push(connection)
    }
    return held
  }

  it.each(Object.entries(HELD))(
    '[HTTP-38] others are served in the place of one %s',
    async (_what, request) => {
      const { port } = await serve(4)
      const [longest] = await holdAll(port, 4, request)
      for (let probe = 0; probe < 20; probe++) {
        expect((await wire(port).write(HEALTH).answers())[0]?.status).toBe(200)
        await longest?.closed
      }
    },
  )

  it('[HTTP-38] one whose answer is under way stays; if all are such, the new one is closed', async () => {
    const { port, parts } = await serve(2)
    const answerAtOnce = parts.startAnswer
    const begun = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
    const gate = Promise.withResolvers<void>()
    parts.startAnswer = async (call) => {
      begun[parts.starts.length - 1]?.resolve()
      await gate.promise
      return answerAtOnce(call)
    }
    const first = wire(port).write(START)
    await begun[0]?.promise
    await holdAll(port, 1, '')
    expect((await wire(port).write(HEALTH).answers())[0]?.status).toBe(200)
    const second = wire(port).write(START)
    await begun[1]?.promise
    const refused = wire(port)
    await refused.closed
    gate.resolve()
    for (const connection of [first, second]) expect((await connection.answers())[0]?.status).toBe(201)
  })
})
