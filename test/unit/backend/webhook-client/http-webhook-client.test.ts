import { once } from 'node:events'
import { createServer, type IncomingHttpHeaders, type Server, type ServerResponse } from 'node:http'
import { type AddressInfo, createServer as createTcpServer } from 'node:net'
import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { pipeline } from 'node:stream/promises'
import { afterEach, describe, expect, it } from '@jest/globals'
import { Webhook } from 'standardwebhooks'
import { HttpWebhookClient } from '#src/backend/webhook-client/http-webhook-client.ts'
import type { AllocationRequest } from '#src/backend/matches/ports.ts'
import { errorMessage } from '#src/base/errors.ts'
import { Deadline } from '#src/base/runtime-port.ts'

const newSecret = (fill: string) => `whsec_${Buffer.alloc(32, fill).toString('base64')}`
const SECRET = newSecret('a')
const REQUEST: AllocationRequest = {
  match_id: '0b0e2f0c-5d0e-4c55-9d0b-3f1f6f1f8a11',
  epoch: 2,
  queue: 'race',
  pool: '',
  region: 'eu',
  teams: [[{ user_id: 'Алиса', skill: 1500, data: null, join_token: 'join-token' }]],
  settings: null,
  server_token: 'gms_2_token',
  state: { laps: 3 },
  state_version: 7,
}

const servers: Server[] = []

afterEach(() => {
  for (const server of servers.splice(0)) server.close().closeAllConnections()
})

async function startAllocator(respond: (response: ServerResponse) => unknown) {
  const received: { url: string | undefined; headers: IncomingHttpHeaders; body: string }[] = []
  const server = createServer((request, response) => {
    void text(request).then((body) => {
      received.push({ url: request.url, headers: request.headers, body })
      return respond(response)
    })
  })
  servers.push(server)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return { server, received, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/eu` }
}

/** Returns a deadline that expires only when the test calls `expire`. */
function manualDeadline() {
  let expire = () => {}
  const setTimer = (_ms: number, fire: () => void) => {
    expire = fire
    return () => {}
  }
  return { deadline: new Deadline(() => 0, 5_000, setTimer), expire }
}

function allocate(url: string, deadline = manualDeadline().deadline): Promise<unknown> {
  return new HttpWebhookClient([SECRET]).allocate(url, REQUEST, deadline)
}

describe('the request', () => {
  it('[MATCH-60] can be verified with either configured secret, but not with any other', async () => {
    const { url, received } = await startAllocator((response) => response.end('{"server":{"port":7777}}'))
    const secrets = [SECRET, newSecret('b')]
    const trace = { traceparent: `00-${'1'.repeat(32)}-${'2'.repeat(16)}-01`, tracestate: 'vendor=1' }

    const { deadline } = manualDeadline()
    const server = await new HttpWebhookClient(secrets).allocate(`${url}?key=1`, REQUEST, deadline, trace)

    expect(server).toEqual({ kind: 'ready', server: { port: 7777 } })
    const headers = { 'webhook-id': `${REQUEST.match_id}_2`, 'content-type': 'application/json', ...trace }
    expect(received).toMatchObject([{ url: '/eu?key=1', headers }])
    const verify = (secret: string) =>
      new Webhook(secret).verify(received[0]?.body ?? '', received[0]?.headers as Record<string, string>)
    expect(secrets.map(verify)).toEqual([REQUEST, REQUEST])
    expect(() => verify(newSecret('c'))).toThrow('No matching signature')
  })

  it('[MATCH-14] is not retried when a reused connection is reset', async () => {
    const { url, received } = await startAllocator((response) =>
      received.length === 2 ? response.socket?.resetAndDestroy() : response.end('{"server":"a"}'),
    )
    expect(await allocate(url)).toMatchObject({ server: 'a' })
    await expect(allocate(url)).rejects.toThrow('ECONNRESET')
    expect(received).toHaveLength(2)
  })

  it.each([301, 302, 303, 307, 308])('[MATCH-14] does not follow a %d redirect', async (status) => {
    const { url, received } = await startAllocator((response) =>
      response.writeHead(status, { location: '/us' }).end('{"server":"a"}'),
    )
    await expect(allocate(url)).rejects.toThrow(`status ${status}, but redirects are not followed`)
    expect(received).toHaveLength(1)
  })

  it('[MATCH-62] closes its connection if the TLS handshake hangs', async () => {
    const { deadline, expire } = manualDeadline()
    const closed = Promise.withResolvers()
    const silent = createTcpServer((socket) => socket.once('data', expire).on('close', closed.resolve))
    await once(silent.listen(0, '127.0.0.1'), 'listening')
    const url = `https://127.0.0.1:${(silent.address() as AddressInfo).port}/`
    await expect(allocate(url, deadline)).rejects.toThrow('no response within 5000 ms')
    await closed.promise
    silent.close()
  })

  it('[MATCH-62] fails if nothing is listening', async () => {
    const { url, server } = await startAllocator(() => {})
    await once(server.close(), 'close')
    await expect(allocate(url)).rejects.toThrow(`POST ${url} failed: connect ECONNREFUSED`)
  })
})

