import { describe, expect, it } from '@jest/globals'
import { within } from '#src/base/runtime-port.ts'
import { ActiveCount, type SessionCount } from '#src/backend/sessions/active-count.ts'
import { manualRuntime } from '#support/manual-runtime.ts'

const STORED = 7

function createCount(published: SessionCount | undefined, queryMs = 0) {
  const { runtime, advance } = manualRuntime()
  const state = { published, queries: 0 }
  const count = new ActiveCount({
    store: {
      async countActive(_region, deadline) {
        state.queries += 1
        await within(deadline, 'the count', runtime.sleep(queryMs))
        return STORED
      },
    },
    runtime,
    region: 'eu',
    published: () => state.published,
  })
  count.start()
  return { count, state, advance }
}

describe('the active session count', () => {
  it('runs one query at a time, so that an older result cannot replace a newer result', async () => {
    const { count, state, advance } = createCount(undefined, 8_000)
    void count.refreshForHeartbeat()
    void count.refreshSoon()
    await advance(8_000)
    expect(state.queries).toBe(1)
    expect(count.current.activeSessions).toBe(STORED)
  })

  it("uses the leader's count, and starts counting when this server becomes the leader", async () => {
    const { count, state, advance } = createCount({ activeSessions: 3, countedAt: 1 })
    await count.refreshForHeartbeat()
    await advance(25_000)
    expect(state.queries).toBe(0)
    expect(count.baseline.count).toBe(3)
    state.published = undefined
    expect(count.current.activeSessions).toBe(3)
    await advance(10_000)
    expect(count.current.activeSessions).toBe(STORED)
  })

  it("does not assume that the leader's count includes the sessions of the last round", async () => {
    const { count, advance } = createCount({ activeSessions: 3, countedAt: 1 })
    await advance(5_000)
    count.recordAdded(2)
    await advance(10_000)
    expect(count.baseline.addedSince).toBe(2)
    await advance(10_000)
    expect(count.baseline.addedSince).toBe(0)
  })

  it("prefers its own extra count to the leader's older count", async () => {
    const { count, advance } = createCount({ activeSessions: 3, countedAt: 1 })
    void count.refreshSoon()
    await advance(10_500)
    expect([count.current.activeSessions, count.baseline.count]).toEqual([STORED, STORED])
  })

  it('cancels a slow count when the server stops', async () => {
    const { count } = createCount(undefined, 20_000)
    await count.stop()
    expect(count.current).toEqual({})
  })
})
