import { describe, expect, it, jest } from '@jest/globals'
import { Feed } from '#src/backend/live/feed.ts'
import { FollowedSessions } from '#src/backend/live/followed-sessions.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { ANONYMOUS } from '#src/platform/http/callers.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { Client, createFeeds } from '#support/backend/feeds-fixture.ts'

const toNearest = ({ region }: { region: string }, nearest: readonly string[]) =>
  nearest.find((name) => name !== region)

describe('a report that a region is unreachable', () => {
  it.each([
    ['relocates the session if the server cannot reach the region either', 'eu', true, 'asia'],
    ['is ignored if the server reaches the region', 'eu', false, 'eu'],
    ['is ignored if the session is in another region', 'us', true, 'eu'],
  ])('[CLIENT-2] %s', async (_title, unreachable, isSilent, expected) => {
    const { connect, find } = await createFeeds({ chooseRegion: toNearest, isSilent: async () => isSilent })
    await connect({ unreachable, nearest: ['eu', 'asia', 'us'] })
    expect((await find())?.region).toBe(expected)
  })

  it('[CLIENT-2] does not relocate a session that has just relocated', async () => {
    const { connect, find, advance } = await createFeeds({
      chooseRegion: toNearest,
      isSilent: async () => true,
    })
    const nearest = ['eu', 'us']
    await connect({ unreachable: 'eu', nearest })
    await connect({ unreachable: 'us', nearest })
    expect((await find())?.region).toBe('us')
    await advance(10_000)
    await connect({ unreachable: 'us', nearest })
    expect((await find())?.region).toBe('eu')
  })
})

it('[SITE-34] a failover uses the latest region ranking that the player has sent', async () => {
  const { connect, find, advance, unavailable } = await createFeeds({ chooseRegion: toNearest })
  const client = await connect({ nearest: ['eu', 'us'] })
  client.say({ type: 'ping', nearest: 'eu,asia,us' })
  client.say({ type: 'ping' })
  unavailable.add('eu')
  await advance(1_000)
  expect((await find())?.region).toBe('asia')
})

it('[LOAD-10] a session that has nowhere to go is not read again while it waits', async () => {
  const { connect, store, advance, unavailable } = await createFeeds({ chooseRegion: () => undefined })
  await connect()
  await advance(5_000)
  const keepAlive = jest.spyOn(store, 'keepAlive')
  unavailable.add('eu')
  await advance(20_000)
  expect(keepAlive).not.toHaveBeenCalled()
})

it('[LIVE-4] a full server relocates all of its sessions, but not in one burst', async () => {
  let relocated = 0
  const { runtime, advance } = manualRuntime()
  const inEu = { region: 'eu', startedAtMs: 0, status: 'active', epoch: 0, version: 1 } as const
  const sessionOf = (sessionId: string) => ({ ...inEu, sessionId, userId: sessionId })
  let isEuUnavailable = false
  const sessions = new FollowedSessions({
    generation: 0,
    peers: { isSurging: false },
    load: { isStoreSaturated: false },
    store: {
      keepAlive: async (id) => ({ session: sessionOf(id) }),
      relocate: async (id) => ({
        hasRelocated: true,
        session: { ...sessionOf(id), region: 'us', version: 2 },
      }),
    },
    regions: { isUnavailable: (region) => isEuUnavailable && region === 'eu' },
    chooseRegion: () => 'us',
    isSilent: async () => false,
    regionUrl: () => undefined,
    ttlMs: 0,
    events: { sessionRelocated: () => void relocated++ },
    runtime,
    log: silentLogger,
  })
  for (let index = 0; index < 4_100; index++)
    sessions.add(new Feed(new Client(), `${index}`, ANONYMOUS, { after: 0 }, 0), sessionOf(`${index}`))
  await advance(1)
  isEuUnavailable = true
  for (const expected of [4_000, 4_100]) {
    sessions.tick(runtime.monotonicNowMs())
    await advance(1)
    expect(relocated).toBe(expected)
  }
})
