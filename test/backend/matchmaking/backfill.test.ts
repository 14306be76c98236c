import { expect, it, jest } from '@jest/globals'
import type { Queue } from '../../../src/backend/matchmaking/queue.ts'
import { currentMembers } from '../../../src/backend/matches/roster.ts'
import { toParty } from '../../../src/backend/matchmaking/ticket.ts'
import { StoreUnavailableError } from '../../../src/backend/sessions/errors.ts'
import { ALLOCATOR, createCluster, host, player } from '../matches/cluster.ts'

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
  await match.backfill(player('ann'))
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
  const { match } = await matchWithFreeSeat({})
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
