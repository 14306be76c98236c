import { describe, expect, it, jest } from '@jest/globals'
import { rematchId } from '#src/backend/matches/lobbies/rematch.ts'
import { findMember, participants } from '#src/backend/matches/roster.ts'
import type { Queue } from '#src/backend/matchmaking/queue.ts'
import type { TicketRequest } from '#src/backend/matchmaking/ticket.ts'
import { StoreUnavailableError } from '#src/backend/storage/errors.ts'
import { directRules } from '#support/direct-rules.ts'
import * as secretRules from '#support/secret-rules.ts'
import { ALLOCATOR, createCluster, player, READY } from '#support/backend/match-cluster.ts'

const MINUTE_MS = 60_000
const OPERATOR = { kind: 'operator' } as const
const RULES = { rules: directRules(secretRules) }
const TRIO = { teams: 3, minPlayers: 2 }

const waiting = (...userIds: string[]) => ({ match: { rematch_accepted: userIds } })
const crash = () => Promise.reject(new StoreUnavailableError('the server crashed'))

async function startMatch(queue: Partial<Queue> = {}, userIds = ['ann', 'bob']) {
  const cluster = createCluster(queue)
  const match = await cluster.play(...userIds)
  const started = await match.get()

  /** Ann uses the main server, and the others use the regional server. */
  const rematch = (userId: string, fields: Partial<TicketRequest> = {}, number?: number) => {
    const { tickets } = (userId === 'ann' ? cluster.main : cluster.regional).appDeps
    const seat = { lobby: 'rematch', rematchOf: match.matchId, team: findMember(started, userId)?.team }
    const request = { queue: 'duel', skill: 0, pool: '', latenciesMs: { eu: 10 }, ...seat, ...fields }
    return tickets.create({ userId, number, request }, cluster.context())
  }
  return { ...cluster, match, rematch, next: cluster.matchOf(rematchId(match.matchId)) }
}

async function finishMatch(...args: Parameters<typeof startMatch>) {
  const cluster = await startMatch(...args)
  await cluster.match.end(OPERATOR, null)
  return cluster
}