describe('a webhook', () => {
  const send = (url: string, deadline = manualDeadline().deadline) =>
    new HttpWebhookClient([SECRET]).send(url, 'id', '{"a":1}', deadline)

  it('[MATCH-95] is signed, and is delivered by any 2xx status even if the body never ends', async () => {
    const { url, received } = await startAllocator((response) => response.writeHead(202).write('<html>'))
    await send(url)
    const headers = received[0]?.headers as Record<string, string>
    expect([new Webhook(SECRET).verify(received[0]?.body ?? '', headers), headers['webhook-id']]).toEqual([
      { a: 1 },
      'id',
    ])
  })

  it.each([
    ['redirects', 'HTTP/1.1 307 Moved\r\nlocation: /eu\r\ncontent-length: 0\r\n\r\n'],
    ['is overloaded', 'HTTP/1.1 429 Busy\r\ncontent-length: 0\r\n\r\n'],
    ['responds with garbage', '\0\0SSH-2.0\r\n'],
    ['hangs', ''],
  ])('[MATCH-95] fails if the receiver %s', async (_what, sent) => {
    const { deadline, expire } = manualDeadline()
    const { url, received } = await startAllocator(({ socket }) => (sent ? socket?.write(sent) : expire()))
    await expect(send(url, deadline)).rejects.toThrow(`POST ${url} failed`)
    expect(received).toHaveLength(1)
  })
})

