import { describe, expect, it } from '@jest/globals'
import type { Allocation } from '#src/backend/matches/ports.ts'
import type { Queue } from '#src/backend/matchmaking/queue.ts'
import { StoreUnavailableError } from '#src/backend/storage/errors.ts'
import { ALLOCATOR, createCluster, host, READY } from '#support/backend/match-cluster.ts'

const FULL: Allocation = { kind: 'no_capacity', retryAfterMs: 0 }

/** Returns a match that has saved a state and then lost its game server. */
async function failingOver(allocation: Allocation, queue: Partial<Queue> = {}) {
  const cluster = createCluster({ allocator: ALLOCATOR, ...queue })
  const feed = cluster.connect('ann')
  const match = await cluster.play('ann', 'bob')
  await match.update(host(cluster.allocation(1)), { stateVersion: 0, state: 'saved' })
  cluster.faults.allocate = async () => allocation
  await match.report(undefined, 1)
  await cluster.advance(1)
  return { ...cluster, feed, match }
}

describe('a running match that finds no capacity', () => {
  it('[MATCH-90] tries the other regions, waits for Retry-After, and resumes from its last save', async () => {
    const { feed, match, allocations, faults, advance } = await failingOver({ ...FULL, retryAfterMs: 10_000 })
    await advance(9_900)
    expect(allocations.map(({ region }) => region)).toEqual(['eu', 'eu', 'us'])
    expect(feed.latest()).toMatchObject({ match: { status: 'placing', waiting_for: 'capacity' } })
    await advance(50_000)
    faults.allocate = async () => READY
    await advance(15_000)
    expect(await match.get()).toMatchObject({ status: 'running' })
    expect(allocations.at(-1)).toMatchObject({ state: 'saved', epoch: allocations.length })
  })

  it('[MATCH-90] ends after allocation_wait_seconds, with a row that has not grown', async () => {
    const { match, allocations, advance } = await failingOver(FULL, { allocationWaitMs: 600_000 })
    await advance(20_000)
    const size = JSON.stringify(await match.get()).length
    await advance(579_000)
    expect(await match.get()).toMatchObject({ status: 'placing' })
    expect(JSON.stringify(await match.get()).length).toBeLessThan(size + 50)
    await advance(2_000)
    expect(await match.get()).toMatchObject({ status: 'ended', endReason: 'server_lost' })
    expect(allocations.length).toBeLessThan(500)
  })

  it('[MATCH-90] keeps waiting while one region’s allocator fails and the other region is full', async () => {
    const { match, faults, advance } = await failingOver(FULL)
    faults.allocate = async (url) => (url.endsWith('eu') ? Promise.reject(new Error('refused')) : FULL)
    await advance(100_000)
    expect(await match.get()).toMatchObject({ status: 'placing' })
  })

  it('[MATCH-90] keeps waiting although the allocator’s responses often cannot be recorded', async () => {
    const { match, faults, memory, advance } = await failingOver(FULL)
    faults.store.compareAndSet = (table, key, expected, row, deadline) =>
      JSON.parse(row.data).wait?.retryAfterMs === undefined
        ? memory.compareAndSet(table, key, expected, row, deadline)
        : Promise.reject(new StoreUnavailableError('no quorum'))
    await advance(110_000)
    expect(await match.get()).toMatchObject({ status: 'placing' })
    await advance(40_000)
    expect(await match.get()).toMatchObject({ endReason: 'server_lost' })
  })

  it('[MATCH-91] ends if its new game server never calls `ready`, even if nobody is connected', async () => {
    const { match, feed, advance } = await failingOver({ kind: 'starting' })
    feed.close()
    await advance(121_000)
    expect(await match.get()).toMatchObject({ endReason: 'server_lost' })
  })

  it('[MATCH-90] survives the death of the server that was waiting, without calling early', async () => {
    const { connectToMain, regional, match, allocations, faults, advance } = await failingOver({
      ...FULL,
      retryAfterMs: 20_000,
    })
    await regional.stop()
    connectToMain('bob')
    faults.allocate = async () => READY
    await advance(19_000)
    expect(allocations).toHaveLength(3)
    await advance(8_000)
    expect(await match.get()).toMatchObject({ status: 'running' })
  })
})

