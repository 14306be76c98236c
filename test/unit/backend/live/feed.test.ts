import { describe, expect, it } from '@jest/globals'
import { Feed } from '#src/backend/live/feed.ts'
import { playersMessages } from '#src/backend/live/protocol.ts'
import { ANONYMOUS } from '#src/platform/http/callers.ts'
import { Client } from '#support/backend/feeds-fixture.ts'

const KIB = 1024

/** Returns a message of exactly this size. */
function messageOf(bytes: number, type = 'match'): string {
  return JSON.stringify({ type, padding: 'x'.repeat(bytes - JSON.stringify({ type, padding: '' }).length) })
}

function playersOf(count: number, paddingBytes = 0): Map<string, string> {
  const ids = Array.from({ length: count }, (_, index) => `${index}`)
  return new Map(ids.map((id) => [id, JSON.stringify({ id, padding: 'x'.repeat(paddingBytes) })]))
}

/** The client responds to a ping only when the test calls `handlePong`. */
function openFeed({ isPlayer = true } = {}) {
  const client = new Client()
  const feed = new Feed(client, 'session', ANONYMOUS, { after: 0 }, 0)
  if (isPlayer) feed.playerId = 'ann'

  const sendViews = (count: number, bytes: number) => {
    for (let index = 0; index < count; index++) feed.send(`match ${index}`, messageOf(bytes))
  }
  /** Returns the IDs of the players that have arrived since the last call. */
  const takePlayers = () =>
    client.take('players').flatMap(({ players }) => (players as { id: string }[]).map(({ id }) => id))
  return { client, feed, sendViews, takePlayers }
}

describe('unconfirmed bytes', () => {
  it('[LIVE-1960] cause one ping at 64 KiB, and hold back messages beyond 128 KiB until its pong', () => {
    const { client, feed, sendViews } = openFeed()
    sendViews(9, 32 * KIB)
    expect([client.messages.length, client.pings]).toEqual([5, 1])

    feed.handlePong(0)
    expect([client.messages.length, client.pings]).toEqual([7, 2])
  })

  it('[LIVE-1960] cause the next ping even if the pong leaves no room for a message', () => {
    const { client, feed, sendViews } = openFeed()
    sendViews(1, 64 * KIB)
    sendViews(1, 129 * KIB)

    feed.handlePong(0)
    expect(client.pings).toBe(2)
  })
})

describe('the backlog', () => {
  it('[LIVE-6] starts when the send buffer exceeds 64 KiB, and is not overtaken once that has drained', () => {
    const { client, feed } = openFeed()
    for (const [type, unsentBytes] of [
      ['session', 64 * KIB],
      ['ticket', 64 * KIB + 1],
      ['clock', 0],
    ] as const) {
      client.unsentBytes = unsentBytes
      feed.send(type, messageOf(100, type))
    }
    expect(client.messages).toHaveLength(1)

    feed.tick(1_000)
    expect(client.messages.map(({ type }) => type)).toEqual(['session', 'ticket', 'clock'])
  })

  it.each([
    [5, 64 * KIB],
    [64, 100],
  ])('[LIVE-444] has room for %i messages of %i bytes, and no more', (count, bytes) => {
    const { client, feed, sendViews } = openFeed()
    client.unsentBytes = Infinity
    sendViews(count, bytes)
    expect(client.closed).toBeUndefined()

    feed.send('clock', '{}')
    expect(client.closed).toMatchObject({ code: 1013 })
  })

  it('[LIVE-6] closes the feed after 10 s in a row without room', () => {
    const { client, feed } = openFeed()
    const tickAt = (nowMs: number, unsentBytes: number) => {
      client.unsentBytes = unsentBytes
      feed.tick(nowMs)
    }
    tickAt(1_000, Infinity)
    tickAt(2_000, 0)
    tickAt(3_000, Infinity)
    tickAt(12_000, Infinity)
    expect(client.closed).toBeUndefined()

    tickAt(13_000, Infinity)
    expect(client.closed).toMatchObject({ code: 1013 })
  })

  it('is sent before the feed finishes', () => {
    const { client, feed, sendViews } = openFeed()
    client.unsentBytes = Infinity
    sendViews(1, 100)
    feed.finish(4410, 'the session has ended')

    client.unsentBytes = 0
    feed.tick(1_000)
    expect(client).toMatchObject({ messages: [{ type: 'match' }], closed: { code: 4410 } })
  })
})

describe('player updates', () => {
  function queuePlayers(count: number) {
    const opened = openFeed({ isPlayer: false })
    opened.client.unsentBytes = Infinity
    opened.feed.sendSharedPlayers([...playersMessages(playersOf(count))])
    opened.client.unsentBytes = 0
    return opened
  }

  it('[LIVE-6] wait while the socket has no room, but only the latest 1,000', () => {
    const { feed, takePlayers } = queuePlayers(1_001)
    expect(takePlayers()).toEqual([])

    feed.tick(1_000)
    const ids = takePlayers()
    expect([ids.length, ids[0]]).toEqual([1_000, '1'])
  })

  it('do not overtake those in the backlog, which waits for the next tick', () => {
    const { feed, takePlayers } = queuePlayers(2)
    feed.sendPlayers(playersOf(3))
    feed.sendSharedPlayers([...playersMessages(playersOf(4))])
    expect(takePlayers()).toEqual([])

    feed.tick(1_000)
    expect(takePlayers()).toEqual(['0', '1', '2', '3'])
  })

  it('in the backlog are replaced by a whole top', () => {
    const { feed, takePlayers } = queuePlayers(3)
    feed.sendTop('{"type":"top"}', [...playersMessages(playersOf(1))])

    feed.tick(1_000)
    expect(takePlayers()).toEqual(['0'])
  })

  it("[LIVE-705] get 64 KiB per second on a player's feed, which pays for any excess and saves nothing", () => {
    const { feed, takePlayers } = openFeed()
    for (let nowMs = 1_000; nowMs <= 5_000; nowMs += 1_000) feed.tick(nowMs)
    feed.sendPlayers(playersOf(20, 50 * KIB))

    const counts = [takePlayers().length]
    for (let nowMs = 6_000; nowMs <= 8_000; nowMs += 1_000) {
      feed.tick(nowMs)
      counts.push(takePlayers().length)
    }
    expect(counts).toEqual([2, 1, 1, 2])
  })
})

it('[LIVE-6] a client can send 20 messages in each second', () => {
  const { feed } = openFeed()
  const countAllowed = (nowMs: number) =>
    Array.from({ length: 30 }).filter(() => feed.countMessage(nowMs)).length

  expect([countAllowed(5_000), countAllowed(6_000)]).toEqual([20, 20])
})

it('a connection counts as alive for 2 s after a message, and then gets a single ping', () => {
  const { client, feed } = openFeed()
  expect([1_999, 2_000, 2_500].map((nowMs) => feed.confirmAlive(nowMs))).toEqual([true, false, false])
  expect(client.pings).toBe(1)
})
