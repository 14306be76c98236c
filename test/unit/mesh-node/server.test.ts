import { type AddressInfo, type Server, type Socket, connect, createServer } from 'node:net'
import { once } from 'node:events'
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals'
import request from 'supertest'
import { errorOnlyLogger } from '#src/base/logger-port.ts'
import { MAX_STREAMS, MAX_UNREAD_BYTES } from '#src/mesh-node/event-streams.ts'
import { MAX_CONNECTIONS, MAX_HEADER_BYTES, MeshServer } from '#src/mesh-node/server.ts'
import { systemRuntime } from '#src/platform/system-runtime.ts'
import { FakeNode } from './fake-node.ts'

let node: FakeNode
let control: MeshServer
let errors: unknown[]
let server: Server
let port: number
const clients = new Set<Socket>()

beforeEach(async () => {
  node = new FakeNode()
  errors = []
  control = new MeshServer({
    node,
    access: { security: 'plain', openReads: false },
    hostNames: [],
    runtime: systemRuntime(),
    log: errorOnlyLogger((line) => errors.push(line)),
  })
  server = createServer((socket) => control.take(socket)).listen(0, '127.0.0.1')
  await once(server, 'listening')
  ;({ port } = server.address() as AddressInfo)
})

afterEach(async () => {
  for (const client of clients) client.destroy()
  clients.clear()
  await control.close(0)
  server.close()
})

const api = () => request(`http://127.0.0.1:${port}`)

/** Sends raw bytes and returns everything received until the connection closes. */
async function sendRaw(bytes: string): Promise<string> {
  const socket = connect(port, '127.0.0.1').setEncoding('utf8')
  clients.add(socket)
  let received = ''
  socket.on('data', (chunk: string) => void (received += chunk)).on('error', () => {})
  socket.write(bytes)
  await once(socket, 'close')
  return received
}

describe("a node's HTTP server", () => {
  it('serves one request per connection', async () => {
    const one = 'GET /members HTTP/1.1\r\nHost: localhost\r\n\r\n'
    expect((await sendRaw(one + one)).match(/HTTP\/1.1 200/g)).toHaveLength(1)
  })

  it('does not log an error when a client disconnects in the middle of a body', async () => {
    const head = 'PUT /keys/a HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n'
    const socket = connect(port, '127.0.0.1').on('error', () => {})
    clients.add(socket)
    socket.write(`${head}Content-Length: 100\r\n\r\n1`, () => socket.resetAndDestroy())
    await once(socket, 'close')
    await api().get('/members').expect(200)
    expect(errors).toEqual([])
    expect(node.values.size).toBe(0)
  })

  it('[CTL-2] sends 100 Continue for a request with Expect: 100-continue', async () => {
    const socket = connect(port, '127.0.0.1').setEncoding('utf8')
    clients.add(socket)
    socket.write('PUT /keys/a HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n')
    socket.write('Expect: 100-continue\r\nContent-Length: 1\r\n\r\n')
    expect(await once(socket, 'data')).toEqual(['HTTP/1.1 100 Continue\r\n\r\n'])
    socket.write('7')
    await once(socket, 'close')
    expect(node.values.get('a')).toBe(7)
  })

  it('[CTL-1] rejects an empty host', async () => {
    expect(await sendRaw('GET /members HTTP/1.1\r\nHost:\r\n\r\n')).toMatch(/^HTTP\/1.1 421 /)
  })

  it.each([
    [
      'oversized headers',
      `GET / HTTP/1.1\r\nX: ${'x'.repeat(MAX_HEADER_BYTES)}\r\n\r\n`,
      'headers_too_large',
    ],
    ['too many headers', `GET / HTTP/1.1\r\n${'a:\r\n'.repeat(101)}\r\n`, 'headers_too_large'],
    ['invalid HTTP', 'GET / nonsense\r\n\r\n', 'invalid_request'],
  ])('[HTTP-1520] sends an error and closes a connection that sends %s', async (_what, bytes, code) => {
    expect(await sendRaw(bytes)).toContain(`"code":"${code}"`)
    await api().get('/members').expect(200)
  })

  it('[HTTP-1523] does not run a pipelined request, which would get no response', async () => {
    const head = 'HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: 1\r\n\r\n'
    await sendRaw(`PUT /keys/a ${head}1PUT /keys/b ${head}2`)
    expect([...node.values.keys()]).toEqual(['a'])
  })

  it('closes idle connections to make room for others', async () => {
    const idle = Array.from({ length: MAX_CONNECTIONS }, () =>
      connect(port, '127.0.0.1').on('error', () => {}),
    )
    for (const socket of idle) clients.add(socket)
    await Promise.all(idle.map((socket) => once(socket, 'connect')))
    for (let count = 0; count < 20; count++) await api().get('/members').expect(200)
  })

  it('starts each stream with an empty line, limits open streams, and ends them when either side closes', async () => {
    const open = async () => {
      const response = await fetch(`http://127.0.0.1:${port}/watch`)
      const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader()
      if (!reader) throw new Error('no body')
      return { status: response.status, reader, first: (await reader.read()).value }
    }
    const streams = []
    for (let count = 0; count < MAX_STREAMS; count++) streams.push(await open())
    expect(streams.map(({ status, first }) => [status, first])).toEqual(streams.map(() => [200, '\n']))
    await api().get('/events').expect(429)
    for (const watcher of node.watchers) watcher({ key: 'k', value: 1n })
    const [one, ...others] = streams
    expect((await one?.reader.read())?.value).toBe('{"key":"k","value":"1"}\n')
    await one?.reader.cancel()
    while (node.watchers.size === MAX_STREAMS) await new Promise((resolve) => setImmediate(resolve))
    const closing = control.close(5_000)
    for (const { reader } of others) while (!(await reader.read()).done);
    // fetch keeps a spare connection open without sending a request on it.
    await control.close(0)
    await closing
    expect(node.watchers.size).toBe(0)
  })

  it('[BUG-2] closes a stream instead of silently dropping an event that cannot be serialized', async () => {
    const stream = sendRaw('GET /watch HTTP/1.1\r\nHost: localhost\r\n\r\n')
    while (node.watchers.size === 0) await new Promise((resolve) => setImmediate(resolve))
    const circular: unknown[] = []
    circular.push(circular)
    for (const watcher of node.watchers)
      expect(() => watcher({ key: 'k', value: circular })).toThrow('circular')
    await stream
    await api().get('/members').expect(200)
  })

  it('unsubscribes a stream as soon as the node closes', async () => {
    const stream = sendRaw('GET /watch HTTP/1.1\r\nHost: localhost\r\n\r\n')
    while (node.watchers.size === 0) await new Promise((resolve) => setImmediate(resolve))
    const closing = control.close(5_000)
    expect(node.watchers.size).toBe(0)
    await Promise.all([stream, closing])
  })

  it('disconnects a client that never reads its stream', async () => {
    const reader = connect(port, '127.0.0.1').on('error', () => {})
    clients.add(reader)
    reader.pause().write('GET /watch HTTP/1.1\r\nHost: localhost\r\n\r\n')
    while (node.watchers.size === 0) await new Promise((resolve) => setImmediate(resolve))
    const value = 'x'.repeat(MAX_UNREAD_BYTES / 16)
    let sent = 0
    // The operating system's buffers fill up before the node's own.
    for (; node.watchers.size > 0 && sent < 1_024; sent++) {
      for (const watcher of node.watchers) watcher({ key: 'k', value })
      await new Promise((resolve) => setImmediate(resolve))
    }
    expect(node.watchers.size).toBe(0)
    await api().get('/members').expect(200)
  })
})
