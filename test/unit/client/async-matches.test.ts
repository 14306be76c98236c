import { describe, expect, it, jest } from '@jest/globals'
import type { GameSession } from '#src/client/index.ts'
import { FakeSocket } from './fake-socket.ts'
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

const LOBBY = { status: 'lobby', started_at: undefined, teams: [['ann'], []] }
const INVITED = { ...LOBBY, private: true, code: 'K7Q2-9XMA', host: 'ann' }
const WAITING = { number: 1, version: 1, status: 'waiting', queue: 'daily' }
const CANCELED = { number: 2, version: 20, status: 'canceled' }
const NUMBER_USED: Reply = [409, { code: 'ticket_number_used', ticket: CANCELED }]
const RESTORED = 4410

let player: VirtualPlayer
let session: GameSession

useVirtualPlayer((next) => {
  player = next
  session = next.session
})

/** Scripts the responses to the next ticket requests. */
function putReplies(...replies: Reply[]): void {
  player.routes['PUT ticket'] = () => replies.shift() ?? [400, { code: 'invalid_request' }]
}

function open(match: ReturnType<typeof daily>) {
  player.store(match)
  return session.open(match.match_id)
}

describe('a seat in an asynchronous queue', () => {
  it('[CLIENT-900] is an open match that is not the session’s match, and blocks no other call', async () => {
    const onMatch = jest.fn()
    session.on('match', onMatch)
    putReplies([201, WAITING], [201, ticketFor(blitz(2))])

    const playing = session.play('daily')
    await player.pass()
    player.receive('ticket', ticketFor(daily(1, LOBBY)))
    const lobby = await playing
    await player.pass()

    expect([lobby.isAsync, lobby.status, session.match]).toEqual([true, 'lobby', undefined])
    expect(onMatch).not.toHaveBeenCalled()
    expect(player.watches).toEqual([{ type: 'watch_matches', ids: [lobby.id], list: false }])
    expect(await session.open(lobby.id)).toBe(lobby)

    player.routes['GET ticket'] = () => [200, ticketFor(daily(1, LOBBY))]
    const live = await session.play('blitz')
    expect([live.isAsync, live.id]).toEqual([false, session.match?.id])
  })

  it('[CLIENT-900] is returned again if the server responds with its older ticket', async () => {
    const lobby = await open(daily(1, INVITED))
    player.routes['GET ticket'] = () => [200, CANCELED]
    putReplies([200, ticketFor(daily(1, INVITED))])

    expect(await session.joinLobby('K7Q2-9XMA')).toBe(lobby)
  })

  it('[CLIENT-900] is a new object once the player has left the lobby and joined it again', async () => {
    putReplies([201, ticketFor(daily(1, INVITED))])
    const first = await session.joinLobby('K7Q2-9XMA')
    player.routes['POST leave'] = () => [200, daily(1, { ...INVITED, version: 3, teams: [[], []] })]
    await first.leave()
    player.receive('match', { match: daily(1, { ...INVITED, version: 2 }) })
    expect(await session.open(first.id)).toBe(first)

    putReplies([201, ticketFor(daily(1, { ...INVITED, version: 4, ticket_number: 2, ticket_version: 20 }))])
    const second = await session.joinLobby('K7Q2-9XMA')
    first.close()
    expect(await session.open(first.id)).toBe(second)
    expect(second).not.toBe(first)

    await second.leave()
    expect(player.sent('POST leave')).toMatchObject([{ ticket_version: 10 }, { ticket_version: 20 }])
  })

  it('[CLIENT-900] follows a rematch offer', async () => {
    const ended = await open(daily(1, ENDED))
    const onRematch = jest.fn()
    ended.on('rematch', onRematch)
    player.receive('match', { match: daily(1, { ...ENDED, version: 2, rematch_accepted: ['bob'] }) })
    putReplies([201, ticketFor(daily(2, { rematch_of: ended.id }))])

    expect(await ended.rematch()).toMatchObject({ id: matchId(2), rematchOf: ended.id, isAsync: true })
    expect(onRematch.mock.calls).toEqual([[{ userIds: ['bob'] }]])
  })

  it('[CLIENT-900] is rejected at once with too_many_matches', async () => {
    putReplies([409, { code: 'too_many_matches' }])

    await expect(session.play('daily')).rejects.toMatchObject({ code: 'too_many_matches', status: 409 })
    expect(player.sent('PUT ticket')).toHaveLength(1)
  })
})

