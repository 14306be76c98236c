import { describe, expect, it } from '@jest/globals'
import { post } from '#support/backend/api-fixture.ts'
import { newMain } from '#support/backend/composed-main.ts'

const FORWARDED = { 'gamemesh-forwarded': 'eu' }

describe('a forwarded start request', () => {
  it('[FWD-28] runs on a main server that accepts sessions', async () => {
    const response = await post(newMain().app, '/game/start', { user_id: 'u', region: 'eu' }, FORWARDED)
    expect([response.status, response.body.region]).toEqual([201, 'main'])
  })

  it('[FWD-28] is rejected by a main server that does not accept sessions', async () => {
    const { app } = newMain({ mainAcceptsSessions: false })
    for (const headers of [FORWARDED, {}]) {
      const response = await post(app, '/game/start', { user_id: 'u' }, headers)
      expect([response.status, response.body.code]).toEqual([503, 'no_region'])
      expect(response.headers['retry-after']).toBe('5')
    }
  })
})
