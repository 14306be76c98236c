import { describe, expect, it } from '@jest/globals'
import { fixture, post, REQUEST_TIMEOUT_MS, send } from './fixture.ts'

describe('/api/regions/{region}/drain', () => {
  it('[HTTP-47] drains and releases a region, and tells how many sessions it has', async () => {
    const { application, parts } = fixture()
    const drained = await post(application, '/api/regions/eu/drain', {})
    expect([drained.status, drained.json]).toEqual([200, { region: 'eu', drained: true, active_sessions: 7 }])
    const released = await send(application, 'DELETE', '/api/regions/eu/drain')
    expect(released.json).toEqual({ region: 'eu', drained: false, active_sessions: 7 })
    expect(parts.drains).toEqual([
      ['eu', true],
      ['eu', false],
    ])
  })

  it('[HTTP-17] says in time that the outcome is unknown when the store does not answer', async () => {
    const { application, parts, advance } = fixture()
    parts.drain = () => Promise.reject(new Error('the driver gave up'))
    const failed = post(application, '/api/regions/eu/drain', {})
    expect(await failed).toMatchObject({ status: 503, json: { code: 'outcome_unknown' } })
    parts.drain = () => new Promise(() => {})
    const late = post(application, '/api/regions/eu/drain', {})
    await advance(REQUEST_TIMEOUT_MS)
    expect(await late).toMatchObject({ status: 503, json: { code: 'outcome_unknown' } })
  })

  it('[HTTP-47] refuses what is no name of a region, and exists at main only', async () => {
    expect((await post(fixture().application, '/api/regions/E%20U/drain', {})).status).toBe(400)
    expect((await post(fixture('regional').application, '/api/regions/eu/drain', {})).status).toBe(404)
  })
})
