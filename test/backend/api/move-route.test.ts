import { beforeEach, describe, expect, it } from '@jest/globals'
import { EXPIRED_ID, fixture, post, SESSION_ID, type Fixture } from './fixture.ts'

let main: Fixture
beforeEach(() => {
  main = fixture()
})

describe('POST /game/sessions/{session_id}/move', () => {
  const path = (sessionId: string) => `/game/sessions/${sessionId}/move`

  it('[HTTP-46] moves the session and shows it with its moves', async () => {
    const { status, json } = await post(main.application, path(SESSION_ID), { region: 'us' })
    expect(status).toBe(200)
    expect(json).toEqual({
      session_id: SESSION_ID,
      user_id: 'user123',
      region: 'us',
      started_at: '2024-01-15T10:30:00.000Z',
      status: 'active',
      epoch: 1,
      moves: [{ from: 'eu', to: 'us', moved_at: '2024-01-15T10:35:00.000Z' }],
    })
  })

  it.each([
    [EXPIRED_ID, { region: 'us' }, 409, 'session_ended'],
    [SESSION_ID.replace(/0$/, '9'), { region: 'us' }, 404, 'session_not_found'],
    [SESSION_ID, { region: 'U S' }, 400, 'invalid_request'],
    [SESSION_ID, {}, 400, 'invalid_request'],
  ])('[HTTP-46] %s to %j: %d %s', async (sessionId, body, status, code) => {
    const answer = await post(main.application, path(sessionId), body)
    expect([answer.status, answer.json['code']]).toEqual([status, code])
  })
})
