import { describe, expect, it } from '@jest/globals'
import { startLoggedMatch } from '../matches/log/fixture.ts'

const logOf = (data: string, to?: string[]) => ({ log: [{ data, to }] })
const entry = (stateVersion: number, data: unknown) => ({
  state_version: stateVersion,
  now_ms: expect.any(Number),
  data,
})

/** Bob is connected to the server that does not receive the moves. */
async function connectBob() {
  const cluster = await startLoggedMatch()
  const feed = cluster.connectToMain('bob')
  await cluster.advance(3_000)
  feed.rawMessages.length = 0
  return { ...cluster, feed, takeMessages: () => feed.rawMessages.splice(0) }
}

describe('the log in a feed', () => {
  it('[LIVE-831] has only the player’s new entries, in ranges that follow each other', async () => {
    const { move, takeMessages } = await connectBob()
    await move('ann', {})
    await move('ann', logOf('public'))
    await move('ann', logOf('secret', ['ann']))
    await move('ann', logOf('own', ['ann', 'bob']))

    expect(takeMessages().map(({ type, log }) => [type, log])).toEqual([
      ['state', undefined],
      ['state', { after: 2, through: 3, entries: [entry(3, 'public')] }],
      ['state', { after: 3, through: 4, entries: [] }],
      ['state', { after: 4, through: 5, entries: [entry(5, 'own')] }],
    ])
  })

  it('[LIVE-831] has no gap when the earlier entries move to a chunk', async () => {
    const { move, fillTail, takeMessages } = await connectBob()
    await fillTail('a', 'b')
    await move('ann', logOf('c'))
    expect(takeMessages().at(-1)?.['log']).toEqual({ after: 3, through: 4, entries: [entry(4, 'c')] })
  })

  it('[LIVE-831] includes the entries of the messages that a slow feed has dropped', async () => {
    const { feed, move, takeMessages } = await connectBob()
    const resume = feed.stall()
    await move('bob', logOf('a'), 'one')
    await move('ann', logOf('b'))
    resume()
    await move('ann', logOf('c'))

    expect(takeMessages()).toMatchObject([
      {
        match: {
          log: { after: 0, through: 3, entries: [entry(2, 'a'), entry(3, 'b')] },
          applied_update_ids: ['one'],
        },
      },
      { log: { after: 3, through: 4, entries: [entry(4, 'c')] } },
    ])
  })

  it('[LIVE-831] shows a slow or new feed the gap that it must fetch', async () => {
    const { feed, move, fillTail, connect, advance, takeMessages } = await connectBob()
    const resume = feed.stall()
    await fillTail('a', 'b')
    await move('ann', logOf('c'))
    resume()
    const secondTab = connect('bob')
    await advance(500)

    const match = { log: { after: 3, through: 4, entries: [entry(4, 'c')] } }
    expect(takeMessages()[0]).toMatchObject({ type: 'match', match })
    expect(secondTab.messages[0]).toMatchObject({ type: 'ticket', match })
  })

  it('[RULES-825] ends where the player left', async () => {
    const { match, move, connect, advance, takeMessages } = await connectBob()
    await move('ann', logOf('before'))
    await match.leave('bob')
    await move('ann', logOf('afterward'))
    const secondTab = connect('bob')
    await advance(500)

    expect(secondTab.messages).toMatchObject([
      { match: { log: { after: 0, through: 2, entries: [entry(2, 'before')] } } },
    ])
    expect(JSON.stringify(takeMessages())).not.toMatch(/"leave"|afterward/)
  })
})

describe('the update IDs in a feed', () => {
  it('[RULES-828] are the player’s own, and arrive once, with the first state that includes their move', async () => {
    const { move, takeMessages } = await connectBob()
    await move('bob', {}, 'one')
    await move('ann', {}, 'other')
    await move('bob', {}, 'two')

    expect(takeMessages().map((message) => message['applied_update_ids'])).toEqual([
      ['one'],
      undefined,
      ['two'],
    ])
  })
})
