import { describe, expect, it, jest } from '@jest/globals'
import { createCode, parseCode } from '#src/backend/matches/lobbies/codes.ts'
import type { Queue } from '#src/backend/matchmaking/queue.ts'
import { currentMembers, findHost, MAX_MEMBERS } from '#src/backend/matches/roster.ts'
import { StoreUnavailableError } from '#src/backend/storage/errors.ts'
import { ALLOCATOR, createCluster, host as gameServer, READY } from '#support/backend/match-cluster.ts'

const FOUR_SEATS = { teams: 2, teamSize: 2 }

/** Returns a cluster in which ann has created a lobby, and the guests have joined it. */
async function createLobby(queue: Partial<Queue> = {}, ...guests: string[]) {
  const cluster = createCluster({ ...FOUR_SEATS, ...queue })
  const lobby = await cluster.lobby('ann', ...guests)
  const userIds = async () => currentMembers(await lobby.get()).map(({ userId }) => userId)
  const failNextSeat = () =>
    cluster.beforeNextMatchWrite(() => Promise.reject(new StoreUnavailableError('the server died')))
  return { ...cluster, lobby, userIds, failNextSeat }
}

describe('a code', () => {
  it('[LOBBY-1] has eight Crockford characters, and tolerates how people type it', () => {
    expect(createCode('an ID')).toMatch(/^[0-9A-HJKMNP-TV-Z]{4}-[0-9A-HJKMNP-TV-Z]{4}$/)
    expect(['k7q29xma', 'K7-Q2 9XMA', 'oIl29XMA', 'K7Q29XM', 'K7Q29XMU'].map(parseCode)).toEqual([
      'K7Q2-9XMA',
      'K7Q2-9XMA',
      '0112-9XMA',
      undefined,
      undefined,
    ])
  })

  it('[LOBBY-1] that is wrong writes nothing', async () => {
    const { put, faults } = await createLobby()
    const write = jest.spyOn(faults.store, 'compareAndSet')
    await expect(put('bob', 1, { lobby: '0000-0000' })).rejects.toMatchObject({ code: 'lobby_not_found' })
    expect(write).not.toHaveBeenCalled()
  })
})

describe('joining a lobby', () => {
  it('[LOBBY-1] seats a player on the smallest or the requested team, and never involves the matcher', async () => {
    const { lobby, put, advance, connect } = await createLobby({}, 'bob')
    const feed = connect('ann')
    await put('cat', 1, { lobby: lobby.code, team: 1, skill: 9_000 })
    await expect(put('dan', 1, { lobby: lobby.code, team: 1 })).rejects.toMatchObject({ code: 'lobby_full' })
    await put('eve')
    await advance(5_000)
    expect(feed.latest()).toMatchObject({
      type: 'match',
      match: {
        status: 'lobby',
        code: lobby.code,
        host: 'ann',
        private: true,
        teams: [['ann'], ['bob', 'cat']],
      },
    })
  })

  it('[LOBBY-2] gives three seats to exactly three of twelve friends, and frees the others at once', async () => {
    const { lobby, put, get, advance, userIds } = await createLobby()
    const friends = Array.from({ length: 12 }, (_, index) => `friend-${index}`)
    const racing = Promise.all(
      friends.map((id) =>
        lobby.join(id).then(
          ({ status }) => status,
          ({ code }) => String(code),
        ),
      ),
    )
    await advance(1_000)
    const results = await racing
    expect(results.toSorted()).toEqual([...Array(9).fill('lobby_full'), ...Array(3).fill('matched')])
    expect(await userIds()).toEqual(['ann', ...friends.filter((_id, index) => results[index] === 'matched')])
    for (const id of friends.filter((_id, index) => results[index] !== 'matched')) {
      await put(id)
      expect((await get(id)).status).toBe('waiting')
    }
  })

  it('[LOBBY-2] is completed by a retry if the server died between the claim and the seat', async () => {
    const { lobby, put, failNextSeat, userIds } = await createLobby()
    failNextSeat()
    await expect(put('bob', 1, { lobby: lobby.code })).rejects.toThrow('the server died')
    expect(await put('bob', 1, { lobby: lobby.code })).toMatchObject({ status: 'matched' })
    expect(await userIds()).toEqual(['ann', 'bob'])
  })

  it.each(['join', 'create'])(
    '[LOBBY-2] is canceled by a poll if the server died during a %s',
    async (action) => {
      const { lobby, put, failNextSeat, connect, advance, userIds } = await createLobby()
      failNextSeat()
      await expect(put('bob', 1, { lobby: action === 'join' ? lobby.code : 'new' })).rejects.toThrow()
      const feed = connect('bob')
      await advance(5_000)
      expect(feed.latest()).toMatchObject({ status: 'canceled' })
      expect(await userIds()).toEqual(['ann'])
    },
  )

  it('[LOBBY-2] claims again if another player’s cancellation voided the claim', async () => {
    const { lobby, put, cancel, failNextSeat, userIds } = await createLobby()
    for (const userId of ['bob', 'cat']) {
      failNextSeat()
      await expect(put(userId, 1, { lobby: lobby.code })).rejects.toThrow()
    }
    expect(await cancel('bob')).toMatchObject({ status: 'canceled' })
    expect(await put('bob', 1, { lobby: lobby.code })).toMatchObject({ status: 'canceled' })
    expect(await put('cat', 1, { lobby: lobby.code })).toMatchObject({ status: 'matched' })
    expect(await userIds()).toEqual(['ann', 'cat'])
  })

  it('[LOBBY-3] works again after leaving, without a penalty, but not after a removal', async () => {
    const { lobby, history } = await createLobby({}, 'bob')
    for (let round = 0; round < 10; round++) {
      await lobby.leave('bob')
      expect(await lobby.join('bob')).toMatchObject({ status: 'matched' })
    }
    await lobby.leave('bob')
    await lobby.remove('ann', 'bob')
    await expect(lobby.join('bob')).rejects.toMatchObject({ code: 'lobby_closed' })
    expect(await history('bob')).toEqual([])
  })

  it('[LOBBY-3] is not undone by a delayed request to leave the earlier seat', async () => {
    const { lobby, get, userIds } = await createLobby({}, 'bob')
    const { version } = (await get('bob')).ticket
    await lobby.leave('bob', version)
    await lobby.join('bob')
    await lobby.leave('bob', version)
    expect(await userIds()).toEqual(['ann', 'bob'])
  })

  it('[LOBBY-2] stops after 20 joins by one player, and after 400 in total', async () => {
    const { lobby } = await createLobby()
    const visit = (userId: string) => lobby.join(userId).then(() => lobby.leave(userId))
    for (let count = 0; count < 20; count++) await visit('bob')
    await expect(visit('bob')).rejects.toMatchObject({ code: 'lobby_closed' })
    for (let count = 21; count < MAX_MEMBERS; count++) await visit(`guest-${count}`)
    await expect(visit('cat')).rejects.toMatchObject({ code: 'lobby_closed' })
  })
})

