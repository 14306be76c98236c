import { describe, expect, it } from '@jest/globals'
import { fixture, get } from '#support/backend/api-fixture.ts'

describe('GET /health', () => {
  it('[HTTP-28] responds with exactly {"status":"ok"}, even if the store is down', async () => {
    const { app, fakes } = fixture()
    fakes.checks = { store: 'not responding' }
    const { status, text } = await get(app, '/health')
    expect([status, text]).toEqual([200, '{"status":"ok"}'])
  })
})

describe('GET /ready', () => {
  it('[HTTP-28] responds with 200 when every check passes', async () => {
    const { status, body } = await get(fixture().app, '/ready')
    expect([status, body]).toEqual([200, { status: 'ready', checks: { store: 'ok' } }])
  })

  it('[HTTP-28] responds with 503 and Retry-After, and names the check that failed', async () => {
    const { app, fakes } = fixture()
    fakes.checks = { store: 'not responding', server: 'ok' }
    const { status, headers, body } = await get(app, '/ready')
    expect([status, headers['retry-after']]).toEqual([503, '1'])
    expect(body).toEqual({ status: 'unready', checks: fakes.checks })
  })
})
