import { describe, expect, it } from '@jest/globals'
import type { Allocation, AllocationRequest } from '#src/backend/matches/ports.ts'
import type { Queue } from '#src/backend/matchmaking/queue.ts'
import { type TicketRequest, toParty } from '#src/backend/matchmaking/ticket.ts'
import { ALLOCATOR, createCluster, player, READY } from '#support/backend/match-cluster.ts'

const BAD = { dataJson: '"bad"' }
const FULL: Allocation = { kind: 'no_capacity', retryAfterMs: 60_000 }

const fail = () => Promise.reject(new Error('the response has status 500'))
const isBad = ({ teams }: AllocationRequest) => teams.flat().some(({ data }) => data === 'bad')
const names = (length: number) => Array.from({ length }, (_, index) => `player-${index}`)

/** The allocator fails for every match that has a bad ticket. The players alternate between the two servers. */
function withAllocator(queue: Partial<Queue> = {}) {
  const cluster = createCluster({ allocator: ALLOCATOR, ...queue })
  cluster.faults.allocate = async (_url, request) => (isBad(request) ? fail() : READY)

  let count = 0
  const enqueue = (userId: string, fields: Partial<TicketRequest> = {}) => {
    const connect = count++ % 2 ? cluster.connect : cluster.connectToMain
    connect(userId)
    return cluster.put(userId, undefined, fields)
  }
  const statuses = async (userIds: string[]) =>
    new Set(await Promise.all(userIds.map(async (userId) => (await cluster.get(userId)).status)))
  return { ...cluster, enqueue, statuses }
}

describe('a ticket that makes the allocator fail', () => {
  it.each([
    ['alone', 1, ['eve']],
    ['in a party', 2, ['eve', 'friend']],
    ['in matches of ten', 5, ['eve']],
  ])('[MATCH-263] %s times out, and its opponents get a match', async (_how, teamSize, group) => {
    const { enqueue, advance, statuses } = withAllocator({
      teamSize,
      minPlayers: 2 * teamSize,
      timeoutMs: 60_000,
    })
    const party = group.length > 1 ? toParty(group) : undefined
    for (const userId of group) await enqueue(userId, { party, ...(userId === 'eve' && BAD) })

    const others = names(24 * teamSize)
    for (const userId of others) await enqueue(userId).then(() => advance(2_000 / teamSize))
    await advance(16_000)

    expect(await statuses(others)).toEqual(new Set(['matched']))
    expect(await statuses(group)).toEqual(new Set(['timed_out']))
  })

  it('[MATCH-263] cannot have its only opponent rejected, even if two accounts keep replacing it', async () => {
    const { enqueue, put, cancel, play, advance, statuses, allocations } = withAllocator()
    await enqueue('ann')
    for (let count = 0; count < 30; count++) {
      const userId = count % 2 ? 'eve' : 'mallory'
      await put(userId, undefined, BAD)
      await advance(2_000)
      await cancel(userId)
    }
    expect(allocations.length).toBeLessThan(40)

    await advance(16_000)
    await play('bob')
    expect(await statuses(['ann', 'bob'])).toEqual(new Set(['matched']))
  })

  it('[MATCH-264] does not pause the queue', async () => {
    const { enqueue, play, advance, statuses } = withAllocator()
    for (const userId of ['eve', 'mallory']) await enqueue(userId, { ...BAD, pool: 'their own' })
    await advance(50_000)

    await play('ann', 'bob')
    expect(await statuses(['ann', 'bob'])).toEqual(new Set(['matched']))
  })

  it.each(['no region', 'eu', 'us'])(
    '[MATCH-264] in a lobby pauses nothing while %s is full',
    async (full) => {
      const { lobby: createLobby, main, context, put, play, advance, statuses, faults } = withAllocator()
      const { allocate } = faults
      faults.allocate = async (url, ...rest) => (url.endsWith(full) ? FULL : allocate(url, ...rest))
      const lobby = await createLobby('mallory')
      await put('eve', 1, { ...BAD, lobby: lobby.code })
      // The main server runs the matcher, so only its breakers can pause the queue.
      for (let count = 0; count < 5; count++) {
        await advance(1_000)
        await main.appDeps.lobbies.start(lobby.matchId, player('mallory'), context())
      }

      await play('ann', 'bob')
      expect(await statuses(['ann', 'bob'])).toEqual(new Set(['matched']))
    },
  )
})

it('[MATCH-264] an outage of the allocator pauses the queue, and rejects nobody', async () => {
  const { enqueue, advance, statuses, faults, allocations } = withAllocator()
  faults.allocate = fail
  const userIds = names(20)
  for (const userId of userIds) await enqueue(userId)
  await advance(45_000)

  const { length } = allocations
  for (const userId of ['ann', 'bob']) await enqueue(userId)
  await advance(2_000)
  expect(allocations).toHaveLength(length)

  faults.allocate = async () => READY
  await advance(32_000)
  expect(await statuses([...userIds, 'ann', 'bob'])).toEqual(new Set(['matched']))
})

it('[MATCH-264] an allocator that fails most calls rejects nobody', async () => {
  const { enqueue, advance, statuses, faults, runtime } = withAllocator()
  faults.allocate = async () => (runtime.random('test').next() < 0.7 ? fail() : READY)
  const userIds = names(100)
  for (const userId of userIds) await enqueue(userId).then(() => advance(200))
  await advance(20_000)

  expect(await statuses(userIds)).not.toContain('rejected')
})

it('[MATCH-92] the allocator can name the players whom it rejects', async () => {
  const { put, play, statuses, faults } = withAllocator()
  faults.allocate = async (_url, request) => (isBad(request) ? { kind: 'rejected', userIds: ['eve'] } : READY)
  await put('eve', 1, BAD)
  await play('ann')
  await play('bob')

  expect(await statuses(['eve'])).toEqual(new Set(['rejected']))
  expect(await statuses(['ann', 'bob'])).toEqual(new Set(['matched']))
})