describe('a rematch', () => {
  it.each([
    ['shared_state', {}],
    ['rules', RULES],
    ['game_server', { allocator: ALLOCATOR }],
  ])('[LOBBY-760] starts in %s mode when both players request it at once', async (mode, queue) => {
    const { rematch, next, advance } = await finishMatch(queue)
    const [ann, bob] = await Promise.all([rematch('ann'), rematch('bob'), advance(500)])

    expect([ann.match?.matchId, bob.match?.matchId]).toEqual([next.matchId, next.matchId])
    expect(await next.get()).toMatchObject({ status: 'running', mode })
  })

  it('[LOBBY-760] is started by the write that seats the last player, also after a crash', async () => {
    const { rematch, next, advance, beforeNextMatchWrite } = await finishMatch()
    await rematch('ann')
    await advance(1)
    const { version } = await next.get()

    beforeNextMatchWrite(crash)
    await expect(rematch('bob', {}, 2)).rejects.toThrow('crashed')
    expect((await rematch('bob', {}, 2)).match).toMatchObject({ status: 'running', version: version + 1 })
  })

  it('[LOBBY-861] gives the rules the last summary of the previous match', async () => {
    const rules = directRules({
      reduce: (_state, { type }, { previousSummary }) =>
        type === 'start'
          ? { state: { previousSummary }, summary: '0-0' }
          : { state: {}, summary: '1-0', result: 'ann' },
      view: (state) => state,
    })
    const { match, rematch, next } = await startMatch({ rules })
    expect((await match.get()).stateJson).toBe('{"previousSummary":null}')

    await match.move('ann', 'win')
    await rematch('ann')
    await rematch('bob')
    expect((await next.get()).stateJson).toBe('{"previousSummary":"1-0"}')
  })

  it('[LOBBY-761] is only for those who stayed, and waits for all of them', async () => {
    const { match, rematch, next } = await startMatch({ teams: 4, minPlayers: 2 }, ['ann', 'bob', 'cy', 'di'])
    await expect(rematch('ann')).rejects.toMatchObject({ code: 'ticket_open' })
    await match.leave('di')
    await match.end(OPERATOR, null)

    await rematch('ann')
    await rematch('bob')
    await expect(next.start('ann')).rejects.toMatchObject({ code: 'not_enough_players' })
    await expect(next.remove('ann', 'bob')).rejects.toMatchObject({ code: 'forbidden' })
    expect((await rematch('cy')).match?.status).toBe('running')
  })

  it('[LOBBY-761] is not offered to a player who left', async () => {
    const { match, rematch, advance, connect } = await startMatch(TRIO, ['ann', 'bob', 'cy'])
    await match.leave('cy')
    await match.end(OPERATOR, null)
    await rematch('ann')
    await advance(15_000)

    const cy = connect('cy')
    await advance(1)
    expect(cy.latest()).toMatchObject({ match: { status: 'ended' } })
    expect(cy.latest()).not.toHaveProperty('match.rematch_accepted')
    await expect(rematch('cy')).rejects.toMatchObject({ code: 'forbidden' })
  })

  it('[LOBBY-761] needs min_players', async () => {
    const { match, rematch } = await startMatch()
    await match.leave('bob')
    await match.end(OPERATOR, null)
    await expect(rematch('ann')).rejects.toMatchObject({ code: 'not_enough_players' })
  })

  it('[LOBBY-763] rejects a player who is in another match, and lets the other leave without a penalty', async () => {
    const { rematch, next, play, put } = await finishMatch()
    await play('bob', 'cy')
    await rematch('ann')
    await expect(rematch('bob')).rejects.toMatchObject({ code: 'ticket_open' })

    await next.leave('ann')
    expect((await put('ann')).status).toBe('waiting')
  })

  it('[LOBBY-763] stays a lobby if the rules reject the start', async () => {
    const { rematch, next } = await finishMatch(RULES)
    await rematch('ann')
    const { match } = await rematch('bob', { dataJson: '"banned"' })
    expect(match).toMatchObject({ status: 'lobby', lobby: { startError: 'rejected' } })
    await expect(next.start('ann')).rejects.toThrow('That deck is banned.')

    await next.leave('bob')
    expect((await rematch('bob')).match?.status).toBe('running')
  })

  it('[LOBBY-763] lets the host retry a failed allocation', async () => {
    const { rematch, next, faults, advance } = await finishMatch({ allocator: ALLOCATOR })
    faults.allocate = async () => ({ kind: 'no_capacity', retryAfterMs: 0 })
    await rematch('ann')
    await rematch('bob')
    await advance(100)
    expect(await next.get()).toMatchObject({ status: 'lobby', lobby: { startError: 'no_capacity' } })

    faults.allocate = async () => READY
    await next.start('ann')
    await advance(100)
    expect((await next.get()).status).toBe('running')
  })

  it('[LOBBY-764] does not let a player have game servers allocated in a loop', async () => {
    const { rematch, next, faults } = await finishMatch({ allocator: ALLOCATOR })
    faults.allocate = async () => ({ kind: 'starting' })
    await rematch('ann')

    for (let count = 0; count < 4; count++) {
      await rematch('bob')
      await next.leave('bob')
    }
    await expect(rematch('bob')).rejects.toMatchObject({ code: 'cooldown' })
  })

  it('[LOBBY-764] counts as one match toward the cooldown, and can have its own rematch', async () => {
    const { match, rematch, matchOf, advance } = await finishMatch()
    let rematchOf = match.matchId
    const playAgain = async (durationMs: number) => {
      await rematch('ann', { rematchOf })
      await rematch('bob', { rematchOf })
      await advance(durationMs)
      rematchOf = rematchId(rematchOf)
      await matchOf(rematchOf).end(player('ann'), null)
    }

    for (let count = 0; count < 10; count++) await playAgain(10_000)
    for (let count = 0; count < 4; count++) await playAgain(1)
    await expect(playAgain(1)).rejects.toMatchObject({ code: 'cooldown' })
  })

  it('[LOBBY-881] has no cooldown if the backend creates the tickets', async () => {
    const { match, put, matchOf } = await finishMatch()
    let rematchOf = match.matchId

    for (let count = 0; count < 7; count++) {
      for (const userId of ['ann', 'bob']) await put(userId, undefined, { lobby: 'rematch', rematchOf }, true)
      rematchOf = rematchId(rematchOf)
      expect((await matchOf(rematchOf).get()).status).toBe('running')
      await matchOf(rematchOf).end(OPERATOR, null)
    }
  })
})

