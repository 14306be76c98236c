import { describe, expect, it } from '@jest/globals'
import request from 'supertest'
import { PROBLEM_TYPE } from '#src/platform/http/headers.ts'
import { newMain } from '#support/backend/composed-main.ts'
import { Client } from '#support/backend/feeds-fixture.ts'
import { get, post, SESSION_ID, upgrade } from '#support/backend/api-fixture.ts'

const livePath = (sessionId: string) => `/game/sessions/${sessionId}/live`

async function serverWithSession() {
  const server = newMain()
  const { body } = await post(server.app, '/game/start', { user_id: 'ann' }).expect(201)
  return { ...server, sessionId: String(body.session_id) }
}

describe('GET /game/sessions/{session_id}/live', () => {
  it.each([
    ['', ['active', 'exited']],
    ['?after=1', ['exited']],
  ])('[LIVE-2] accepts the query %j and streams the states %j', async (query, expected) => {
    const { app, sessionId, advance } = await serverWithSession()
    const { status, accept } = await upgrade(app, livePath(sessionId) + query)
    expect(status).toBe(101)
    const client = new Client()
    client.listener = accept?.(client)
    await advance(0)
    await post(app, '/game/exit', { session_id: sessionId }).expect(200)
    expect(client.take('session').map((message) => message['status'])).toEqual(expected)
  })

  it('[LIVE-5] responds with 426 to a request that is not a handshake', async () => {
    const { app, sessionId } = await serverWithSession()
    const { status, headers, body } = await get(app, livePath(sessionId))
    expect([status, headers['upgrade'], body.code]).toEqual([426, 'websocket', 'upgrade_required'])
  })

  it.each([
    [livePath('nonsense'), 400, 'invalid_request'],
    [`${livePath(SESSION_ID)}?after=-1`, 400, 'invalid_request'],
  ])('[LIVE-5] rejects a handshake for %s with %d %s', async (target, status, code) => {
    const response = await upgrade(newMain().app, target)
    expect([response.status, JSON.parse(response.body).code]).toEqual([status, code])
    expect(response.headers['content-type']).toContain(PROBLEM_TYPE)
  })

  it('[HTTP-13] does not accept HEAD', async () => {
    const { status, headers } = await request(newMain().app).head(livePath(SESSION_ID))
    expect([status, headers['allow']]).toEqual([405, 'GET, OPTIONS'])
  })
})