describe('a new match', () => {
  async function allocating(allocation: Allocation) {
    const cluster = createCluster({ allocator: ALLOCATOR, allocationWaitMs: 30_000 })
    const feeds = [cluster.connect('ann'), cluster.connect('bob')]
    cluster.faults.allocate = async () => allocation
    return { ...cluster, feeds, match: await cluster.play('ann', 'bob') }
  }

  it('[MATCH-90] returns its tickets if no region has capacity, and the queue backs off', async () => {
    const { feeds, match, allocations, faults, advance } = await allocating(FULL)
    expect(await match.get()).toMatchObject({ status: 'void' })
    await advance(60_000)
    expect(allocations.length).toBeLessThanOrEqual(12)
    expect(feeds[0]?.latest()).toMatchObject({ status: 'waiting' })
    faults.allocate = async () => READY
    await advance(35_000)
    expect(feeds[0]?.latest()).toMatchObject({ status: 'matched' })
  })

  it('[MATCH-90] does not pause the other pools if its pool has no capacity', async () => {
    const { put, get, faults, advance } = await allocating(FULL)
    faults.allocate = async () => READY
    for (const userId of ['cat', 'dan']) await put(userId, 1, { pool: 'other' })
    await advance(500)
    expect([await get('ann'), await get('cat')]).toMatchObject([{ status: 'waiting' }, { status: 'matched' }])
  })

  it('[MATCH-92] closes its tickets if the allocator rejects it, and does not pause the queue', async () => {
    const { feeds, play, faults } = await allocating({ kind: 'rejected' })
    for (const feed of feeds) expect(feed.latest()).toMatchObject({ status: 'rejected' })
    for (let pair = 0; pair < 10; pair++) await play(`eve-${pair}`, `mallory-${pair}`)
    faults.allocate = async () => READY
    expect(await (await play('cat', 'dan')).get()).toMatchObject({ status: 'running', regions: ['eu', 'us'] })
  })

  it('[MATCH-91] waits for `ready` after a 202, and accepts only repeats of that call', async () => {
    const { feeds, match, allocation, allocations, advance } = await allocating({ kind: 'starting' })
    await advance(25_000)
    expect([allocations.length, feeds[0]?.latest()]).toMatchObject([1, { status: 'waiting' }])
    const { version } = await match.ready(host(allocation(1)), 'server')
    expect(await match.ready(host(allocation(1)), 'server')).toMatchObject({ version })
    await expect(match.ready(host(allocation(1)), 'another')).rejects.toMatchObject({ code: 'superseded' })
    await advance(100)
    expect(feeds[0]?.latest()).toMatchObject({ match: { status: 'running', server: 'server' } })
  })

  it.each(['late', 'for a canceled match'])('[MATCH-91] rejects a `ready` call that is %s', async (when) => {
    const { match, allocation, cancel, advance } = await allocating({ kind: 'starting' })
    const first = host(allocation(1))
    await (when === 'late' ? advance(36_000) : cancel('ann'))
    await expect(match.ready(first, 'server')).rejects.toMatchObject({ code: 'superseded' })
    expect(await match.get()).toMatchObject({ status: 'void' })
  })

  it('[MATCH-91] accepts a `ready` call that arrives before the 202', async () => {
    const { play, allocation, faults, advance } = createCluster({ allocator: ALLOCATOR })
    const response = Promise.withResolvers<Allocation>()
    faults.allocate = () => response.promise
    const match = await play('ann', 'bob')
    await match.ready(host(allocation(1)), 'server')
    response.resolve({ kind: 'starting' })
    await advance(200_000)
    expect(await match.get()).toMatchObject({ status: 'running', serverJson: '"server"' })
  })
})
