import { expect, it, jest } from '@jest/globals'
import { silentLogger } from '#src/base/logger-port.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { memoryMatchmaking, testQueues } from '#support/memory-matches.ts'
import { ALLOCATOR, createCluster, player } from '#support/backend/match-cluster.ts'
import { codesOf, slowStore, times } from './slow-store.ts'

it('[MATCH-243] a flood of one ticket runs one request at a time, and cannot prevent an erasure', async () => {
  const cluster = createCluster()
  const { regional, runtime, cancel, get, advance } = cluster
  const store = slowStore(cluster, 20)

  const flood = codesOf(times(95, (index) => (index < 50 ? cancel('eve', index + 1) : get('eve'))))
  const context = { requestId: 'test', deadline: runtime.deadline(5_000), log: silentLogger }
  const erasure = regional.appDeps.tickets.erase('eve', context)
  await advance(5_000)

  await erasure
  expect(await flood).toEqual([...times(5, () => 'ok'), ...times(90, () => 'rate_limited')])
  expect(store).toMatchObject({ writes: 5, mostInFlight: 1 })
})

it('[MATCH-243] a ticket that has no room in the queue does not look up its player’s session', async () => {
  const { runtime } = manualRuntime()
  const findRegion = jest.fn(async () => 'eu')
  const { tickets } = memoryMatchmaking(runtime, { queues: testQueues({}), findRegion }).appDeps

  const request = { queue: 'duel', skill: 0, pool: '', latenciesMs: {} }
  const context = { requestId: 'test', deadline: runtime.deadline(5_000), log: silentLogger }
  await codesOf(times(95, () => tickets.create({ userId: 'eve', request }, context)))
  expect(findRegion).toHaveBeenCalledTimes(5)
})

it('[MATCH-243] thirty players who join a lobby at once need two writes each', async () => {
  const cluster = createCluster({ teams: 31 })
  const lobby = await cluster.lobby('ann')
  const store = slowStore(cluster, 5)

  const codes = codesOf(times(30, (index) => lobby.join(`guest-${index}`)))
  await cluster.advance(5_000)
  expect([await codes, store.writes]).toEqual([times(30, () => 'ok'), 60])
})

it('[MATCH-243] a player’s requests leave room for the backend’s', async () => {
  const { get, put } = createCluster()
  const codes = await codesOf([...times(6, () => get('eve')), put('eve', undefined, {}, true)])
  expect(codes.slice(5)).toEqual(['rate_limited', 'ok'])
})

it('[LOAD-2390] the sixth pending request for a ticket is rejected with the name of its limit', async () => {
  const { get } = createCluster()
  void codesOf(times(5, () => get('eve')))
  await expect(get('eve')).rejects.toMatchObject({ code: 'rate_limited', limit: 'pending_changes' })
})

it('[MATCH-243] strangers who try to start a match do not block its failover', async () => {
  const cluster = createCluster({ allocator: ALLOCATOR })
  const match = await cluster.play('ann', 'bob')
  slowStore(cluster, 150)

  void codesOf(times(50, (index) => match.start(`stranger-${index}`)))
  void codesOf([match.report(undefined, 1)])
  await cluster.advance(2_000)
  expect(cluster.allocations).toHaveLength(2)
})

it('a slow store causes at most 50 write notices per second', async () => {
  const cluster = createCluster()
  const matches = await Promise.all(times(60, (index) => cluster.lobby(`host-${index}`)))
  const receive = jest.spyOn(cluster.main.matches.writeArbiter, 'receive')
  slowStore(cluster, 500)

  void codesOf(matches.map((match, index) => match.leave(`host-${index}`)))
  await cluster.advance(900)
  expect(receive).toHaveBeenCalledTimes(50)
})

it('a contended write sends its notice in the next second if other matches have used up the limit', async () => {
  const cluster = createCluster()
  const others = await Promise.all(times(50, (index) => cluster.lobby(`host-${index}`)))
  const match = await cluster.lobby('ann', 'bob')
  await cluster.advance(1_000 - (cluster.runtime.monotonicNowMs() % 1_000))
  const receive = jest.spyOn(cluster.main.matches.writeArbiter, 'receive')
  cluster.faults.store.compareAndSet = () => new Promise(() => {})

  void codesOf(others.map((other, index) => other.leave(`host-${index}`)))
  await cluster.advance(500)
  void codesOf([match.leave('ann'), match.leave('bob')])
  await cluster.advance(800)
  expect(receive).toHaveBeenCalledWith([match.matchId, expect.any(Number), true])
})

it('a cancellation is announced if its player hangs up during the write', async () => {
  const cluster = createCluster()
  const feed = cluster.connectToMain('ann')
  await cluster.put('ann')
  await cluster.advance(100)
  slowStore(cluster, 20)

  const deadline = cluster.runtime.deadline(5_000)
  void codesOf([cluster.regional.appDeps.tickets.cancel({ userId: 'ann' }, { deadline })])
  await cluster.advance(30)
  deadline.cancel('the client disconnected')
  await cluster.advance(100)
  expect(feed.latest()).toMatchObject({ status: 'canceled' })
})

it('a ticket waits at most 2 s for a lost write', async () => {
  const cluster = createCluster()
  const store = slowStore(cluster, 20)
  store.nextWrite = () => new Promise(() => {})

  void codesOf([cluster.put('ann', 1), cluster.put('ann', 1)])
  await cluster.advance(2_050)
  expect(store.writes).toBe(2)
})

it('[MATCH-243] a stranger’s flood of a match runs one request at a time', async () => {
  const cluster = createCluster()
  const match = await cluster.play('ann', 'bob')
  const store = slowStore(cluster, 20)

  const flood = codesOf(times(95, () => match.get(player('eve'))))
  await cluster.advance(300)
  expect(await flood).toEqual([...times(5, () => 'match_not_found'), ...times(90, () => 'rate_limited')])
  expect(store.mostInFlight).toBe(1)
})