describe('the response', () => {
  it.each([
    [202, {}, { kind: 'starting' }],
    [400, {}, { kind: 'rejected' }],
    [422, {}, { kind: 'rejected' }],
    [503, {}, { kind: 'no_capacity', retryAfterMs: 0 }],
    [429, { 'retry-after': '10' }, { kind: 'no_capacity', retryAfterMs: 10_000 }],
    [429, { 'retry-after': 'soon' }, { kind: 'no_capacity', retryAfterMs: 0 }],
    [429, { 'retry-after': 'Fri, 01 Jan 2100 00:00:00 GMT' }, { kind: 'no_capacity', retryAfterMs: 60_000 }],
  ])(
    '[MATCH-90, MATCH-91, MATCH-92] with the status %d and the headers %j means %j',
    async (status, headers, meaning) => {
      const { url } = await startAllocator((response) => response.writeHead(status, headers).end())
      expect(await allocate(url)).toEqual(meaning)
    },
  )

  it.each([
    ['{"reject": ["eve", 7]}', ['eve']],
    ['{"reject": "eve"}', undefined],
    ['null', undefined],
    ['Bad Request', undefined],
  ])('[MATCH-92] with the status 422 and the body %s names the players %j', async (body, userIds) => {
    const { url } = await startAllocator((response) => response.writeHead(422).end(body))
    expect(await allocate(url)).toEqual({ kind: 'rejected', userIds })
  })

  it.each([
    ['before the headers', ''],
    ['in the middle of the body', 'HTTP/1.1 200 OK\r\ncontent-length: 100\r\n\r\n{"server":'],
    // Without a content length, closing the connection would normally complete the body.
    ['after a body of unknown length', 'HTTP/1.1 200 OK\r\n\r\n{"server":"a"}'],
  ])('[MATCH-62] times out and closes the connection if it hangs %s', async (_when, sent) => {
    const { deadline, expire } = manualDeadline()
    const closed = Promise.withResolvers()
    const { url } = await startAllocator((response) => {
      response.on('close', () => closed.resolve(undefined))
      response.socket?.write(sent, () => setTimeout(expire, 20))
    })
    await expect(allocate(url, deadline)).rejects.toThrow('no response within 5000 ms')
    await closed.promise
  })

  it('[MATCH-62] is aborted long before the allocator has sent 100 MB', async () => {
    let sentBytes = 0
    function* whitespace() {
      for (; sentBytes < 100e6; sentBytes += 65_536) yield Buffer.alloc(65_536, ' ')
      yield '{"server":"a"}'
    }
    const stopped = Promise.withResolvers()
    const { url } = await startAllocator((response) =>
      pipeline(Readable.from(whitespace()), response).then(stopped.resolve, stopped.resolve),
    )
    await expect(allocate(url)).rejects.toThrow('the response is larger than 16384 bytes')
    await stopped.promise
    expect(sentBytes).toBeLessThan(50e6)
  })

  it.each([
    ['is empty', '', 'not valid JSON'],
    ['is HTML', '<html>Bad gateway</html>', 'not valid JSON'],
    ['is not UTF-8', Buffer.from('{"server":"\xff"}', 'latin1'), 'not valid JSON'],
    ['is null', 'null', 'no "server" field'],
    ['has no server', '{"url":"wss://game.example"}', 'no "server" field'],
    ['has a null server', '{"server":null}', 'no "server" field'],
    ['has a server over 2 KiB', `{"server":"${'я'.repeat(1_023)}x"}`, '2049 bytes of JSON'],
    ['has a number that would be rounded', '{"server":76561198000000001}', 'send it as a string'],
    ['is nested 8,000 levels deep', `{"server":${'['.repeat(8_000)}${']'.repeat(8_000)}}`, 'too deeply'],
  ])('[MATCH-62] is rejected if its body %s', async (_problem, body, message) => {
    const { url } = await startAllocator((response) => response.end(body))
    await expect(allocate(url)).rejects.toThrow(message)
  })

  it.each([
    ['is not HTTP', 'SSH-2.0-OpenSSH\r\n', 'does not match the HTTP/1.1 protocol'],
    [
      'switches protocols',
      'HTTP/1.1 101 OK\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\n',
      'bad upgrade',
    ],
    ['ends early', 'HTTP/1.1 200 OK\r\ncontent-length: 100\r\n\r\n{"server":"a"}', 'failed'],
  ])('[MATCH-62] is rejected if it %s', async (_problem, sent, message) => {
    const { url } = await startAllocator((response) => response.socket?.end(sent))
    await expect(allocate(url)).rejects.toThrow(message)
  })

  it.each([
    ['101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\n'],
    ['101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\nframe'],
    ['101 Switching Protocols\r\n\r\n'],
    ['100 Continue\r\n\r\n'],
    ['103 Early Hints\r\n\r\n'],
    ['200 OK\r\ntransfer-encoding: chunked\r\n\r\n5\r\n{'],
    ['500 Error\r\ncontent-length: 100\r\n\r\n{'],
  ])('[MATCH-62] fails only its own allocation if the connection is reset after %j', async (sent) => {
    const { url } = await startAllocator(({ socket }) => {
      socket?.write(`HTTP/1.1 ${sent}`)
      socket?.resetAndDestroy()
    })
    // An unhandled socket error would crash this process.
    for (let attempt = 0; attempt < 20; attempt++) await expect(allocate(url)).rejects.toThrow('failed')
  })

  it('[MATCH-62] can have a 2 KiB server value, extra fields and the status 201', async () => {
    const server = 'я'.repeat(1_023)
    const { url } = await startAllocator((response) =>
      response.writeHead(201).end(JSON.stringify({ server, log: 'x'.repeat(4_000) })),
    )
    expect(await allocate(url)).toMatchObject({ server })
  })

  it.each([
    [200, 'is not valid JSON; respond with JSON such as {"server": {"url": "wss://game.example"}}'],
    [401, 'has status 401; check that the receiver has the same MATCH_WEBHOOK_SECRET'],
    [500, 'has status 500'],
  ])(
    '[MATCH-62] is reported without its body or the query string if its status is %d',
    async (status, problem) => {
      const { url } = await startAllocator((response) => response.writeHead(status).end(REQUEST.server_token))
      const message = await allocate(`${url}?key=secret`).catch(errorMessage)
      expect(message).toBe(`POST ${url} failed: the response ${problem}`)
    },
  )
})
