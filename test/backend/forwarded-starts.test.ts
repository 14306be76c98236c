import { describe, expect, it } from '@jest/globals'
import { post } from './api/fixture.ts'
import { newMain } from './composed-main.ts'

const FORWARDED = { 'gamemesh-forwarded': 'eu' }

describe('a forwarded start', () => {
  it('[FWD-28] runs on a main that accepts sessions', async () => {
    const { application } = newMain()
    const answer = await post(application, '/game/start', { user_id: 'u', region: 'eu' }, FORWARDED)
    expect([answer.status, answer.json['region']]).toEqual([201, 'main'])
  })

  it('[FWD-28] is refused by a main that accepts no sessions', async () => {
    const { application } = newMain({ mainAcceptsSessions: false })
    for (const headers of [FORWARDED, {}]) {
      const answer = await post(application, '/game/start', { user_id: 'u' }, headers)
      expect(answer).toMatchObject({ status: 503, json: { code: 'no_region' } })
      expect(answer.headers['retry-after']).toBe('5')
    }
  })
})
