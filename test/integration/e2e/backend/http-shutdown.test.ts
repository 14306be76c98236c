import { describe, expect, it } from '@jest/globals'
import { problemDocument } from '#src/backend/schemas/problem.ts'
import { Wire } from '#support/e2e/http-wire.ts'
import { serveFake } from '#support/e2e/fake-server.ts'

const GRACE_MS = 60_000
const START =
  'POST /game/start HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: 15\r\n\r\n{"user_id":"u"}'

describe('a server that is shutting down', () => {
  /** A server with a start in flight, which completes when `finish` is called. */
  async function busyServer(requests = 1) {
    const busy = await serveFake()
    const respond = busy.fakes.handleStart
    let finish: () => void = () => {}
    const gate = new Promise<void>((resolve) => {
      finish = resolve
    })
    const started = new Promise<void>((resolve) => {
      busy.fakes.handleStart = async (call) => {
        resolve()
        await gate
        return respond(call)
      }
    })
    const connection = new Wire(busy.server.port).write(START.repeat(requests))
    await started
    return { ...busy, connection, finish }
  }

  it('[HTTP-37] lets requests finish, closes their connections, and rejects new connections', async () => {
    const { server: stopping, connection, finish } = await busyServer()
    const silent = new Wire(stopping.port)
    await new Promise((resolve) => silent.socket.once('connect', resolve))
    const closed = stopping.close(GRACE_MS)
    await silent.closed
    const rejected = new Wire(stopping.port)
    await rejected.closed
    expect(rejected.received).toBe('')
    finish()
    const [response] = await connection.responses()
    expect([response?.status, response?.headers['connection']]).toEqual([201, 'close'])
    await closed
  })

  it('[HTTP-37] finishes the pipelined requests that have already arrived', async () => {
    const { server: stopping, connection, finish } = await busyServer(3)
    const closed = stopping.close(GRACE_MS)
    finish()
    await closed
    expect(await connection.responses(3)).toMatchObject([
      { status: 201 },
      { status: 201 },
      { status: 201, headers: { connection: 'close' } },
    ])
  })

  it('[HTTP-37] does not run pipelined requests after it has aborted their connection', async () => {
    const { server: stopping, fakes: services, connection, finish } = await busyServer(3)
    const closed = stopping.close(0)
    await connection.responses()
    finish()
    await closed
    expect(await connection.responses(3)).toMatchObject([{ status: 503 }])
    expect(services.starts).toHaveLength(1)
  })

  it('[HTTP-37] responds with 503 to requests that outlast the grace period', async () => {
    const { server: stopping, connection, finish } = await busyServer()
    await stopping.close(50)
    const [response] = await connection.responses()
    expect(response).toMatchObject({ status: 503, headers: { 'content-type': 'application/problem+json' } })
    expect(problemDocument.parse(JSON.parse(response?.body ?? '')).code).toBe('shutting_down')
    finish()
  })
})
