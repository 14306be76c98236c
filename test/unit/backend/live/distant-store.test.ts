import { describe, expect, it } from '@jest/globals'
import { DEFAULT_SESSION_SETTINGS } from '#src/backend/sessions/session.ts'
import { StoreLimit } from '#src/backend/admission/store-limit.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { createFeeds } from '#support/backend/feeds-fixture.ts'

describe('live feeds with a high-latency store', () => {
  it('[LIVE-4, LOSS-6] keep 2,000 sessions with a 12 s TTL alive when each renewal takes 660 ms', async () => {
    const sessionSettings = { ...DEFAULT_SESSION_SETTINGS, ttlMs: 12_000 }
    const { store, runtime, connect, advance, withTimeout } = await createFeeds({}, sessionSettings)
    const keepAlive = store.keepAlive.bind(store)
    const limit = new StoreLimit(runtime, silentLogger)
    store.keepAlive = (sessionId, _nowMs, deadline) =>
      limit.run('keep_alive', 'high', deadline, async () => {
        const nowMs = runtime.wallNowMs()
        await runtime.sleep(660)
        return keepAlive(sessionId, nowMs, deadline)
      })
    const clients = []
    for (let index = 0; index < 2_000; index++) {
      const sessionId = runtime.newId()
      const start = {
        sessionId,
        userId: sessionId,
        region: 'asia',
        idFrom: 'here',
        mayRepeat: false,
      } as const
      await withTimeout((deadline) => store.start({ ...start, nowMs: runtime.wallNowMs() }, deadline))
      clients.push(await connect({ sessionId }))
    }
    await advance(2 * sessionSettings.ttlMs)
    expect(clients.filter(({ closed }) => closed).length).toBe(0)
  })
})
