// Tests what a server postpones for a player who reconnects during a match.
import { describe, expect, it, jest } from '@jest/globals'
import { DEFAULT_SESSION_SETTINGS } from '#src/backend/sessions/session.ts'
import { createFeeds } from '#support/backend/feeds-fixture.ts'

const TTL_MS = 300_000

async function createServer({ isStoreSaturated = true, ttlMs = 0 } = {}) {
  const load = { isStoreSaturated, isLoopSaturated: false }
  const peers = { isSurging: false }
  const deps = { load, peers, isSilent: async () => true }
  const server = await createFeeds(deps, { ...DEFAULT_SESSION_SETTINGS, ttlMs })
  const keepAlive = jest.spyOn(server.store, 'keepAlive')
  const relocate = jest.spyOn(server.store, 'relocate')

  return {
    ...server,
    load,
    peers,
    keepAlive,
    resume: () => server.connect({ unreachable: 'eu', playing: 'true' }),
    /** Returns the priorities of the polls and relocations so far. */
    calls: () => [...keepAlive.mock.calls, ...relocate.mock.calls].map((args) => args[2].priority),
  }
}

describe("a returning player's session", () => {
  it.each([
    [2_000, false],
    [30_000, true],
  ])(
    '[LOAD-25] is polled and relocated with low priority after %i ms (overload: %s)',
    async (ms, isStoreSaturated) => {
      const { resume, calls, advance, find } = await createServer({ isStoreSaturated })
      await resume()
      await advance(ms - 1)
      expect(calls()).toEqual([])

      await advance(5_000)
      expect(calls()).toEqual(['low', 'low'])
      expect(await find()).toMatchObject({ region: 'us' })
    },
  )

  it('[LOAD-25] also waits while only another server is overloaded', async () => {
    const { resume, calls, peers, advance } = await createServer({ isStoreSaturated: false })
    peers.isSurging = true
    await resume()
    await advance(20_000)
    expect(calls()).toEqual([])
  })

  it('[LOAD-25] catches up on a missed change as soon as the overload ends', async () => {
    const { resume, exit, load, advance } = await createServer()
    const client = await resume()
    await exit()
    await advance(5_000)

    load.isStoreSaturated = false
    await advance(1_000)
    expect(client.closed).toBeDefined()
  })

  it('[LOAD-25] is read at once after a change event', async () => {
    const { resume, exit, feeds, sessionId, advance } = await createServer()
    const client = await resume()
    await exit()
    feeds.sessions.changed(sessionId, 2)
    await advance(0)
    expect(client.closed).toBeDefined()
  })

  it('[LOAD-25] is kept alive at once if it is about to expire, and still relocates later', async () => {
    const { resume, advance, find } = await createServer({ ttlMs: TTL_MS })
    await advance(TTL_MS - 100)
    await resume()
    await advance(29_000)
    expect(await find()).toMatchObject({ status: 'active', region: 'eu' })

    await advance(2_000)
    expect(await find()).toMatchObject({ status: 'active', region: 'us' })
  })

  it('[SES-35] is kept alive when its last keep-alive is 30 seconds old', async () => {
    const { resume, keepAlive, advance, store, sessionId, runtime, withTimeout } = await createServer({
      ttlMs: TTL_MS,
    })
    await advance(TTL_MS - 10_000)
    await withTimeout((deadline) => store.keepAlive(sessionId, runtime.wallNowMs(), deadline))
    keepAlive.mockClear()
    await advance(20_000)

    await resume()
    await advance(9_000)
    expect(keepAlive).not.toHaveBeenCalled()
    await advance(1_000)
    expect(keepAlive).toHaveBeenCalledTimes(1)
  })
})

it.each([
  [0, 'low'],
  [TTL_MS, undefined],
])('[LOAD-2] a periodic poll has low priority only if it extends no TTL (%i ms)', async (ttlMs, priority) => {
  const { connect, calls, advance } = await createServer({ ttlMs })
  await connect()
  await advance(3_000)
  expect(calls()).toEqual([undefined, priority])
})
