import { once } from 'node:events'
import { afterEach, describe, expect, it } from '@jest/globals'
import type { RequestHandler } from 'express'
import request from 'supertest'
import { parseBigIntJson } from '#src/base/exact-json.ts'
import { exactJsonBody, jsonBody, MAX_BODY_DEPTH, rawBody } from '#src/platform/http/middleware/body.ts'
import { RequestRejectedError } from '#src/platform/http/problems.ts'
import { Wire } from '#support/e2e/http-wire.ts'
import { eventually } from '#support/eventually.ts'
import { closeServers, serve, testApp } from '../test-app.ts'

afterEach(closeServers)

const maxBytes = 10_000
const JSON_HEADERS = { 'content-type': 'application/json' }
const PARSERS = {
  jsonBody: jsonBody({ maxBytes }),
  exactJsonBody: exactJsonBody(parseBigIntJson, { maxBytes }),
  rawBody: rawBody({ maxBytes, maxTotalBytes: Infinity }),
}

/** An app whose only route records the parsed bodies. */
function createServer(...middleware: RequestHandler[]) {
  const bodies: unknown[] = []
  const server = testApp((app) =>
    app.post('/', ...middleware, (req, res) => {
      bodies.push(req.body)
      res.json({})
    }),
  )
  async function post(body: string | Uint8Array, headers: Record<string, string> = JSON_HEADERS) {
    const pending = request(server.app).post('/').set(headers)
    const response = await pending.serialize((bytes) => bytes).send(Buffer.from(body))
    return [response.status, response.body.code]
  }
  return { ...server, post, bodies }
}

const head = (headers: string) =>
  `POST / HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n${headers}\r\n\r\n`
const CHUNKED = head('Transfer-Encoding: chunked')
const chunk = (bytes: number) => `${bytes.toString(16)}\r\n${' '.repeat(bytes)}\r\n`
const OK = [200, undefined]

describe.each(['jsonBody', 'exactJsonBody'] as const)('%s', (name) => {
  const { post } = createServer(PARSERS[name])

  it.each([
    ['a form', 'user_id=u'],
    ['half a document', '{"user_id":"u"'],
    ['two documents', '{"user_id":"u"}{}'],
    ['a trailing comma', '{"user_id":"u",}'],
    ['single quotes', "{'user_id':'u'}"],
    ['NaN', '{"user_id":NaN}'],
    ['only whitespace', '  \n '],
    ['malformed UTF-8', Buffer.from('{"a":"\xff"}', 'latin1')],
    ['an encoded surrogate', Uint8Array.of(0x22, 0xed, 0xa0, 0x80, 0x22)],
    ['UTF-16', Buffer.from('{"user_id":"u"}', 'utf16le')],
    ['NUL bytes', new Uint8Array(100)],
    ['gzip bytes', Uint8Array.of(0x1f, 0x8b, 8, 0, 0)],
    ['thousands of open brackets', '['.repeat(8_000)],
  ])('[HTTP-24] rejects %s as invalid JSON', async (_what, body) => {
    expect(await post(body)).toEqual([400, 'invalid_json'])
  })

  it.each([
    'application/json',
    'application/json; charset=utf-8',
    'Application/JSON;charset="UTF-8"',
    'application/json ; charset = utf-8;',
  ])('[HTTP-24] accepts the Content-Type %j', async (type) => {
    expect(await post('{}', { 'content-type': type })).toEqual(OK)
  })

  it.each([
    'text/plain',
    'application/x-www-form-urlencoded',
    'multipart/form-data; boundary=x',
    'application/json; charset=utf-16',
    'application/json, text/plain',
    'application/jsonp',
    'application/json; a=b',
    '',
    ';',
  ])('[HTTP-24] rejects the Content-Type %j', async (type) => {
    expect(await post('{}', { 'content-type': type })).toEqual([415, 'unsupported_media_type'])
  })

  it('[HTTP-24] rejects a body without a Content-Type', async () => {
    expect(await post('{}', {})).toEqual([415, 'unsupported_media_type'])
  })
})

describe('jsonBody', () => {
  it.each(['null', 'true', '1', '"text"', '[]', '[{"user_id":"u"}]', ''])(
    '[HTTP-24] rejects %j, which is not an object',
    async (body) => {
      expect(await createServer(PARSERS.jsonBody).post(body)).toEqual([400, 'invalid_request'])
    },
  )

  it('[HTTP-24] rejects a request without a body', async () => {
    expect(await createServer(PARSERS.jsonBody).post('', {})).toEqual([400, 'invalid_request'])
  })

  it('[HTTP-24] limits the nesting depth', async () => {
    const { post } = createServer(PARSERS.jsonBody)
    const nested = (depth: number) => `{"a":${'['.repeat(depth - 1)}1${']'.repeat(depth - 1)}}`
    expect(await post(nested(MAX_BODY_DEPTH))).toEqual(OK)
    expect(await post(nested(MAX_BODY_DEPTH + 1))).toEqual([400, 'invalid_request'])
    expect(await post(nested(4_000))).toEqual([400, 'invalid_request'])
  })

  it('[HTTP-24] accepts a byte order mark, escapes and duplicate keys, and treats __proto__ as data', async () => {
    const { post, bodies } = createServer(PARSERS.jsonBody)
    await post('\ufeff{"user_id":"a","user_id":"\\u0062","__proto__":{"region":"us"},"constructor":1}')
    expect(bodies).toMatchObject([{ user_id: 'b' }])
    expect(bodies[0]).not.toHaveProperty('region')
    expect({}).not.toHaveProperty('region')
  })
})

