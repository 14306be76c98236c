import { describe, expect, it } from '@jest/globals'
import { createCluster, player } from '#support/backend/match-cluster.ts'

/** Connects ann, and returns once her feed has delivered her match with bob. */
async function startMatch() {
  const cluster = createCluster()
  const feed = cluster.connect('ann')
  const match = await cluster.play('ann', 'bob')
  return { ...cluster, feed, match, takeMessages: () => feed.messages.splice(0) }
}

describe('a feed', () => {
  it('[LIVE-443] sends a ticket up to the seat, then the match alone, and then the next ticket', async () => {
    const { match, put, advance, takeMessages } = await startMatch()
    const match_id = match.matchId
    expect(takeMessages().at(-1)).toMatchObject({ type: 'ticket', status: 'matched', match: { match_id } })

    await match.update(player('bob'), { stateVersion: 0, state: 1 })
    await match.end(player('bob'), 'draw')
    expect(takeMessages()).toEqual([
      { type: 'match', match: expect.objectContaining({ match_id, state: 1 }) },
      { type: 'match', match: expect.objectContaining({ match_id, result: 'draw' }) },
    ])

    await put('ann')
    await advance(500)
    expect(takeMessages()).toMatchObject([{ type: 'ticket', number: 2, status: 'waiting' }])
  })

  it('[LIVE-443] starts with the ticket and its complete match, although another tab already has them', async () => {
    const { match, connect, advance, takeMessages } = await startMatch()
    await match.update(player('bob'), { stateVersion: 0, state: 1 })
    takeMessages()

    const secondTab = connect('ann')
    await advance(500)
    expect(secondTab.messages).toMatchObject([{ type: 'ticket', match: { state: 1, profiles: [] } }])
    expect(takeMessages()).toEqual([])
  })
})

describe('a state message', () => {
  it('[LIVE-443] replaces the match message while nothing but the state changes', async () => {
    const { feed, match } = await startMatch()
    feed.rawMessages.length = 0

    await match.update(player('bob'), { stateVersion: 0, state: 1 })
    await match.leave('bob')
    await match.update(player('ann'), { stateVersion: 1, state: 2 })
    const stateMessage = { type: 'state', match_id: match.matchId, version: expect.any(Number) }
    expect(feed.rawMessages).toEqual([
      { ...stateMessage, state_version: 1, state: 1 },
      { type: 'match', match: expect.objectContaining({ left: ['bob'], state: 1 }) },
      { ...stateMessage, state_version: 2, state: 2 },
    ])
  })

  it('[LIVE-444] is not sent to a slow feed, where it could replace another change', async () => {
    const { feed, match, takeMessages } = await startMatch()
    takeMessages()

    const resume = feed.stall()
    await match.leave('bob')
    await match.update(player('ann'), { stateVersion: 0, state: 1 })
    resume()
    expect(takeMessages()).toMatchObject([{ type: 'match', match: { left: ['bob'], state: 1 } }])
  })
})

describe('a slow feed', () => {
  it('[LIVE-444] keeps the latest ticket and the latest message of each match, in order', async () => {
    const { feed, match, put, lobby, advance, takeMessages } = await startMatch()
    takeMessages()

    const resume = feed.stall()
    await match.update(player('bob'), { stateVersion: 0, state: 1 })
    await match.end(player('bob'), 'draw')
    const abandoned = await lobby('ann')
    await advance(500)
    await abandoned.leave('ann')
    const { ticket } = await put('ann', undefined, { lobby: 'new' })
    await advance(500)
    await put('bob', undefined, { lobby: ticket.code ?? '' })
    await advance(500)
    resume()

    expect(takeMessages()).toMatchObject([
      { type: 'match', match: { match_id: match.matchId, result: 'draw' } },
      { type: 'match', match: { match_id: abandoned.matchId, status: 'ended' } },
      { type: 'ticket', match: { match_id: ticket.matchId, teams: [['ann'], []] } },
      { type: 'match', match: { match_id: ticket.matchId, teams: [['ann'], ['bob']] } },
    ])
  })

  it('[LIVE-444] closes if its player goes through more matches than the backlog holds', async () => {
    const { connect, lobby, advance } = createCluster()
    const feed = connect('ann')
    const visitLobby = async (hostId: string) => {
      const visited = await lobby(hostId, 'ann')
      await advance(100)
      await visited.leave('ann')
    }

    feed.stall()
    for (let count = 0; count < 63; count++) await visitLobby(`host${count}`)
    expect(feed.closed()).toBeUndefined()
    await visitLobby('bob')
    expect(feed.closed()).toMatchObject({ code: 1013 })
  })
})