describe('a call whose ticket was overtaken', () => {
  it.each<[string, Reply]>([
    ['ticket_number_used', NUMBER_USED],
    ['ticket_not_found', [404, { code: 'ticket_not_found' }]],
  ])('[CLIENT-922] returns its seat from the list after %s', async (_code, reply) => {
    player.store(daily(1, INVITED))
    putReplies(reply)

    expect((await session.createLobby('daily')).id).toBe(matchId(1))
    expect(player.sent('PUT ticket')).toHaveLength(1)
  })

  it('[CLIENT-922] returns its seat if the feed skips to another tab’s ticket', async () => {
    player.store(daily(1), daily(2))
    putReplies([201, WAITING])

    const playing = session.play('daily')
    await player.pass()
    player.receive('ticket', ticketFor(daily(2)))

    expect((await playing).id).toBe(matchId(1))
  })

  it('[CLIENT-922] rejects with ticket_canceled if the ticket took no seat', async () => {
    putReplies([201, WAITING])

    const playing = session.play('daily')
    await player.pass()
    player.receive('ticket', CANCELED)

    await expect(playing).rejects.toMatchObject({ code: 'ticket_canceled' })
  })

  it.each<[string, object, () => Promise<{ id: string }>]>([
    ['another queue', { queue: 'weekly' }, () => session.play('daily')],
    ['a private lobby', INVITED, () => session.play('daily')],
    ['another code', INVITED, () => session.joinLobby('AAAA-AAAA')],
    ['a friend’s lobby', { ...INVITED, host: 'bob' }, () => session.createLobby('daily')],
  ])('[CLIENT-922] takes a new seat if another tab used its number for %s', async (_name, fields, call) => {
    player.store(daily(1, fields))
    putReplies(NUMBER_USED, [201, ticketFor(daily(3))])

    expect((await call()).id).toBe(matchId(3))
  })

  it.each([
    ['fast', 1],
    ['slow', 2],
  ])('[CLIENT-922] shares another tab’s seat only in the same pool (%s)', async (pool, expected) => {
    const ticket = { ...ticketFor(daily(1)), pool: 'fast' }
    player.store(daily(1))
    putReplies([409, { code: 'ticket_number_used', ticket }], [201, ticketFor(daily(2))])

    expect((await session.play('daily', { pool, profile: 'Ann' })).id).toBe(matchId(expected))
  })

  it('[CLIENT-922, CLIENT-2802] starts no second game if the list cannot be read', async () => {
    player.routes['GET matches'] = () => [503, { code: 'unavailable' }]
    putReplies(NUMBER_USED)

    const outcome = session.play('daily').catch(({ code }) => code)
    await player.pass(40_000)

    expect([await outcome, player.sent('PUT ticket').length]).toEqual(['outcome_unknown', 1])
  })
})

