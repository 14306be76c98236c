import type { IncomingMessage, RequestListener } from 'node:http'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { afterEach, describe, expect, it } from '@jest/globals'
import { silentLogger } from '#src/base/logger-port.ts'
import { type HttpServer, listen } from '#src/platform/http/listen.ts'
import { Wire } from '#support/e2e/http-wire.ts'
import { eventually } from '#support/eventually.ts'

const GET = 'GET / HTTP/1.1\r\n'
const UPGRADE = 'Connection: Upgrade\r\nUpgrade: websocket\r\n'
const CHUNKED = 'POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n'
const LAST_CHUNK = '0\r\n\r\n'

const headers = (count: number) => 'a:\r\n'.repeat(count)
const chunk = (length: number) => `${length.toString(16)}\r\n${'x'.repeat(length)}\r\n`

let server: HttpServer
/** The requests that have reached the application, and those whose body has ended. */
let started: IncomingMessage[]
let completed: IncomingMessage[]

afterEach(() => server.close(0))

const listener: RequestListener = (request, response) => {
  started.push(request)
  request.resume().on('end', () => {
    completed.push(request)
    response.end()
  })
}

async function connect(): Promise<Wire> {
  started = []
  completed = []
  server = await listen(listener, {
    host: '127.0.0.1',
    port: 0,
    log: silentLogger,
    shouldUpgrade: () => true,
  })
  const wire = new Wire(server.port)
  wire.socket.setNoDelay()
  return wire
}

async function readProblem(wire: Wire): Promise<unknown> {
  const [response] = await wire.responses()
  return JSON.parse(response?.body || 'null')
}

describe('the number of headers', () => {
  it('[HTTP-1520] can be 100, and none is dropped', async () => {
    const wire = await connect()
    await wire.write(`${GET}${headers(99)}Last: 1\r\n\r\n`).responses()
    expect(completed[0]?.headers['last']).toBe('1')
  })

  it.each([
    ['101 headers', `${GET}${headers(101)}\r\n`],
    ['15,500 headers', `${GET}${headers(15_500)}\r\n`],
    ['101 headers in a WebSocket handshake', `${GET}${UPGRADE}${headers(99)}\r\n`],
    ['15,500 headers in a WebSocket handshake', `${GET}${UPGRADE}${headers(15_500)}\r\n`],
    ['101 trailers', `${CHUNKED}0\r\n${headers(101)}\r\n`],
    ['15,500 trailers', `${CHUNKED}0\r\n${headers(15_500)}\r\n`],
  ])('[HTTP-1520] gets an error that names the limit: %s', async (_what, request) => {
    const wire = await connect()
    expect(await readProblem(wire.write(request))).toMatchObject({
      status: 431,
      code: 'headers_too_large',
      detail: expect.stringContaining('at most 100'),
    })
    expect(completed).toEqual([])
  })
})

describe('a body', () => {
  /** Waits until the server has read each piece, because Node would otherwise merge them. */
  async function sendSeparately(wire: Wire, head: string, pieces: readonly string[]): Promise<void> {
    const index = started.length
    wire.write(head)
    const { socket } = await eventually('the request starts', () => started[index])
    for (const piece of pieces) {
      const expectedBytes = socket.bytesRead + piece.length
      wire.write(piece)
      while (socket.bytesRead < expectedBytes && !socket.destroyed) await nextTurn()
    }
  }

  const repeat = (piece: string, length: number) => Array.from({ length }, () => piece)

  it.each([
    ['chunks', CHUNKED, [...repeat(chunk(1), 200), LAST_CHUNK]],
    ['packets', 'POST / HTTP/1.1\r\nContent-Length: 200\r\n\r\n', repeat('x', 200)],
  ])('[HTTP-1522] is rejected if it arrives in 200 one-byte %s', async (_what, head, pieces) => {
    const wire = await connect()
    await sendSeparately(wire, head, pieces)
    expect(await readProblem(wire)).toMatchObject({
      status: 413,
      detail: expect.stringContaining('too many small pieces'),
    })
    expect(completed).toEqual([])
  })

  it('[HTTP-1522] can arrive in 128 pieces of any size, in each request of a connection', async () => {
    const wire = await connect()
    for (const count of [1, 2]) {
      await sendSeparately(wire, CHUNKED, [...repeat(chunk(1), 128), LAST_CHUNK])
      await wire.responses(count)
    }
    expect(completed).toHaveLength(2)
  })

  it('[HTTP-1522] can arrive in any number of larger chunks', async () => {
    const wire = await connect()
    const [response] = await wire.write(CHUNKED, chunk(512).repeat(2_000), LAST_CHUNK).responses()
    expect(response?.status).toBe(200)
  })
})
