import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { problemDocument } from '#src/backend/schemas/problem.ts'
import { type FakeServer, serveFake } from '#support/e2e/fake-server.ts'
import { Wire, type WireResponse } from '#support/e2e/http-wire.ts'

let server: FakeServer['server']

beforeAll(async () => {
  ;({ server } = await serveFake({}, ['game.example', 'Main.Default.svc']))
})
afterAll(() => server.close(0))

async function send(request: string): Promise<WireResponse | undefined> {
  const wire = new Wire(server.port).write(request)
  const [response] = await wire.responses()
  wire.socket.destroy()
  return response
}

const get = (target: string, host: string) => send(`GET ${target} HTTP/1.1\r\nHost:${host}\r\n\r\n`)

describe('the Host header', () => {
  it.each([
    'localhost',
    'LocalHost:8080',
    'localhost.',
    'app.localhost:8080',
    '127.0.0.1:8080',
    '10.1.2.3',
    '127.1',
    '0x7f.0.0.1',
    '[::1]:8080',
    '[FE80::1]',
    'main:8080',
    'game.example',
    'GAME.example.:443',
    'main.default.svc:8080',
    '',
  ])('[HTTP-42] %j is served', async (host) => {
    expect((await get('/health', host))?.status).toBe(200)
  })

  it.each([
    'evil.example',
    'evil.example:8080',
    'evil.example.',
    'localhost.evil.example',
    '127.0.0.1.evil.example',
    'www.game.example',
    'game.example@evil.example',
    'evil.example:80:localhost',
    'evil.example/localhost',
    '[evil.example]',
  ])('[HTTP-42] %j is rejected on every path', async (host) => {
    for (const target of ['/health', '/game/sessions?user_id=u', '/docs/swagger-ui.css', '/nothing']) {
      const response = await get(target, host)
      const problem = problemDocument.parse(JSON.parse(response?.body ?? ''))
      expect([response?.status, problem.code]).toEqual([421, 'host_not_served'])
      expect(problem.detail).toContain('ALLOWED_HOSTS')
    }
  })

  it('[HTTP-42] prevents a page on an unknown host from starting a session', async () => {
    const body = '{"user_id":"u"}'
    const head = `POST /game/start HTTP/1.1\r\nHost: evil.example\r\nContent-Type: application/json`
    expect(await send(`${head}\r\nContent-Length: ${body.length}\r\n\r\n${body}`)).toMatchObject({
      status: 421,
    })
  })

  it('[HTTP-42] is overridden by an absolute URL in the request target', async () => {
    expect((await get('http://evil.example/health', 'localhost'))?.status).toBe(421)
    expect((await get('http://localhost@evil.example/health', 'localhost'))?.status).toBe(421)
    expect((await get('HTTP://Game.example:80/health', 'evil.example'))?.status).toBe(200)
  })

  it('[HTTP-42] is optional in HTTP/1.0', async () => {
    expect((await send('GET /health HTTP/1.0\r\n\r\n'))?.status).toBe(200)
  })
})