describe('open', () => {
  it('[CLIENT-902] follows a match with one object until it is closed', async () => {
    const deadline = '2030-01-04T00:00:00.000Z'
    const [match, same] = await Promise.all([open(daily(1)), session.open(matchId(1))])
    expect(same).toBe(match)

    const next = { version: 3, state_version: 2, state: 'b', deadline_at: deadline, now_ms: 5_000 }
    player.receive('match', { match: daily(1, next) })
    player.receive('match', { match: daily(1, { version: 2, state_version: 1, state: 'a', now_ms: 0 }) })
    expect([match.state, match.deadlineAt?.toISOString(), match.nowMs()]).toEqual(['b', deadline, 5_000])

    await player.pass()
    match.close()
    player.receive('match', { match: daily(1, { version: 4, state_version: 3, state: 'c' }) })
    await player.pass()

    expect(match.state).toBe('b')
    expect(player.watches.map(({ ids }) => ids)).toEqual([[match.id], []])
    expect(await session.open(match.id)).not.toBe(match)
  })

  it.each<[string, () => Promise<{ state: unknown }>]>([
    ['open', () => session.open(matchId(1))],
    ['joinLobby', () => session.joinLobby('K7Q2-9XMA')],
  ])('[CLIENT-902] keeps a move that overtakes the response to %s after a close', async (_name, reopen) => {
    const before = daily(1, { ...INVITED, state_version: 1, state: 'a' })
    const match = await open(before)
    await player.pass()
    const overtake = (response: object) => (): Reply => {
      player.receive('match', { match: { ...before, version: 2, state_version: 2, state: 'b' } })
      return [200, response]
    }
    player.routes[`GET ${match.id}`] = overtake(before)
    player.routes['PUT ticket'] = overtake(ticketFor(before))

    match.close()
    const reopened = await reopen()
    await player.pass()

    // The server never learned of the close, so it does not send the match again.
    expect(player.watches.map(({ ids }) => ids)).not.toContainEqual([])
    expect(reopened.state).toBe('b')
  })

  it('[CLIENT-902] watches its matches again after a reconnect, and never polls them', async () => {
    const match = await open(daily(1))
    player.receive('ticket', ticketFor(daily(1)))
    await player.pass()
    await player.reconnect()
    await player.pass(60_000)

    expect(FakeSocket.all).toHaveLength(2)
    expect(player.watches).toMatchObject([{ ids: [match.id] }])
    expect([player.sent('GET ticket').length, player.sent(`GET ${match.id}`).length]).toEqual([0, 1])
  })

  it('[CLIENT-902] does not disturb the live match, which close() leaves alone', async () => {
    await open(daily(1))
    player.receive('ticket', ticketFor(blitz(2)))
    const live = await session.open(matchId(2))
    live.close()

    player.receive('match', { match: daily(1, { version: 9 }) })
    player.receive('state', { match_id: live.id, version: 2, state_version: 1, state: 'e4' })

    expect(session.match).toBe(live)
    expect(live.state).toBe('e4')
  })

  it('[CLIENT-902] returns the session’s match if the feed has not delivered it yet', async () => {
    player.routes['GET ticket'] = () => [200, ticketFor(blitz(1))]

    expect(await open(blitz(1))).toBe(session.match)
  })

  it('[CLIENT-902] returns an earlier live match with its result, without watching it', async () => {
    const onEnded = jest.fn()
    const match = await open(blitz(1, ENDED))
    match.on('ended', onEnded)
    await player.pass()

    expect(onEnded.mock.calls).toEqual([[{ reason: 'finished', result: 'draw' }]])
    expect([session.match, player.watches]).toEqual([undefined, []])
  })

  it('[CLIENT-902] rejects an invalid or unknown ID', async () => {
    await expect(session.open('../ticket')).rejects.toMatchObject({ code: 'invalid_argument' })
    await expect(session.open(matchId(1))).rejects.toMatchObject({ code: 'match_not_found' })
  })

  it('[CLIENT-903] follows 50 matches, and makes room only by closing one that has ended', async () => {
    for (let n = 1; n <= 50; n++) await open(daily(n))
    await expect(open(daily(51))).rejects.toMatchObject({ code: 'too_many_matches' })

    player.receive('match', { match: daily(7, { ...ENDED, version: 2 }) })
    await open(daily(51))
    await player.pass()

    const ids = player.watches.at(-1)?.['ids']
    expect(ids).toHaveLength(50)
    expect(ids).toContain(matchId(51))
    expect(ids).not.toContain(matchId(7))
  })

  it('[CLIENT-906] sends nothing more after a restore', async () => {
    const match = await open(daily(1))
    session.on('matches', () => {})
    await player.pass()
    FakeSocket.newest.closeWith(RESTORED)

    for (const call of [() => session.open(match.id), () => session.matches(), () => match.leave()])
      await expect(call()).rejects.toMatchObject({ code: 'session_ended' })
    await player.pass(400_000)
    expect([player.sent('GET matches').length, player.sent('POST leave').length]).toEqual([1, 0])
  })
})
