import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { once } from 'node:events'
import type { RequestListener, ServerResponse } from 'node:http'
import { afterEach, describe, expect, it } from '@jest/globals'
import { silentLogger } from '#src/base/logger-port.ts'
import { type HttpServer, listen, MAX_PIPELINED } from '#src/platform/http/listen.ts'
import { type LogLine, recordingLog } from '#support/backend/api-fixture.ts'
import { Wire } from '#support/e2e/http-wire.ts'
import { eventually } from '#support/eventually.ts'

const GET = 'GET / HTTP/1.1\r\nHost: x\r\n\r\n'

const servers: HttpServer[] = []
afterEach(() => Promise.all(servers.splice(0).map((server) => server.close(0))))

async function connectTo(listener: RequestListener) {
  const server = await listen(listener, { host: '127.0.0.1', port: 0, log: silentLogger })
  servers.push(server)
  return { server, wire: new Wire(server.port) }
}

describe('pipelined requests', () => {
  it('[HTTP-38] run one at a time', async () => {
    const started: ServerResponse[] = []
    const { wire } = await connectTo((_req, res) => started.push(res))
    wire.write(GET.repeat(3))
    for (const count of [1, 2, 3]) {
      await eventually('the requests start', () => started.length >= count)
      expect(started).toHaveLength(count)
      started.at(-1)?.end()
    }
    expect(await wire.responses(3)).toHaveLength(3)
  })

  it('[HTTP-38] start in separate turns of the event loop, even on different connections', async () => {
    const first: ServerResponse[] = []
    const startedPerTurn = [0]
    const { server } = await connectTo((req, res) => {
      if (req.url === '/') {
        first.push(res)
        return
      }
      startedPerTurn.push((startedPerTurn.pop() ?? 0) + 1)
      setImmediate(() => startedPerTurn.push(0))
      res.end()
    })
    const wires = Array.from({ length: 20 }, () =>
      new Wire(server.port).write(GET + GET.replace('/', '/second')),
    )
    await eventually('every connection is served', () => first.length === wires.length)
    for (const res of first) res.end()
    await Promise.all(wires.map((wire) => wire.responses(2)))
    expect(Math.max(...startedPerTurn)).toBe(1)
  })

  it('[HTTP-38] are not parsed beyond the limit, even if each could be rejected immediately', async () => {
    const { wire } = await connectTo((_req, res) => res.writeHead(401).end())
    const post = 'POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\n{}'
    let parsed = 0
    const count = () => void (parsed += 1)
    subscribe('http.server.request.start', count)
    await wire.write(post.repeat(500)).responses(500)
    unsubscribe('http.server.request.start', count)
    expect(parsed).toBe(MAX_PIPELINED + 1)
  })

  it.each<[string, (server: HttpServer, wire: Wire) => unknown]>([
    ['[HTTP-26] a parse error', (_server, wire) => wire.write('garbage\r\n\r\n')],
    ['[HTTP-37] a shutdown', (server) => server.close(0)],
  ])('%s does not write into a response that is being sent', async (_what, interrupt) => {
    const { server, wire } = await connectTo((_req, res) =>
      res.writeHead(200, { 'content-length': 999 }).write('half'),
    )
    await once(wire.write(GET.repeat(2)).socket, 'data')
    await interrupt(server, wire)
    await wire.closed
    expect(wire.received).toMatch(/\r\n\r\nhalf$/)
  })
})

it('listen() rejects if the port is in use', async () => {
  const { server } = await connectTo(() => {})
  const options = { host: '127.0.0.1', port: server.port, log: silentLogger }
  await expect(listen(() => {}, options)).rejects.toMatchObject({ code: 'EADDRINUSE' })
})

describe('a connection that is closed before Express sees a request', () => {
  it.each([
    ['malformed HTTP', 'NOT HTTP\r\n\r\n', { code: 'invalid_request', request_id: expect.any(String) }],
    ['too many pipelined requests', GET.repeat(MAX_PIPELINED + 1), {}],
  ])("[TEL-3] is logged with the client's address: %s", async (_name, bytes, fields) => {
    const lines: LogLine[] = []
    const server = await listen(() => {}, { host: '127.0.0.1', port: 0, log: recordingLog(lines) })
    servers.push(server)
    await new Wire(server.port).write(bytes).closed
    expect(lines).toMatchObject([{ client_ip: '127.0.0.1', ...fields }])
  })
})

describe('a rejected WebSocket handshake', () => {
  it('[TEL-3] is closed even if the client does not read the response', async () => {
    const closed = Promise.withResolvers<boolean>()
    const reject: RequestListener = (_req, res) => {
      res.on('close', () => closed.resolve(true))
      // More than the socket buffers of both ends can hold.
      res.writeHead(400).end(Buffer.alloc(32 * 1024 * 1024))
    }
    const options = { host: '127.0.0.1', port: 0, log: silentLogger, shouldUpgrade: () => true }
    const server = await listen(reject, options)
    servers.push(server)
    const { socket } = new Wire(server.port).write(
      'GET / HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n',
    )
    socket.pause()
    expect(await closed.promise).toBe(true)
    socket.destroy()
  })
})
