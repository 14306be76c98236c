import { describe, expect, it } from '@jest/globals'
import request from 'supertest'
import { NO_DEMO } from '#src/backend/startup/supervisor-link.ts'
import { newMain } from '#support/backend/composed-main.ts'
import { Client } from '#support/backend/feeds-fixture.ts'
import { get, post, upgrade } from '#support/backend/api-fixture.ts'
import { expectSelfContained } from '../pages.ts'

describe('the console pages', () => {
  it.each(['/', '/lab', '/cards'])(
    '[HTTP-30] serve %s without third-party resources or inline scripts',
    async (path) => {
      expectSelfContained(await get(newMain().app, path))
    },
  )

  it('[CON-10] have compressed assets that browsers can cache forever', async () => {
    const { app } = newMain()
    const [, script = ''] = /<script[^>]* src="\.?\/?([^"]+)"/.exec((await get(app, '/')).text) ?? []
    const { status, headers } = await request(app).head(`/${script}`).set('accept-encoding', 'br')
    expect([status, headers['content-encoding']]).toEqual([200, 'br'])
    expect(headers['cache-control']).toContain('immutable')
  })

  it.each(['/assets/missing.js', '/assets/..%2frender.cjs', '/assets/', '/render.cjs'])(
    '[HTTP-13] do not include %s',
    async (path) => {
      const { status, body } = await get(newMain().app, path)
      expect([status, body.code]).toEqual([404, 'not_found'])
    },
  )
})

describe('GET /cards/server', () => {
  it('[GAME-2186] reports that an ordinary server has neither guests nor a demo', async () => {
    await get(newMain().app, '/cards/server').expect(200, { allows_guests: false, has_demo: false })
  })
})

describe('GET /api/console', () => {
  it('[CON-1] sends the state of the cluster over a WebSocket', async () => {
    const { status, accept } = await upgrade(newMain().app, '/api/console')
    const client = new Client()
    client.listener = accept?.(client)
    expect(status).toBe(101)
    expect(client.take('cluster')).toHaveLength(1)
  })

  it('responds with 426 to a request that is not a handshake', async () => {
    const { status, headers } = await get(newMain().app, '/api/console')
    expect([status, headers['upgrade']]).toEqual([426, 'websocket'])
  })
})

describe('POST /api/demo', () => {
  it('[CON-6] passes only valid commands to the supervisor', async () => {
    const sent: unknown[] = []
    const demo = { state: NO_DEMO, onEvent: () => {}, send: (command: unknown) => void sent.push(command) }
    const { app } = newMain({}, undefined, { demo })
    await post(app, '/api/demo', { do: 'play', players: 3, extra: true }).expect(200)
    await post(app, '/api/demo', { do: 'play', players: 201 }).expect(400)
    await post(app, '/api/demo', { do: 'kill' }).expect(400)
    expect(sent).toEqual([{ do: 'play', players: 3 }])
  })

  it('[CON-6] does not exist without a supervisor', async () => {
    expect((await post(newMain().app, '/api/demo', { do: 'play', players: 3 })).status).toBe(404)
  })
})