describe('exactJsonBody', () => {
  it('keeps large integers exact, and leaves a missing body undefined', async () => {
    const { post, bodies } = createServer(PARSERS.exactJsonBody)
    await post('9223372036854775807')
    await post('')
    expect(bodies).toEqual([2n ** 63n - 1n, undefined])
  })
})

it('onRead can reject a body before it is parsed', async () => {
  const onRead = (_res: unknown, { length: bytes }: Buffer) => {
    throw new RequestRejectedError(bytes === 3 ? 'rate_limited' : 'internal', 'too expensive')
  }
  for (const parser of [jsonBody({ maxBytes, onRead }), exactJsonBody(JSON.parse, { maxBytes, onRead })])
    expect(await createServer(parser).post('{{{')).toEqual([429, 'rate_limited'])
})

describe.each(Object.entries(PARSERS))('%s', (_name, parser) => {
  it.each(['gzip', 'br', 'deflate', 'gzip, identity', 'nonsense'])(
    '[HTTP-24] rejects the Content-Encoding %j',
    async (encoding) => {
      const headers = { ...JSON_HEADERS, 'content-encoding': encoding }
      expect(await createServer(parser).post('{}', headers)).toEqual([415, 'unsupported_encoding'])
    },
  )

  it('[HTTP-34] accepts a body exactly at the size limit, but nothing larger', async () => {
    const { post } = createServer(parser)
    expect(await post('{}'.padEnd(maxBytes))).toEqual(OK)
    expect(await post('{}'.padEnd(maxBytes + 1))).toEqual([413, 'payload_too_large'])
  })

  it('[HTTP-34] responds with 413 without waiting for the end of the body', async () => {
    const port = await serve(createServer(parser).app)
    for (const bytes of [head(`Content-Length: ${maxBytes + 1}`), CHUNKED + chunk(maxBytes + 1)])
      expect(await new Wire(port).write(bytes).responses()).toMatchObject([{ status: 413 }])
  })

  it('[HTTP-18] does not run the handler if the client disconnected before its body was read', async () => {
    let isReading = false
    const waitForDisconnect: RequestHandler = async (req, _res, next) => {
      await once(req.socket, 'close')
      next()
      isReading = true
    }
    const { app, bodies } = createServer(waitForDisconnect, parser)
    new Wire(await serve(app)).write(head('Content-Length: 2'), '{}').socket.end()
    await eventually('the server reads the body', () => isReading)
    expect(bodies).toEqual([])
  })
})

describe('the total memory budget of rawBody', () => {
  async function serveWithBudget() {
    let received = 0
    const count: RequestHandler = (req, _res, next) => {
      req.on('data', (bytes: Buffer) => (received += bytes.length))
      next()
    }
    const server = createServer(count, rawBody({ maxBytes, maxTotalBytes: 1.5 * maxBytes }))
    const port = await serve(server.app)
    /** Resolves when the server has read the first bytes of an unfinished body. */
    async function upload(bytes: number) {
      const expected = received + bytes
      const wire = new Wire(port).write(CHUNKED, chunk(bytes))
      await eventually('the bytes arrive', () => received === expected)
      return wire
    }
    const expectUnused = async () => {
      await upload(maxBytes / 2)
      expect(await server.post(' '.repeat(maxBytes))).toEqual(OK)
    }
    return { ...server, upload, expectUnused }
  }

  it('rejects the body that exceeds the budget, and is fully available again afterward', async () => {
    const { upload, expectUnused } = await serveWithBudget()
    const first = await upload(maxBytes)
    const second = await upload(maxBytes)
    expect(await second.responses()).toMatchObject([
      { status: 429, body: expect.stringContaining('too_many_uploads') },
    ])
    await second.closed
    expect(await first.write(chunk(0)).responses()).toMatchObject([{ status: 200 }])
    await expectUnused()
  })

  it("reclaims a body's bytes when its client disconnects", async () => {
    const { upload, expectUnused, measurements } = await serveWithBudget()
    ;(await upload(maxBytes)).socket.destroy()
    await eventually('the measurement', () => measurements.length === 1)
    await expectUnused()
  })

  it('does not count an oversized body that is being discarded', async () => {
    const { upload, expectUnused } = await serveWithBudget()
    expect(await (await upload(maxBytes + 1)).responses()).toMatchObject([{ status: 413 }])
    await expectUnused()
  })
})
