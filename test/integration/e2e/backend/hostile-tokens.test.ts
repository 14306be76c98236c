import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { createSigner } from 'fast-jwt'
import supertest from 'supertest'
import { silentLogger } from '#src/base/logger-port.ts'
import { type HttpServer, listen } from '#src/platform/http/listen.ts'
import { LINES_PER_MINUTE } from '#src/platform/http/log-budget.ts'
import { recordingLog } from '#support/backend/api-fixture.ts'
import { newMain } from '#support/backend/composed-main.ts'
import { Wire, type WireResponse } from '#support/e2e/http-wire.ts'

const KEY = 'the secret of the login service 01'
const main = newMain({ logLevel: 'debug' }, KEY)
const exp = Math.floor(main.nowMs() / 1000) + 600
const sign = (claims: object) =>
  createSigner({ key: KEY, algorithm: 'HS256', noTimestamp: true })({ sub: 'alice', exp, ...claims })
const good = sign({})

let server: HttpServer
beforeAll(async () => {
  server = await listen(main.app, { host: '127.0.0.1', port: 0, log: silentLogger })
})
afterAll(() => server.close(0))

async function list(headers: readonly string[], query = ''): Promise<WireResponse | undefined> {
  const wire = new Wire(server.port)
  const head = [`GET /game/sessions?user_id=alice${query} HTTP/1.1`, 'Host: localhost', ...headers]
  const [response] = await wire.write(`${head.join('\r\n')}\r\n\r\n`).responses()
  wire.socket.destroy()
  return response
}

describe('a request to a protected server', () => {
  it('[ACC-16] is served if it has one valid token', async () => {
    expect((await list([`Authorization: Bearer ${good}`]))?.status).toBe(200)
    expect((await list([`authorization:bearer   ${good}`]))?.status).toBe(200)
  })

  const bearer = `Authorization: Bearer ${good}`
  it.each([bearer, 'authorization: Bearer x'])(
    '[ACC-16] is rejected with 400 if it has a second Authorization header (%#)',
    async (second) => {
      const response = await list([bearer, second])
      expect(response?.status).toBe(400)
      expect(response?.body).not.toContain(good.slice(0, 20))
    },
  )

  const rejected: [what: string, headers: string[], query?: string][] = [
    ['two tokens in one header', [`${bearer}, Bearer x`]],
    ['a token in the query', [], `&access_token=${good}&token=${good}`],
    ['a token in a cookie', [`Cookie: token=${good}`]],
    ['another scheme', [`Authorization: Basic ${good}`]],
    ['a token without a scheme', [`Authorization: ${good}`]],
    ['an empty token', ['Authorization: Bearer ']],
    ['a token of 8 KB', [`Authorization: Bearer ${sign({ filler: 'x'.repeat(6_200) })}`]],
    ['a truncated token', [bearer.slice(0, -1)]],
    ['bytes that are not ASCII', [`Authorization: Bearer \xff\xfe.\xfd.\x80`]],
  ]
  it.each(rejected.map(([what, ...request]) => [what, request] as const))(
    '[ACC-16] is rejected with 401 if it has %s',
    async (_what, request) => {
      const response = await list(...request)
      expect(response?.status).toBe(401)
      expect(response?.headers['www-authenticate']).toBe('Bearer')
      expect(response?.body).not.toContain(good.slice(0, 20))
    },
  )

  it('[ACC-16] does not leak any part of a token into the log', () => {
    expect(main.lines.length).toBeGreaterThan(10)
    const log = JSON.stringify(main.lines)
    for (const part of good.split('.')) expect(log).not.toContain(part)
  })
})

it("[TEL-4] a player's flood of forbidden requests writes few log lines", async () => {
  const { app, lines } = newMain({}, KEY)
  for (let sent = 0; sent < 2 * LINES_PER_MINUTE; sent++)
    await supertest(app).get('/api/regions').set('authorization', `Bearer ${good}`).expect(403)
  expect(lines.filter(({ level }) => level === 'info')).toHaveLength(LINES_PER_MINUTE)
})

it('[TEL-4] a flood of rejected tokens and malformed requests writes few log lines', async () => {
  const flooded = newMain({}, KEY)
  const lines: Parameters<typeof recordingLog>[0] = []
  const http = await listen(flooded.app, { host: '127.0.0.1', port: 0, log: recordingLog(lines) })
  const forged = 'GET /game/sessions HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer x\r\n\r\n'
  for (let sent = 0; sent < 2 * LINES_PER_MINUTE; sent++)
    for (const bytes of [forged, 'not HTTP\r\n\r\n']) {
      const wire = new Wire(http.port)
      await wire.write(bytes).responses()
      wire.socket.destroy()
    }
  await http.close(0)
  for (const log of [flooded.lines, lines])
    expect(log.filter(({ level }) => level === 'info')).toHaveLength(LINES_PER_MINUTE)
})
