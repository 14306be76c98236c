import { afterAll, afterEach, beforeAll, describe, expect, it } from '@jest/globals'
import { MAX_BODY_BYTES } from '#src/backend/api/middleware/middleware.ts'
import { MAX_PIPELINED } from '#src/platform/http/listen.ts'
import { problemDocument } from '#src/backend/schemas/problem.ts'
import { MAX_DISCARDED_BYTES } from '#src/platform/http/prepare-request.ts'
import { systemRuntime } from '#src/platform/system-runtime.ts'
import { type FakeServer, serveFake } from '#support/e2e/fake-server.ts'
import { parseResponses, Wire, type WireResponse } from '#support/e2e/http-wire.ts'
import { itNeeding } from '#support/needs.ts'

/** No test reaches these, so a timeout cannot reject a request or close a connection. */
const LONG_TIMEOUTS = {
  headersTimeoutMs: 600_000,
  requestTimeoutMs: 600_000,
  stalledMs: 600_000,
  keepAliveMs: 600_000,
}
const SHORT_TIMEOUTS = { headersTimeoutMs: 300, requestTimeoutMs: 600, checkIntervalMs: 50 }
const BODY = '{"user_id":"u"}'

function expectProblem(response: WireResponse | undefined, status: number, code?: string): void {
  expect([response?.status, response?.headers['content-type']]).toEqual([
    status,
    expect.stringMatching(/^application\/problem\+json(; charset=utf-8)?$/),
  ])
  const problem = problemDocument.parse(JSON.parse(response?.body ?? ''))
  expect([problem.status, problem.request_id]).toEqual([status, response?.headers['x-request-id']])
  if (code !== undefined) expect(problem.code).toBe(code)
}

let server: FakeServer['server']
let fakes: FakeServer['fakes']
const wires: Wire[] = []

beforeAll(async () => {
  ;({ server, fakes } = await serveFake(LONG_TIMEOUTS))
})
afterEach(() => {
  for (const { socket } of wires.splice(0)) socket.destroy()
})
afterAll(() => server.close(0))

function wire(port = server.port): Wire {
  const connection = new Wire(port)
  wires.push(connection)
  return connection
}

const start = (headers: string, body = BODY) =>
  `POST /game/start HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n${headers}\r\n${body}`
const startWithLength = (body = BODY) => start(`Content-Length: ${body.length}\r\n`, body)

describe('a valid request', () => {
  it.each([
    ['as curl sends it', startWithLength()],
    ['in chunks', start('Transfer-Encoding: chunked\r\n', `f\r\n${BODY}\r\n0\r\n\r\n`)],
    [
      'in chunks with a trailer',
      start('Transfer-Encoding: Chunked\r\n', `f\r\n${BODY}\r\n0\r\nA: b\r\n\r\n`),
    ],
    ['with an Upgrade header', start(`Connection: Upgrade\r\nUpgrade: h2c\r\nContent-Length: 15\r\n`)],
  ])('is served: %s', async (_what, request) => {
    const [response] = await wire().write(request).responses()
    expect(response?.status).toBe(201)
    expect(response?.headers).not.toHaveProperty('x-powered-by')
    expect(response?.headers).not.toHaveProperty('etag')
  })

  it('is served when it arrives byte by byte', async () => {
    const connection = wire()
    for (const byte of startWithLength()) connection.write(byte)
    expect((await connection.responses())[0]?.status).toBe(201)
  })

  it('gets 100 Continue if it sends Expect', async () => {
    const connection = wire().write(start('Expect: 100-continue\r\nContent-Length: 15\r\n', ''))
    await new Promise((resolve) => connection.socket.once('data', resolve))
    expect(connection.received).toBe('HTTP/1.1 100 Continue\r\n\r\n')
    expect((await connection.write(BODY).responses())[0]?.status).toBe(201)
  })

  it('does not get 100 Continue over HTTP/1.0, which does not support that status', async () => {
    const connection = wire().write(
      start('Expect: 100-continue\r\nContent-Length: 15\r\n').replace('1.1', '1.0'),
    )
    await connection.closed
    expect(connection.received).toMatch(/^HTTP\/1.1 201 /)
  })

  it('is answered in order when it is pipelined', async () => {
    const connection = wire().write(
      startWithLength(),
      'GET /health HTTP/1.1\r\nHost: x\r\n\r\n',
      startWithLength(),
    )
    expect((await connection.responses(3)).map(({ status }) => status)).toEqual([201, 200, 201])
  })

  it('gets the same headers for HEAD as for GET, but no body', async () => {
    const connection = wire().write('HEAD /health HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n')
    await connection.closed
    expect(connection.received).toMatch(
      /^HTTP\/1\.1 200 OK\r\n[\s\S]*content-length: 15\r\n[\s\S]*\r\n\r\n$/i,
    )
  })

  it('[HTTP-38] can be pipelined behind 15 other requests, but a 17th request closes the connection', async () => {
    const probe = 'GET /health HTTP/1.1\r\nHost: x\r\n\r\n'
    const deep = wire()
    for (const total of [MAX_PIPELINED, 2 * MAX_PIPELINED])
      expect(await deep.write(probe.repeat(MAX_PIPELINED)).responses(total)).toHaveLength(total)
    const tooDeep = wire().write(probe.repeat(MAX_PIPELINED + 1))
    expect((await tooDeep.responses(MAX_PIPELINED + 1)).length).toBeLessThanOrEqual(MAX_PIPELINED)
  })

  it('[HTTP-30] can load the files of the docs page', async () => {
    for (const file of ['swagger-ui.css', 'swagger-ui-bundle.js', 'show.js', 'favicon-32x32.png']) {
      const response = await fetch(`http://127.0.0.1:${server.port}/docs/${file}`)
      expect([file, response.status, response.headers.get('x-content-type-options')]).toEqual([
        file,
        200,
        'nosniff',
      ])
      await response.arrayBuffer()
    }
  })

  it.each(['/docs/package.json', '/docs/../package.json', '/docs/%2e%2e/package.json', '/docs/%', '/docs/'])(
    '[HTTP-30] cannot load any other file from the Swagger UI package: %s',
    async (path) => {
      const [response] = await wire().write(`GET ${path} HTTP/1.1\r\nHost: x\r\n\r\n`).responses()
      expectProblem(response, path.endsWith('%') ? 400 : 404)
    },
  )
})