describe('a rematch that not everyone accepts', () => {
  const TOO_FEW = { code: 'not_enough_players' }
  const TOO_LATE = { code: 'lobby_closed', message: 'The rematch has already started.' }

  /** Ann and Bob have waited long enough for Cy. */
  async function waitForCy(queue: Partial<Queue> = {}) {
    const cluster = await finishMatch({ ...TRIO, ...queue }, ['ann', 'bob', 'cy'])
    await cluster.rematch('ann')
    await cluster.rematch('bob')
    await cluster.advance(15_000)
    return cluster
  }

  it('[LOBBY-1800] can be started by its host 15 seconds after the first offer', async () => {
    const { rematch, next, advance } = await finishMatch(TRIO, ['ann', 'bob', 'cy'])
    await advance(MINUTE_MS)
    await rematch('ann')
    await advance(14_999)
    await rematch('bob')
    await expect(next.start('ann')).rejects.toMatchObject({
      ...TOO_FEW,
      message: expect.stringContaining('in 1 second.'),
    })

    await advance(1)
    await expect(next.start('bob')).rejects.toMatchObject({ code: 'forbidden' })
    expect(await next.start('ann')).toMatchObject({
      status: 'running',
      members: [{ userId: 'ann' }, { userId: 'bob' }],
    })
  })

  it('[LOBBY-1800] still starts by itself when the last player accepts', async () => {
    const { rematch } = await waitForCy()
    expect((await rematch('cy')).match?.status).toBe('running')
  })

  it('[LOBBY-1801] does not count a player who has withdrawn', async () => {
    const { next } = await waitForCy()
    await next.leave('bob')
    await expect(next.start('ann')).rejects.toThrow('at least 2 players')
  })

  it('[LOBBY-1801] does not count the time since an offer that was withdrawn', async () => {
    const { rematch, next, advance } = await finishMatch(TRIO, ['ann', 'bob', 'cy'])
    await rematch('ann')
    await next.leave('ann')
    await advance(15_000)
    await rematch('ann')
    await rematch('bob')
    await expect(next.start('ann')).rejects.toThrow('in 15 seconds')
  })

  it('[LOBBY-1801] can be left without a penalty', async () => {
    const { next } = await waitForCy()
    await next.start('ann')
    await next.leave('bob')
    expect(findMember(await next.get(), 'bob')?.departure).not.toHaveProperty('isEarly')
  })

  it('[LOBBY-1801] cannot start with only one team', async () => {
    const { match, rematch, next, advance } = await finishMatch({ teamSize: 2, minPlayers: 2 }, [
      'ann',
      'bob',
      'cy',
      'di',
    ])
    const teammates = (await match.get()).members.filter(({ team }) => team === 0)
    for (const { userId } of teammates) await rematch(userId)
    await advance(15_000)
    await expect(next.start(teammates[0]?.userId ?? '')).rejects.toThrow('at least two teams')
  })

  it('[LOBBY-1801] leaves the opponent out if its host starts alone', async () => {
    const { rematch, next, advance, put } = await finishMatch({ ...RULES, minPlayers: 1 })
    await rematch('ann')
    await rematch('bob', { dataJson: '"banned"' })
    await next.leave('bob')
    await advance(15_000)

    expect(participants(await next.start('ann'))).toMatchObject([{ userId: 'ann' }])
    await expect(rematch('bob', { rematchOf: next.matchId })).rejects.toMatchObject(TOO_LATE)
    expect((await put('bob')).status).toBe('waiting')
  })

  it.each([
    ['shared_state', {}],
    ['rules', RULES],
    ['game_server', { allocator: ALLOCATOR }],
  ])('[LOBBY-1802] ends its offer and rejects a late player in %s mode', async (_mode, queue) => {
    const { rematch, next, connect, advance } = await waitForCy(queue)
    const cy = connect('cy')
    await advance(1)
    expect(cy.latest()).toMatchObject(waiting('ann', 'bob'))

    await next.start('ann')
    await advance(100)
    expect(cy.latest()).toMatchObject(waiting())
    await expect(rematch('cy')).rejects.toMatchObject(TOO_LATE)
  })

  it('[LOBBY-1802] rejects a player who loses the race with the start, and lets them queue', async () => {
    const { rematch, next, beforeNextMatchWrite, advance, put, main, context } = await waitForCy()
    beforeNextMatchWrite(() => main.appDeps.lobbies.start(next.matchId, player('ann'), context()))
    await Promise.all([expect(rematch('cy')).rejects.toMatchObject(TOO_LATE), advance(1_000)])
    expect((await put('cy')).status).toBe('waiting')
  })

  it('[LOBBY-1802] keeps its offer if the allocation fails', async () => {
    const { next, connect, advance, faults } = await waitForCy({ allocator: ALLOCATOR })
    const cy = connect('cy')
    faults.allocate = async () => ({ kind: 'no_capacity', retryAfterMs: 0 })
    await next.start('ann')
    await advance(100)
    expect(cy.latest()).toMatchObject(waiting('ann', 'bob'))
  })

  it('[LOBBY-1803] admits a late player, but no stranger, while backfill is open', async () => {
    const { rematch, next, put, advance, main, context } = await waitForCy()
    await next.start('ann')
    await main.appDeps.matches.setBackfill(next.matchId, player('ann'), true, context())

    await expect(rematch('eve')).rejects.toMatchObject({ code: 'match_not_found' })
    await put('eve')
    await advance(5_000)
    expect((await rematch('cy')).match?.members.map(({ userId }) => userId)).toEqual(['ann', 'bob', 'cy'])
  })

  it('[LOBBY-1803] has its own rematch, which is only for those who played', async () => {
    const { rematch, next } = await waitForCy()
    await next.start('ann')
    await next.end(OPERATOR, null)
    const again = { rematchOf: next.matchId }

    await rematch('ann', again)
    await expect(rematch('cy', again)).rejects.toMatchObject({ code: 'match_not_found' })
    expect((await rematch('bob', again)).match?.status).toBe('running')
  })
})