describe('the host', () => {
  it('[LOBBY-3] is the only member who can start the match or remove a member, and is replaced on leaving', async () => {
    const { lobby } = await createLobby({ minPlayers: 2 }, 'bob', 'cat')
    await expect(lobby.start('bob')).rejects.toMatchObject({ code: 'forbidden' })
    await expect(lobby.remove('bob', 'cat')).rejects.toMatchObject({ code: 'forbidden' })
    await expect(lobby.start('eve')).rejects.toMatchObject({ code: 'match_not_found' })
    expect(findHost(await lobby.leave('ann'))?.userId).toBe('bob')
    await expect(lobby.remove('ann', 'cat')).rejects.toMatchObject({ code: 'forbidden' })
    const started = await lobby.start('bob')
    expect(await lobby.start('bob')).toEqual({ ...started, status: 'running' })
    await expect(lobby.remove('bob', 'cat')).rejects.toMatchObject({ code: 'forbidden' })
    await expect(lobby.join('dan')).rejects.toMatchObject({ code: 'lobby_closed' })
  })

  it('[LOBBY-3] needs min_players, and nobody can write the match before the start', async () => {
    const { lobby } = await createLobby()
    const ann = { kind: 'player', userId: 'ann' } as const
    await expect(lobby.start('ann')).rejects.toMatchObject({ code: 'not_enough_players' })
    for (const write of [
      lobby.update(ann, { stateVersion: 0, state: 1 }),
      lobby.end(ann, 1),
      lobby.backfill(ann),
    ])
      await expect(write).rejects.toMatchObject({ code: 'match_not_started' })
  })
})

it('[MATCH-96] a seat in a live lobby counts against the limit from the start, however long the player waited', async () => {
  const { put, matchOf, advance } = createCluster()
  await advance(0)
  const { matchId = '', code } = (await put('ann', undefined, { lobby: 'new' })).ticket
  await put('bob', undefined, { lobby: code })
  await advance(20_000)
  await matchOf(matchId).start('ann')
  for (const userId of ['ann', 'bob']) await matchOf(matchId).leave(userId)

  const create = () => put('bob', undefined, { lobby: 'new' })
  for (let count = 0; count < 4; count++) await matchOf((await create()).ticket.matchId ?? '').leave('bob')
  await expect(create()).rejects.toMatchObject({ code: 'cooldown', limit: 'new_matches' })
})