describe('an invalid request', () => {
  const get = (target: string, headers = 'Host: x\r\n') => `GET ${target} HTTP/1.1\r\n${headers}\r\n`

  it.each<[string, string, number]>([
    ['no Host', get('/health', ''), 400],
    ['two Hosts', get('/health', 'Host: x\r\nhost: y\r\n'), 400],
    ['data that is not HTTP', 'hello\r\n\r\n', 400],
    ['TLS', '\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03', 400],
    ['HTTP/2', 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', 400],
    ['an unknown method', 'FOO /health HTTP/1.1\r\nHost: x\r\n\r\n', 400],
    ['a method that the path does not support', 'PROPFIND /health HTTP/1.1\r\nHost: x\r\n\r\n', 405],
    ['CONNECT', 'CONNECT evil.example:25 HTTP/1.1\r\nHost: x\r\n\r\n', 400],
    ['OPTIONS *', 'OPTIONS * HTTP/1.1\r\nHost: x\r\n\r\n', 400],
    ['a space in the target', get('/a b'), 400],
    ['NUL in the target', get('/a\0b'), 400],
    ['raw bytes in the target', get('/\xff\xfe'), 400],
    ['a malformed absolute target', get('http://[::bad/'), 400],
    ['bad percent-encoding', get('/%zz'), 400],
    ['a fragment', get('/health#x'), 400],
    ['a target without a slash', get('health'), 400],
    ['another scheme', get('ftp://x/health'), 400],
    ['a malformed asset name', get('/assets/%C3%28'), 400],
    ['a malformed path parameter', get('/game/sessions/%C3%28'), 400],
    ...[
      '//health',
      '/game',
      '/game/start/',
      '/game//start',
      '/HEALTH',
      '/game/../health',
      '/%2Fhealth',
      '/health%00',
      '/health;a',
      '/assets',
      '/assets/',
      '/assets/%00',
      '/assets/../console.html',
      '/assets/%2e%2e/console.html',
      '/assets/__proto__',
      `/assets/${'a'.repeat(1_000)}`,
    ].map((path): [string, string, number] => [path.slice(0, 40), get(path), 404]),
    ['a range outside the file', get('/docs/swagger-ui.css', 'Host: x\r\nRange: bytes=99999999-\r\n'), 416],
    ['a failed precondition', get('/docs/swagger-ui.css', 'Host: x\r\nIf-Match: "x"\r\n'), 412],
    ['a long target', get(`/${'a'.repeat(8_000)}`), 414],
    ['a header with a control character', get('/health', 'Host: x\r\nA: b\x01\r\n'), 400],
    ['a header without a colon', get('/health', 'Host: x\r\nnonsense\r\n'), 400],
    ['a folded header', get('/health', 'Host: x\r\nA: b\r\n c\r\n'), 400],
    ['a space before a colon', get('/health', 'Host : x\r\n'), 400],
    ['a huge header', get('/health', `Host: x\r\nA: ${'b'.repeat(20_000)}\r\n`), 431],
    ['thousands of headers', get('/health', `Host: x\r\n${'A: b\r\n'.repeat(20_000)}`), 431],
    ['a length that is not a number', start('Content-Length: many\r\n'), 400],
    ['a negative length', start('Content-Length: -1\r\n'), 400],
    ['two lengths', start('Content-Length: 15\r\nContent-Length: 16\r\n'), 400],
    [
      'both Content-Length and chunked encoding',
      start('Content-Length: 15\r\nTransfer-Encoding: chunked\r\n'),
      400,
    ],
    [
      'a compressed transfer encoding',
      start('Transfer-Encoding: gzip, chunked\r\n', `f\r\n${BODY}\r\n0\r\n\r\n`),
      415,
    ],
    ['an unknown transfer encoding', start('Transfer-Encoding: gzip\r\n'), 400],
    ['a malformed chunk', start('Transfer-Encoding: chunked\r\n', 'zz\r\n'), 400],
    ['a huge chunk size', start('Transfer-Encoding: chunked\r\n', 'fffffffffffffffffff\r\n'), 400],
    ['endless chunk extensions', start('Transfer-Encoding: chunked\r\n', `1;${'a'.repeat(40_000)}`), 413],
    ['an unknown expectation', start('Expect: the unexpected\r\nContent-Length: 15\r\n'), 417],
    ['a huge Content-Length', start('Content-Length: 99999999999\r\n', ''), 413],
    [
      'a huge Content-Length with Expect: 100-continue',
      start('Expect: 100-continue\r\nContent-Length: 20000\r\n', ''),
      413,
    ],
    ['an unsupported content type', startWithLength().replace('application/json', 'text/xml'), 415],
  ])('[HTTP-26] gets a 4xx problem document: %s', async (_what, request, status) => {
    const [response] = await wire().write(request).responses()
    expectProblem(response, status)
  })

  it.each([
    ['slightly too long', 'Content-Length', 16],
    ['much too long', 'Content-Length', 500_000],
    ['chunked and slightly too long', 'Transfer-Encoding', 16],
    ['chunked and much too long', 'Transfer-Encoding', 500_000],
  ])('[HTTP-34] a body that is %s gets 413', async (_what, header, excess) => {
    const padding = 'a'.repeat(MAX_BODY_BYTES + excess)
    const request =
      header === 'Content-Length'
        ? start(`Content-Length: ${padding.length}\r\n`, padding)
        : start('Transfer-Encoding: chunked\r\n', `${padding.length.toString(16)}\r\n${padding}\r\n0\r\n\r\n`)
    expectProblem((await wire().write(request).responses())[0], 413, 'payload_too_large')
  })

  // The server resets this connection, and other systems may then discard the response before the client reads it.
  itNeeding('Linux')('[HTTP-34] a body that is too long to drain gets 413', async () => {
    const request = startWithLength('a'.repeat(MAX_BODY_BYTES + 3_000_000))
    expectProblem((await wire().write(request).responses())[0], 413, 'payload_too_large')
  })

  it('[HTTP-34] a body exactly at the size limit is accepted', async () => {
    const body = BODY.padEnd(MAX_BODY_BYTES, ' ')
    expect((await wire().write(startWithLength(body)).responses())[0]?.status).toBe(201)
  })

  it.each([
    ['POST /game/start', ''],
    ['POST /game/start', 'Content-Encoding: gzip\r\n'],
    ['POST /game/start', 'Expect: 100-continue\r\n'],
    ['POST /nothing', ''],
    ['GET /health', ''],
    ['GET /docs/swagger-ui.css', ''],
  ])('[HTTP-34] an endless body closes the connection: %s %j', async (line, headers) => {
    const request = start(`${headers}Transfer-Encoding: chunked\r\n`, '').replace('POST /game/start', line)
    const connection = wire().write(request)
    const chunk = `10000\r\n${'a'.repeat(0x10000)}\r\n`
    const more = () => {
      while (connection.socket.writable && connection.socket.write(chunk));
    }
    connection.socket.on('drain', more)
    more()
    await connection.closed
    expect(connection.socket.bytesWritten).toBeLessThan(64 * MAX_DISCARDED_BYTES)
  })

  it.each([
    ['an unknown path', '/game/start', '/nothing', 404],
    ['an unsupported media type', 'application/json', 'text/plain', 415],
    ['an oversized body', 'Length: 15', 'Length: 20000', 413],
  ])('does not get 100 Continue: %s', async (_what, valid, invalid, status) => {
    const request = start('Expect: 100-continue\r\nContent-Length: 15\r\n', '').replace(valid, invalid)
    const connection = wire().write(request)
    await connection.closed
    expect(connection.received).not.toContain('100 Continue')
    expectProblem(parseResponses(connection.received)[0], status)
  })

  it('an unread body leaves the connection usable for the next request', async () => {
    const connection = wire().write(
      `POST /nothing HTTP/1.1\r\nHost: x\r\nContent-Length: 100000\r\n\r\n${'a'.repeat(100_000)}`,
      'GET /health HTTP/1.1\r\nHost: x\r\n\r\n',
    )
    expect((await connection.responses(2)).map(({ status }) => status)).toEqual([404, 200])
  })

  it('[HTTP-26] random bytes never hang the server or get a 5xx', async () => {
    const random = systemRuntime().random('hostile bytes')
    const rounds = Array.from({ length: 40 }, async (_, round) => {
      const garbage = Buffer.from(Array.from({ length: 200 }, () => Math.floor(random.next() * 256)))
      const connection = wire().write(
        round % 2 === 0 ? '' : 'POST /game/start HTTP/1.1\r\n',
        garbage,
        '\r\n\r\n',
      )
      for (const response of await connection.responses()) expect(response.status).toBeLessThan(500)
    })
    await Promise.all(rounds)
    expect((await wire().write(get('/health')).responses())[0]?.status).toBe(200)
  })
})

describe('a slow client', () => {
  let impatient: FakeServer['server']

  beforeAll(async () => {
    impatient = (await serveFake(SHORT_TIMEOUTS)).server
  })
  afterAll(() => impatient.close(0))

  it.each([
    ['sends nothing', ''],
    ['stops in the request line', 'GET /hea'],
    ['stops in the headers', 'GET /health HTTP/1.1\r\nHost: x\r\nA: '],
    ['stops in the body', start('Content-Length: 15\r\n', '{"user')],
    ['stops in a chunk', start('Transfer-Encoding: chunked\r\n', 'f\r\n{"user')],
    ['sends nothing after 100 Continue', start('Expect: 100-continue\r\nContent-Length: 15\r\n', '')],
  ])('[HTTP-38] gets 408 and is disconnected if it %s', async (_what, request) => {
    const connection = wire(impatient.port).write(request)
    const [response] = await connection.responses()
    expectProblem(response, 408, 'request_timeout')
    await connection.closed
  })

  it('[HTTP-38] is disconnected if it stalls in the body of a rejected request', async () => {
    const connection = wire(impatient.port).write(
      'POST /nothing HTTP/1.1\r\nHost: x\r\nContent-Length: 15\r\n\r\n{',
    )
    const drip = setInterval(() => connection.write(' '), 200)
    await connection.closed
    clearInterval(drip)
    expectProblem(parseResponses(connection.received)[0], 404)
  })

  it('[HTTP-38] is disconnected if it sends one byte at a time', async () => {
    const connection = wire(impatient.port).write('GET /health HTTP/1.1\r\nHost: x\r\nA: ')
    const drip = setInterval(() => connection.write('a'), 20)
    await connection.closed
    clearInterval(drip)
    expectProblem(parseResponses(connection.received)[0], 408)
  })
})

describe('a client that disconnects', () => {
  it('[HTTP-18] cancels the deadline of its request', async () => {
    const reason = new Promise<unknown>((resolve) => {
      fakes.handleStart = ({ context }) =>
        new Promise((_resolve, reject) => {
          context.deadline.signal.addEventListener('abort', () => {
            resolve(context.deadline.signal.reason)
            reject(context.deadline.signal.reason as Error)
          })
          connection.socket.destroy()
        })
    })
    const connection = wire().write(startWithLength())
    expect(await reason).toMatchObject({ code: 'deadline_exceeded', message: 'the client disconnected' })
  })

  it('[HTTP-18] does not harm the server by disconnecting in the middle of a request', async () => {
    for (const request of [
      start('Content-Length: 15\r\n', '{"user'),
      'CONNECT a:1 HTTP/1.1\r\nHost: x\r\n\r\n',
    ]) {
      const { socket } = wire().write(request)
      await new Promise<void>((resolve) => socket.once('ready', resolve))
      socket.resetAndDestroy()
    }
    expect((await wire().write('GET /health HTTP/1.1\r\nHost: x\r\n\r\n').responses())[0]?.status).toBe(200)
  })
})
