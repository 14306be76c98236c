import { describe, expect, it } from '@jest/globals'
import { StoreUnavailableError } from '#src/backend/storage/errors.ts'
import { serveInMemory } from '#support/simulation/world/sim-http.ts'
import { get } from '#support/backend/api-fixture.ts'
import { newMain } from '#support/backend/composed-main.ts'
import { MESH_OF_ONE } from '#support/shared-store-servers.ts'

function newServer() {
  const { app, state, store, lines, advance } = newMain()
  const failure: { reason?: Error | undefined } = {}
  const check = store.check.bind(store)
  store.check = async (deadline) => {
    if (failure.reason) throw failure.reason
    await check(deadline)
  }
  const loggedMessages = () =>
    lines.map(({ message }) => message).filter((message) => message.includes('ready'))
  const ready = () => get(app, '/ready')
  return { app, state, store, advance, failure, lines, loggedMessages, ready }
}

describe('readiness', () => {
  it('[HTTP-28] a server is ready while its store is healthy', async () => {
    const response = await newServer().ready()
    expect([response.status, response.body]).toEqual([
      200,
      { status: 'ready', checks: { server: 'ok', store: 'ok' } },
    ])
  })

  it('[HTTP-28] a server that is shutting down is not ready', async () => {
    const { state, ready } = newServer()
    state.isStopping = true
    const response = await ready()
    expect([response.status, response.headers['retry-after'], response.body]).toEqual([
      503,
      '1',
      { status: 'unready', checks: { server: 'shutting down', store: 'ok' } },
    ])
  })

  it.each([
    [499, []],
    [1_000, ['not ready: the store is unavailable']],
  ])('[HTTP-28] a probe whose store check times out after %d ms logs %j', async (ms, expected) => {
    const { app, store, advance, loggedMessages } = newServer()
    store.check = (deadline) => new Promise((_resolve, reject) => deadline.onAbort(reject))
    let disconnect = () => {}
    const onDisconnect = (close: () => void) => void (disconnect = close)
    const response = serveInMemory(app).handle({ method: 'GET', target: '/ready', headers: {}, onDisconnect })
    await advance(0)
    await advance(ms)
    disconnect()
    await response
    expect(loggedMessages()).toEqual(expected)
  })

  it('[HTTP-28] a server that has never had a lease is not ready', async () => {
    const server = newMain()
    server.start()
    await server.advance(0)

    const response = await get(server.app, '/ready')
    expect([response.status, response.body.checks]).toEqual([
      503,
      { server: 'cannot renew its lease', store: 'ok' },
    ])
  })

  it.each([
    ['idle', 503, {}],
    ['flooded', 200, { idleMs: () => 0 }],
  ])(
    '[HEALTH-2] a server that is %s responds with %d while its renewals time out',
    async (_, status, load) => {
      const content = {
        servers: [],
        drainedRegions: [],
        leasedRegions: [],
        removedRegions: [],
        outagesMs: new Map(),
      }
      const registry = { renewLease: async () => {}, read: async () => content, put: async () => {} }
      const server = newMain({}, undefined, { registry, openMesh: async () => MESH_OF_ONE, ...load })
      server.start()
      await server.advance(5_000)
      registry.renewLease = () => new Promise(() => {})
      await server.advance(20_000)
      expect((await get(server.app, '/ready')).status).toBe(status)
    },
  )

  it('[LOAD-4] a flood of probes causes one store check at a time', async () => {
    const { app, store, advance } = newServer()
    const checked = Promise.withResolvers<void>()
    let checks = 0
    store.check = () => (checks++, checked.promise)
    const server = serveInMemory(app)
    const probe = () => server.handle({ method: 'GET', target: '/ready', headers: {} })
    const responses = Promise.all(Array.from({ length: 100 }, probe))
    await advance(1)
    checked.resolve()
    expect([new Set((await responses).map(({ status }) => status)), checks]).toEqual([new Set([200]), 1])
  })

  it('[HTTP-28] a server with an unhealthy store is not ready, and logs the reason once per change', async () => {
    const { failure, ready, loggedMessages, lines } = newServer()
    failure.reason = new StoreUnavailableError('db-7.internal refuses the connection')
    for (let time = 0; time < 3; time++) {
      const response = await ready()
      expect([response.status, response.body.checks]).toEqual([
        503,
        { server: 'ok', store: 'not responding' },
      ])
      expect(response.text).not.toContain('db-7')
    }
    expect(loggedMessages()).toEqual(['not ready: the store is unavailable'])
    expect(lines.find(({ message }) => message.startsWith('not ready'))?.['error']).toContain('db-7.internal')
    failure.reason = undefined
    expect((await ready()).status).toBe(200)
    expect((await ready()).status).toBe(200)
    expect(loggedMessages()).toEqual([
      'not ready: the store is unavailable',
      'ready again: the store has recovered',
    ])
    expect(lines.find(({ message }) => message.startsWith('ready again'))?.level).toBe('warn')
  })
})
