import { describe, expect, it, jest } from '@jest/globals'
import { createApp } from '#src/backend/app.ts'
import { serveInMemory } from '#support/simulation/world/sim-http.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { newMain } from '#support/backend/composed-main.ts'
import { fixture, get, post, SESSION_ID } from '#support/backend/api-fixture.ts'

describe('GET /metrics', () => {
  it('responds with the text and the content type of the metrics source', async () => {
    const { status, headers, text } = await get(fixture().app, '/metrics')
    expect([status, text]).toEqual([200, 'up 1\n'])
    expect(headers['content-type']).toBe('text/plain; version=0.0.4; charset=utf-8')
  })

  it('[HTTP-38] renders the metrics once for concurrent requests', async () => {
    const { runtime, advance } = manualRuntime()
    const metrics = jest.fn(() => runtime.sleep(10).then(() => ({ contentType: 'text/plain', text: 'up 1' })))
    const server = serveInMemory(createApp({ ...newMain().appDeps, metrics }))
    const scrape = () => server.handle({ method: 'GET', target: '/metrics', headers: { host: 'localhost' } })

    for (const renderings of [1, 2]) {
      await Promise.all([scrape(), scrape(), advance(10)])
      expect(metrics).toHaveBeenCalledTimes(renderings)
    }
  })

  it('[TEL-3] labels requests with the route template instead of the path', async () => {
    const { app } = newMain()
    await get(app, `/game/sessions/${SESSION_ID}`)
    await get(app, '/no/such/path')
    const { text } = await get(app, '/metrics')
    expect(new Set(text.match(/route="[^"]*"/g))).toEqual(
      new Set(['route="/game/sessions/{session_id}"', 'route="unmatched"']),
    )
  })

  it('[HTTP-13] accepts only GET and HEAD', async () => {
    const { status, headers } = await post(fixture().app, '/metrics', {})
    expect([status, headers['allow']]).toEqual([405, 'GET, HEAD, OPTIONS'])
  })
})
