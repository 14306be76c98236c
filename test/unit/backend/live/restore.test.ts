import { describe, expect, it } from '@jest/globals'
import { createFeeds } from '#support/backend/feeds-fixture.ts'

describe('feeds after a restore', () => {
  it.each([
    ['an older generation', { generation: 0 }],
    ['a newer generation', { generation: 8 }],
    ['a session that the backup lacks', { generation: 0, sessionId: 'missing' }],
  ])('[OPS-721] a feed with %s closes with 4410, and other feeds stay open', async (_name, query) => {
    const { connect, feeds } = await createFeeds({ generation: 7 })
    const other = await connect()

    expect(await connect(query)).toMatchObject({ closed: { code: 4410 }, messages: [] })
    expect(other).toMatchObject({ closed: undefined, messages: [{ type: 'session', generation: 7 }] })
    expect(feeds.size).toBe(1)
  })

  it('[OPS-721] a client that is ahead of a stale read stays connected', async () => {
    const { connect } = await createFeeds({ generation: 7 })
    expect((await connect({ generation: 7, after: 99 })).closed).toBeUndefined()
  })
})