it('[LOBBY-5] creating a lobby counts against the limit, so that one player cannot fill the store', async () => {
  const { lobby } = createCluster()
  for (let count = 0; count < 5; count++) await (await lobby('ann')).leave('ann')
  await expect(lobby('ann')).rejects.toMatchObject({ code: 'cooldown' })
})

describe('starting a lobby', () => {
  it('[LOBBY-3] needs players on two teams', async () => {
    const { lobby, put } = await createLobby()
    await put('bob', 1, { lobby: lobby.code, team: 0 })
    await expect(lobby.start('ann')).rejects.toMatchObject({ code: 'not_enough_players' })
  })

  it('[LOBBY-4] chooses the region for the worst-off member', async () => {
    const { lobby, put, advance, allocation } = await createLobby({ allocator: ALLOCATOR })
    await put('bob', 1, { lobby: lobby.code, latenciesMs: { eu: 900, us: 400 } })
    await lobby.start('ann')
    await advance(0)
    expect(allocation(1).region).toBe('us')
    expect((await lobby.get()).status).toBe('running')
  })

  it.each([
    ['no_capacity', async () => ({ kind: 'no_capacity', retryAfterMs: 0 }) as const],
    ['rejected', async () => ({ kind: 'rejected' }) as const],
    ['allocation_failed', () => Promise.reject(new Error('down'))],
  ])('[LOBBY-4] returns to the lobby with the reason %s, and can start again', async (reason, allocate) => {
    const { lobby, faults, advance, connect, allocations } = await createLobby(
      { allocator: ALLOCATOR },
      'bob',
    )
    const feed = connect('bob')
    faults.allocate = allocate
    await lobby.start('ann')
    await advance(100)
    expect(feed.latest()).toMatchObject({ match: { status: 'lobby', start_error: reason } })
    const failed = [...allocations]
    for (const request of failed)
      await expect(lobby.ready(gameServer(request), {})).rejects.toMatchObject({ code: 'superseded' })
    faults.allocate = async () => READY
    await lobby.start('ann')
    await advance(100)
    expect(feed.latest()).toMatchObject({ match: { status: 'running', epoch: failed.length + 1 } })
    expect(feed.latest()).not.toHaveProperty('match.start_error')
  })

  it('[LOBBY-4] returns to the lobby if the host leaves during the allocation', async () => {
    const { lobby, faults, advance } = await createLobby({ allocator: ALLOCATOR }, 'bob', 'cat')
    const allocation = Promise.withResolvers<typeof READY>()
    faults.allocate = () => allocation.promise
    await lobby.start('ann')
    await lobby.leave('ann')
    allocation.resolve(READY)
    await advance(100)
    expect(await lobby.get()).toMatchObject({ status: 'lobby', lobby: { startError: 'member_left' } })
    await lobby.start('bob')
    await advance(100)
    expect((await lobby.get()).status).toBe('running')
  })

  it('[LOBBY-5] counts against the host’s limit, even if the host leaves for a new lobby', async () => {
    const { lobby, faults, advance, put } = await createLobby({ allocator: ALLOCATOR }, 'bob')
    faults.allocate = async () => ({ kind: 'rejected' })
    for (let count = 0; count < 5; count++) await lobby.start('ann').then(() => advance(10))
    await expect(lobby.start('ann')).rejects.toMatchObject({ code: 'cooldown' })
    await lobby.leave('ann')
    await expect(put('ann', undefined, { lobby: 'new' })).rejects.toMatchObject({
      code: 'cooldown',
      limit: 'new_matches',
    })
  })
})

describe('the webhook', () => {
  const webhook = 'http://receiver'

  it('[LOBBY-5] is not sent for a lobby, which ends after 30 minutes', async () => {
    const { lobby, advance, deliveries, faults } = await createLobby({ webhook, allocator: ALLOCATOR }, 'bob')
    faults.allocate = async () => ({ kind: 'rejected' })
    await lobby.start('ann')
    await advance(30 * 60_000 - 1_000)
    expect((await lobby.get()).status).toBe('lobby')
    await advance(2_000)
    expect(await lobby.get()).toMatchObject({ status: 'ended', endReason: 'expired' })
    await expect(lobby.start('ann')).rejects.toMatchObject({ code: 'lobby_closed' })
    await advance(60_000)
    expect(deliveries).toEqual([])
  })

  it('[LOBBY-5] says that the match was private, and omits those who only visited the lobby', async () => {
    const { lobby, advance, deliveries } = await createLobby(
      { webhook, maxDurationMs: 30 * 60_000 },
      'bob',
      'cat',
    )
    await lobby.leave('cat')
    await lobby.start('ann')
    await advance(31 * 60_000)
    expect(deliveries.map(({ body }) => JSON.parse(body).data)).toMatchObject([
      { private: true, teams: [[{ user_id: 'ann' }], [{ user_id: 'bob' }]], left: [] },
    ])
  })
})
