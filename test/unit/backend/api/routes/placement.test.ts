import { describe, expect, it } from '@jest/globals'
import { fixture, post } from '#support/backend/api-fixture.ts'

describe('POST /api/placement/explain', () => {
  const EXPLAIN = '/api/placement/explain'

  it('[PLC-14] ranks the servers for a start request and gives reasons, without creating a session', async () => {
    const { app, fakes } = fixture()
    const start = { user_id: 'u', region: 'eu', latencies_ms: { eu: 24 } }
    const { status, body } = await post(app, EXPLAIN, start, { 'client-location': '52.5,13.4' })
    expect(status).toBe(200)
    expect(body).toEqual({
      policy: 'balanced',
      ranked: [{ region: 'eu', instance: 'default', score: 24, reason: '24 ms measured' }],
      excluded: [{ region: 'us', instance: 'default', reason: 'draining' }],
    })
    expect(fakes.explained).toMatchObject([
      { userId: 'u', preferredRegion: 'eu', location: { latitude: 52.5, longitude: 13.4 } },
    ])
    expect(fakes.starts).toEqual([])
    expect((await post(app, EXPLAIN, { region: 'eu' })).status).toBe(400)
  })

  it('[PLC-14] does not exist on a regional server', async () => {
    expect((await post(fixture('regional').app, EXPLAIN, { user_id: 'u' })).status).toBe(404)
  })
})
