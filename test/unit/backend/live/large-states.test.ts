// A server does not keep large states in memory where it can read them again. Players must not notice that.
import { describe, expect, it, jest } from '@jest/globals'
import { Client } from '#support/backend/feeds-fixture.ts'
import { largeMatchServer } from '#support/backend/large-matches.ts'

describe('a match with the largest state', () => {
  it.each([
    ['an asynchronous match', 'daily', 'play'],
    ['a live match', 'live', 'play'],
    ['a live match that has ended', 'live', 'end'],
  ] as const)("[LIVE-1962] is in the ticket on a player's second socket: %s", async (_title, queue, name) => {
    const { connect, startLobby, move, advance } = largeMatchServer()
    await connect('alice', new Client())
    await move('alice', await startLobby(queue, 'alice'), name)
    await advance(35_000)

    const second = await connect('alice', new Client())
    await advance(0)
    expect(second.take('ticket')).toMatchObject([{ match: { state: { moves: 1 } } }])
  })

  it('[LIVE-1962] reaches a watcher although the server has no room to follow it', async () => {
    const { connect, startLobby, move, advance, store } = largeMatchServer()
    const matchId = await startLobby('daily', 'alice', 'bob')
    const watch = async (userId: string, id: string) => {
      const client = await connect(userId, new Client())
      client.say({ type: 'watch_matches', ids: [id] })
      await advance(0)
      return client
    }
    const others: Client[] = []
    for (let player = 0; player < 32; player++) {
      const id = await startLobby('daily', `player-${player}`)
      for (let socket = 0; socket < 8; socket++) others.push(await watch(`player-${player}`, id))
    }

    /** A move needs no read if the match is followed. */
    const countReadsOfMove = async () => {
      await advance(3_000)
      const read = jest.spyOn(store, 'read')
      await move('bob', matchId)
      const count = read.mock.calls.filter(([, key]) => key === matchId).length
      read.mockRestore()
      return count
    }

    const alice = await watch('alice', matchId)
    expect(await countReadsOfMove()).toBe(1)
    await advance(100)
    expect(alice.take('match')).toMatchObject([0, 1].map((moves) => ({ match: { state: { moves } } })))

    others[0]?.terminate()
    await watch('alice', matchId)
    expect(await countReadsOfMove()).toBe(0)
  })
})
