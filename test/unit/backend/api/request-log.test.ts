import { describe, expect, it } from '@jest/globals'
import request from 'supertest'
import { signPlayerToken } from '#src/backend/auth/player-tokens.ts'
import type { RegionClient } from '#src/backend/regions/ports.ts'
import { newMain } from '#support/backend/composed-main.ts'
import {
  bearer,
  fixture,
  get,
  type LogLine,
  post,
  SESSION_ID,
  upgrade,
} from '#support/backend/api-fixture.ts'

const KEY = 'the secret of the login service 01'

const requestLines = (lines: LogLine[]) => lines.filter(({ message }) => message === 'request')

/** Returns the status, the user and the session in each request's log line. */
function logged(lines: LogLine[]): unknown[][] {
  return requestLines(lines).map((line) => [line['status'], line['user_id'], line['session_id']])
}

describe('the log line of a start request', () => {
  it('[TEL-3] includes the user and session IDs for a direct request', async () => {
    const { app, lines } = newMain()
    const { body } = await post(app, '/game/start', { user_id: 'ann' })
    expect(logged(lines)).toEqual([[201, 'ann', body.session_id]])
  })

  it('[TEL-3] includes the user and session IDs for a forwarded request', async () => {
    const { app, lines } = newMain()
    const headers = { 'gamemesh-forwarded': 'main', 'gamemesh-session-id': SESSION_ID }
    await post(app, '/game/start', { user_id: 'ann' }, headers)
    expect(logged(lines)).toEqual([[201, 'ann', SESSION_ID]])
  })

  it('[TEL-3] includes the user and session IDs on both servers when main forwards the request', async () => {
    const region = fixture('regional')
    const client: RegionClient = {
      async send({ url, headers, body }) {
        const response = await request(region.app).post(new URL(url).pathname).set(headers).send(body)
        return { status: response.status, headers: response.headers, body: response.text }
      },
      close: async () => {},
    }
    const { app, lines } = newMain({}, undefined, { client })
    await post(app, '/api/regions/register', { region: 'eu', base_url: 'http://eu' }).expect(200)
    const { body } = await post(app, '/game/start', { user_id: 'ann' })
    expect(body.region).toBe('eu')
    expect(logged(lines).at(-1)).toEqual([201, 'ann', body.session_id])
    expect(logged(region.lines)).toEqual([[201, 'ann', body.session_id]])
  })

  it('[TEL-3] includes the user ID if the request fails', async () => {
    const { app, lines } = newMain({ mainAcceptsSessions: false })
    await post(app, '/game/start', { user_id: 'ann' })
    expect(logged(lines)).toEqual([[503, 'ann', undefined]])
  })

  it('[TEL-3] includes the user ID from the token, not the ID that the player claims', async () => {
    const { app, lines } = newMain({}, KEY)
    await post(app, '/game/start', { user_id: 'ann' }, bearer(signPlayerToken(KEY, 'mallory')))
    expect(logged(lines)).toEqual([[403, 'mallory', undefined]])
  })
})

describe('the log line of a request for a session', () => {
  type App = ReturnType<typeof newMain>['app']
  const REQUESTS: [string, (app: App, id: string) => Promise<{ status: number }>][] = [
    ['an exit', (app, id) => post(app, '/game/exit', { session_id: id })],
    ['a lookup', (app, id) => get(app, `/game/sessions/${id}`)],
    ['a heartbeat', (app, id) => post(app, `/game/sessions/${id}/heartbeat`, {})],
    ['a relocation', (app, id) => post(app, `/game/sessions/${id}/relocate`, { region: 'main' })],
  ]

  it.each(REQUESTS)('[TEL-3] includes the user and session IDs for %s', async (_what, send) => {
    const { app, lines } = newMain()
    const { body } = await post(app, '/game/start', { user_id: 'ann' })
    await send(app, body.session_id)
    expect(logged(lines).slice(1)).toEqual([[200, 'ann', body.session_id]])
  })

  it.each(REQUESTS)(
    '[TEL-3] includes the session ID for %s even if the session does not exist',
    async (_what, send) => {
      const { app, lines } = newMain()
      await send(app, SESSION_ID)
      expect(logged(lines)).toEqual([[404, undefined, SESSION_ID]])
    },
  )

  it('[TEL-3] includes the session ID for a WebSocket handshake', async () => {
    const { app, lines } = newMain()
    const { body } = await post(app, '/game/start', { user_id: 'ann' })
    await upgrade(app, `/game/sessions/${body.session_id}/live`)
    expect(requestLines(lines).at(-1)).toMatchObject({ status: 101, session_id: body.session_id })
  })

  it("[TEL-3] includes the user ID when a user's sessions are listed", async () => {
    const { app, lines } = newMain()
    await get(app, '/game/sessions?user_id=ann')
    expect(logged(lines)).toEqual([[200, 'ann', undefined]])
  })
})

describe("the client's address", () => {
  async function loggedAddress(path: string, headers: Record<string, string>) {
    const { app, lines } = newMain({}, KEY)
    await get(app, path, headers)
    return requestLines(lines).map((line) => [line['status'], line['client_ip'], line['forwarded_for']])
  }
  const PROXIED = { 'x-forwarded-for': '203.0.113.9' }

  it.each([
    ['/game/players', 401],
    ['/no/such/path', 404],
  ])('[TEL-3] is logged when a request for %s is rejected with %d', async (path, status) => {
    expect(await loggedAddress(path, PROXIED)).toEqual([[status, '127.0.0.1', '203.0.113.9']])
  })

  it('[TEL-3] is not logged for a successful request', async () => {
    const headers = { ...PROXIED, ...bearer(signPlayerToken(KEY, 'ann')) }
    expect(await loggedAddress('/game/players', headers)).toEqual([[200, undefined, undefined]])
  })

  it('[TEL-3] is truncated to the end of a long X-Forwarded-For header, which is the part that proxies add', async () => {
    const header = `${'1.1.1.1, '.repeat(500)}203.0.113.9`
    expect(await loggedAddress('/game/players', { 'x-forwarded-for': header })).toEqual([
      [401, '127.0.0.1', header.slice(-128)],
    ])
  })
})
