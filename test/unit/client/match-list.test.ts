import { describe, expect, it } from '@jest/globals'
import type { MatchEntry } from '#src/client/index.ts'
import {
  blitz,
  daily,
  ENDED,
  matchId,
  type Reply,
  ticketFor,
  useVirtualPlayer,
  type VirtualPlayer,
} from './virtual-player.ts'

let player: VirtualPlayer
let lists: (readonly MatchEntry[])[]

useVirtualPlayer((next) => {
  player = next
  lists = []
})

const day = (n: number) => `2030-01-0${n}T00:00:00.000Z`
const fetchCount = () => player.sent('GET matches').length
const numbers = (list = lists.at(-1)) => list?.map(({ id }) => Number(id.slice(-12)))

async function listen() {
  const stop = player.session.on('matches', (list) => lists.push(list))
  await player.pass()
  return stop
}

async function summarize(match: ReturnType<typeof daily>) {
  player.receive('match_summary', { match_id: match.match_id, version: match.version, match })
  await player.pass()
}

describe('matches()', () => {
  it('[CLIENT-904] describes each match from the player’s side, without watching', async () => {
    const profiles = [{ user_id: 'bob', profile: 'Bob' }]
    player.store(
      daily(1, { turn: ['ann'], deadline_at: day(3), summary: { ply: 4 }, profiles }),
      daily(2, { left: ['ann'], turn: ['bob'] }),
      blitz(3, { ...ENDED, ended_at: day(2), rematch_accepted: ['bob'] }),
      daily(4, { status: 'lobby', teams: [['bob']], removed: true }),
    )

    expect(await player.session.matches()).toMatchObject([
      {
        id: matchId(1),
        isAsync: true,
        isOpen: true,
        isMyTurn: true,
        deadlineAt: new Date(day(3)),
        summary: { ply: 4 },
        result: null,
        players: [{ profile: null }, { userId: 'bob', profile: 'Bob' }],
      },
      { isOpen: false, isMyTurn: false, endReason: 'left', endedAt: undefined },
      { isAsync: false, result: 'draw', endedAt: new Date(day(2)), rematchAccepted: ['bob'] },
      { isOpen: false, endReason: 'removed' },
    ])
    await player.pass()
    expect(player.watches).toEqual([])
  })
})

describe('the matches event', () => {
  it('[CLIENT-904] keeps the server’s order as matches change', async () => {
    player.store(daily(1, { deadline_at: day(5) }), daily(3), daily(2), daily(4, ENDED), daily(5, ENDED))
    await listen()
    await summarize(daily(2, { version: 2, deadline_at: day(4) }))
    await summarize(daily(3, { version: 2, turn: ['ann'], deadline_at: day(6) }))
    await summarize(daily(2, { ...ENDED, version: 3 }))
    await summarize(daily(5, { ...ENDED, version: 2, rematch_accepted: ['bob'] }))

    expect(lists.map((list) => numbers(list)?.join(''))).toEqual([
      '13245',
      '21345',
      '32145',
      '31245',
      '31245',
    ])
  })

  it('[CLIENT-904] keeps every open match, and the 20 that ended last', async () => {
    player.store(daily(1))
    await listen()
    for (let n = 2; n <= 150; n++) player.receive('ticket', ticketFor(daily(n, ENDED)))
    await player.pass()

    expect(numbers()).toEqual([1, ...Array.from({ length: 20 }, (_, index) => 150 - index)])
  })

  it('[CLIENT-905] ignores repeated and late summaries, even after a removal', async () => {
    player.store(daily(1, { version: 2 }))
    await listen()
    await summarize(daily(1, { version: 2 }))
    await summarize(daily(1, { version: 1, turn: ['ann'] }))
    player.receive('match_summary', { match_id: matchId(1), version: 4 })
    await summarize(daily(1, { version: 3 }))

    expect(lists).toMatchObject([[{ isMyTurn: false }], []])
  })

  it('[CLIENT-905] keeps what changed during a fetch, and drops what the server no longer lists', async () => {
    player.store(daily(1), daily(2))
    await listen()
    const response = Promise.withResolvers<Reply>()
    player.routes['GET matches'] = () => response.promise

    const fetched = player.session.matches()
    await summarize(daily(1, { version: 2, turn: ['ann'] }))
    await summarize(daily(3))
    response.resolve([200, { matches: [daily(1)] }])

    expect(await fetched).toMatchObject([{ id: matchId(1), isMyTurn: true }, { id: matchId(3) }])
    expect(lists.at(-1)).toEqual(await fetched)
  })

  it('[CLIENT-905] follows a live match through its ticket, and drops a lobby that never started', async () => {
    await listen()
    player.receive('ticket', ticketFor(blitz(1, { profiles: [{ user_id: 'ann', profile: 'Ann' }] })))
    player.receive('match', { match: blitz(1, { ...ENDED, version: 2 }) })
    const lobby = { status: 'lobby', started_at: undefined }
    player.receive('ticket', ticketFor(blitz(2, lobby)))
    await player.pass()
    expect(numbers()).toEqual([2, 1])

    player.receive('match', { match: blitz(2, { ...lobby, ...ENDED, version: 2 }) })
    await player.pass()
    expect(lists.at(-1)).toMatchObject([{ result: 'draw', players: [{ profile: 'Ann' }, {}] }])
    expect(fetchCount()).toBe(1)
  })

  it('[CLIENT-905] includes the response to the player’s own write', async () => {
    player.store(daily(1))
    await listen()
    player.routes['POST leave'] = () => [200, daily(1, { version: 2, left: ['ann'] })]

    await (await player.session.open(matchId(1))).leave()
    expect(lists.at(-1)).toMatchObject([{ endReason: 'left' }])
  })

  it('[CLIENT-905] fetches at the start, after a reconnect and every five minutes, while it has a listener', async () => {
    const stops = [await listen(), await listen()]
    expect([lists, fetchCount()]).toEqual([[[], []], 1])

    player.store(daily(1))
    await player.reconnect()
    expect([numbers(), fetchCount()]).toEqual([[1], 2])

    stops[0]?.()
    await player.pass(260_000)
    expect(fetchCount()).toBe(2)
    await player.pass(75_000)
    expect(fetchCount()).toBe(3)

    stops[1]?.()
    await player.pass(400_000)
    expect(fetchCount()).toBe(3)
    expect(player.watches.map(({ list }) => list)).toEqual([true, false])
  })

  it('[CLIENT-905] never gives a new listener a list that was not kept current', async () => {
    const stop = await listen()
    stop()
    await player.pass(1)
    player.store(daily(1))
    await listen()

    expect(lists.map((list) => numbers(list))).toEqual([[], [1]])
  })

  it('[CLIENT-905] does not fetch again for a listener that is replaced at once', async () => {
    const stop = await listen()
    stop()
    await listen()

    expect(fetchCount()).toBe(1)
  })

  it('[CLIENT-905] retries a failed fetch within the budget until it succeeds', async () => {
    player.routes['GET matches'] = () => [503, { code: 'unavailable' }]
    await listen()
    await player.pass(120_000)
    // The budget has 10 tokens, and gains one every 5 s.
    expect(fetchCount()).toBeLessThanOrEqual(1 + 10 + 24)

    player.store(daily(1))
    await player.pass(120_000)
    expect(lists.map((list) => numbers(list))).toEqual([[1]])
  })
})