describe('a rematch offer', () => {
  it('[LOBBY-762] reaches a player on another server at once, minutes after the end', async () => {
    const { rematch, connect, advance, faults } = await finishMatch()
    await advance(15_000)
    const bob = connect('bob')
    await advance(5 * MINUTE_MS)

    await rematch('ann')
    await advance(1)
    expect(bob.latest()).toMatchObject(waiting('ann'))

    // Ann's server polls the lobby, which must not make it poll the ended match too.
    bob.close()
    const read = jest.spyOn(faults.store, 'read')
    await advance(8_000)
    expect(new Set(read.mock.calls.map(([, key]) => key)).size).toBe(1)
  })

  it('[LOBBY-762] can be withdrawn, and then made by either player', async () => {
    const { rematch, next, connect, connectToMain, advance } = await finishMatch()
    const [ann, bob] = [connectToMain('ann'), connect('bob')]
    await rematch('ann')
    await next.leave('ann')
    await advance(1)
    expect(bob.latest()).toMatchObject(waiting())

    await rematch('bob')
    await advance(1)
    expect(ann.latest()).toMatchObject(waiting('bob'))
    expect((await rematch('ann')).match?.status).toBe('running')
  })

  it('[LOBBY-762] reaches a player on the same server right after the end', async () => {
    const { match, rematch, connect, advance } = await startMatch({}, ['bob', 'cy'])
    const bob = connect('bob')
    await advance(5_000)
    await match.end(OPERATOR, null)

    await rematch('cy')
    await advance(1)
    expect(bob.latest()).toMatchObject(waiting('cy'))
  })

  it('[LOBBY-762] reaches a player on the same server who has just withdrawn', async () => {
    const { rematch, next, connect, advance } = await finishMatch({}, ['bob', 'cy'])
    const bob = connect('bob')
    await rematch('bob')
    await advance(5_000)
    await next.leave('bob')
    await advance(1)

    await rematch('cy')
    await advance(1)
    expect(bob.latest()).toMatchObject(waiting('cy'))
  })

  it('[LOBBY-762] is sent by another server if the first one crashes after seating the player', async () => {
    const { match, rematch, connect, advance, faults, memory, main, get } = await finishMatch()
    const bob = connect('bob')
    faults.store.compareAndSet = (table, key, ...args) =>
      key === match.matchId ? crash() : memory.compareAndSet(table, key, ...args)
    await rematch('ann')
    await Promise.all([main.stop(), advance(1_000)])
    expect(bob.latest()).not.toMatchObject(waiting('ann'))

    Object.assign(faults.store, memory)
    await get('ann')
    await advance(3_000)
    expect(bob.latest()).toMatchObject(waiting('ann'))
  })

  it('is broadcast by only one of the servers that poll the lobby', async () => {
    const { rematch, connect, advance, sent } = await finishMatch(TRIO, ['ann', 'bob', 'cy'])
    connect('ann')
    sent.broadcasts.length = 0

    await rematch('ann')
    await advance(15_000)
    expect(sent.broadcasts.filter((userId) => userId === 'cy')).toHaveLength(1)
  })

  it('arrives with polls once a large match has used up its broadcasts', async () => {
    const userIds = Array.from({ length: 40 }, (_, index) => `p${index}`)
    const { rematch, next, connect, advance, sent } = await finishMatch(
      { teamSize: 20, minPlayers: 40 },
      userIds,
    )
    const feed = connect('p2')
    sent.broadcasts.length = 0

    for (let count = 0; count < 20; count++) {
      await Promise.all([rematch('p0'), advance(200)])
      await Promise.all([next.leave('p0'), advance(200)])
    }
    expect(sent.broadcasts.filter((userId) => userId !== 'p0').length).toBeLessThanOrEqual(400)

    await rematch('p1')
    await advance(30_000)
    expect(feed.latest()).toMatchObject(waiting('p1'))
  })

  it('[LOBBY-762] is withdrawn when its player is erased', async () => {
    const { rematch, connect, advance, main, context } = await finishMatch()
    const bob = connect('bob')
    await rematch('ann')
    await main.appDeps.tickets.erase('ann', context())
    await advance(1)
    expect(bob.latest()).toMatchObject(waiting())
  })

  it('[LOBBY-765] does not repeat a webhook that is in flight', async () => {
    const { match, rematch, faults, runtime, advance, deliveries } = await startMatch({
      webhook: 'http://studio',
    })
    faults.receive = () => runtime.sleep(1_000)
    await match.end(OPERATOR, null)
    await rematch('ann')

    await advance(MINUTE_MS)
    expect(deliveries).toHaveLength(1)
    expect(await match.get()).toMatchObject({ webhook: 'delivered', rematchOffer: { userIds: ['ann'] } })
  })

  it('[LOBBY-765] does not trigger a retry of a failed webhook', async () => {
    const { match, rematch, faults, advance, deliveries } = await startMatch({ webhook: 'http://studio' })
    faults.receive = crash
    await match.end(OPERATOR, null)
    await advance(1)

    await rematch('ann')
    await advance(1)
    expect(deliveries).toHaveLength(1)
  })

  it('[LOBBY-765] expires 30 minutes after the end, without another write to the ended match', async () => {
    const { match, rematch, connect, advance } = await finishMatch()
    await rematch('ann')
    await advance(31 * MINUTE_MS)
    const { version } = await match.get()

    const bob = connect('bob')
    await expect(rematch('bob')).rejects.toMatchObject({ code: 'lobby_closed' })
    await advance(1)
    expect(bob.latest()).not.toHaveProperty('match.rematch_accepted')
    expect((await match.get()).version).toBe(version)
  })
})
