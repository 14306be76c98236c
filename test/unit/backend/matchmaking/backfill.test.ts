import { expect, it, jest } from '@jest/globals'
import type { Queue } from '#src/backend/matchmaking/queue.ts'
import { currentMembers } from '#src/backend/matches/roster.ts'
import { toParty } from '#src/backend/matchmaking/ticket.ts'
import { StoreUnavailableError } from '#src/backend/storage/errors.ts'
import { ALLOCATOR, createCluster, host, player } from '#support/backend/match-cluster.ts'

/** Returns a running match that ann is connected to. Bob has left it, too late for a penalty. */
async function matchWithFreeSeat(queue: Partial<Queue> = { backfill: true }) {
  const cluster = createCluster(queue)
  const feed = cluster.connect('ann')
  const match = await cluster.play('ann', 'bob')
  await cluster.advance(30_000)
  await match.leave('bob')
  const userIds = async () => currentMembers(await match.get()).map(({ userId }) => userId)
  return { ...cluster, feed, match, userIds }
}

it('[LOBBY-6] a match is filled only while backfill is on, and before a new match starts', async () => {
  const { match, put, cancel, get, advance, feed, userIds } = await matchWithFreeSeat({})
  await put('cat')
  await advance(5_000)
  expect(await cancel('cat')).toMatchObject({ status: 'canceled' })
  await match.backfill({ kind: 'operator' })
  await advance(1_000)
  await Promise.all([put('cat'), put('dan')])
  await advance(500)
  expect(await userIds()).toEqual(['ann', 'cat'])
  expect((await get('dan')).status).toBe('waiting')
  expect(feed.latest()).toMatchObject({ match: { backfill: true, left: ['bob'] } })
})

it('[LOBBY-6] the matcher never returns a player to a match that they left', async () => {
  const { put, get, advance, faults } = await matchWithFreeSeat()
  await put('bob')
  const write = jest.spyOn(faults.store, 'compareAndSet')
  await advance(8_000)
  expect([(await get('bob')).status, write.mock.calls]).toEqual(['waiting', []])
})

it('[MATCH-9] opening and closing a match counts against its five updates per second', async () => {
  const match = await createCluster().lobby('ann', 'bob')
  await match.start('ann')
  for (let stateVersion = 0; stateVersion < 5; stateVersion++)
    await match.update(player('ann'), { stateVersion, state: 0 })
  await expect(match.backfill(player('ann'))).rejects.toMatchObject({ code: 'rate_limited' })
})

it('[LOBBY-7] backfill needs no allocator, even while the pool has no capacity', async () => {
  const { match, play, put, advance, faults, allocations, allocation, userIds } = await matchWithFreeSeat({
    allocator: ALLOCATOR,
  })
  await expect(match.backfill(player('ann'))).rejects.toMatchObject({ code: 'forbidden' })
  const server = host(allocation(1))
  faults.allocate = async () => ({ kind: 'no_capacity', retryAfterMs: 60_000 })
  await play('cat', 'dan')
  const { length } = allocations
  await match.backfill(server)
  await put('eve')
  await advance(3_000)
  expect(await userIds()).toEqual(['ann', 'cat'])
  expect(allocations).toHaveLength(length)
})

it('[LOBBY-2] a player who cancels while being added never joins', async () => {
  const { put, cancel, advance, beforeNextMatchWrite, userIds } = await matchWithFreeSeat()
  const canceled = Promise.withResolvers<unknown>()
  beforeNextMatchWrite(async () => canceled.resolve(await cancel('cat')))
  await put('cat')
  await advance(3_000)
  expect(await canceled.promise).toMatchObject({ status: 'canceled' })
  expect(await userIds()).toEqual(['ann'])
})

it('[MATCH-4] a claim that the matcher abandons is released, even if the match keeps changing', async () => {
  const { match, put, advance, beforeNextMatchWrite, userIds } = await matchWithFreeSeat()
  beforeNextMatchWrite(() => Promise.reject(new StoreUnavailableError('the matcher died')))
  await put('cat')
  await advance(1_000)
  expect(await userIds()).toEqual(['ann'])
  for (let stateVersion = 0; stateVersion < 16; stateVersion++) {
    await match.update(player('ann'), { stateVersion, state: 0 })
    await advance(500)
  }
  expect(await userIds()).toEqual(['ann', 'cat'])
})

it('[LOBBY-6] a party joins one team together, or not at all', async () => {
  const { connect, play, put, advance, get } = createCluster({ teamSize: 2, minPlayers: 4, backfill: true })
  const match = await play('a', 'b', 'c', 'd')
  const { members } = await match.get()
  const [first = '', second = ''] = members.filter(({ team }) => team === 0).map(({ userId }) => userId)
  connect(members.find(({ team }) => team === 1)?.userId ?? '')
  await match.leave(first)
  for (const userId of ['x', 'y']) await put(userId, 1, { party: toParty(['x', 'y']) })
  await advance(3_000)
  expect((await get('x')).status).toBe('waiting')
  await match.leave(second)
  await advance(3_000)
  expect(currentMembers(await match.get()).slice(2)).toMatchObject([
    { userId: 'x', team: 0 },
    { userId: 'y', team: 0 },
  ])
})

it('[LOBBY-3, MATCH-98] backfill makes a code valid again, and a player’s history lists a rejoined match once', async () => {
  const { lobby: createLobby, play, history, advance } = createCluster()
  const earlier = await play('bob', 'zed')
  await earlier.end(player('bob'), null)
  const lobby = await createLobby('ann', 'bob')
  await lobby.start('ann')
  await advance(30_000)
  await lobby.leave('bob')
  const between = await play('bob', 'zed')
  await between.end(player('bob'), null)
  await expect(lobby.join('bob')).rejects.toMatchObject({ code: 'lobby_closed' })
  await lobby.backfill(player('ann'))
  await lobby.join('bob')
  expect((await history('bob')).map(({ matchId }) => matchId)).toEqual(
    [lobby, between, earlier].map(({ matchId }) => matchId),
  )
})

it.each([
  [false, 'waiting'],
  [true, 'matched'],
])(
  '[MATCH-265] with backfill_private %s, a stranger who could fill a private match is %s',
  async (backfillsPrivate, status) => {
    const {
      lobby: createLobby,
      connect,
      put,
      get,
      advance,
    } = createCluster({ teams: 4, backfill: true, backfillsPrivate })
    connect('eve')
    const lobby = await createLobby('eve', 'mallory')
    await lobby.start('eve')
    await lobby.backfill(player('eve'))

    await put('stranger')
    await advance(5_000)
    expect(await get('stranger')).toMatchObject({ status })
    expect(await lobby.join('friend')).toMatchObject({ status: 'matched' })
  },
)

it('[MATCH-266] a member can open a public match only if its queue has backfill', async () => {
  const { match: closed } = await matchWithFreeSeat({})
  for (const actor of [player('ann'), { kind: 'anonymous' } as const])
    await expect(closed.backfill(actor)).rejects.toMatchObject({ code: 'forbidden' })

  const { match } = await matchWithFreeSeat()
  expect(await match.backfill(player('ann'), false)).toMatchObject({ backfill: false })
  expect(await match.backfill(player('ann'))).toMatchObject({ backfill: true })
})

it('[MATCH-267] a player who rejoins a running match returns to their team, even if a friend takes its last seat', async () => {
  const { lobby: createLobby, put, advance } = createCluster({ teamSize: 2 })
  const lobby = await createLobby('ann', 'eve')
  const join = (userId: string, team: number) => put(userId, undefined, { lobby: lobby.code, team })
  await join('bob', 1)
  await lobby.start('ann')
  await lobby.backfill(player('eve'))
  await advance(30_000)

  await lobby.leave('eve')
  expect((await join('eve', 0)).match?.members.at(-1)).toMatchObject({ userId: 'eve', team: 1 })

  await lobby.leave('eve')
  await join('mallory', 1)
  await expect(lobby.join('eve')).rejects.toMatchObject({ code: 'lobby_full' })
})
