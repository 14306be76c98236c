import { describe, expect, it } from '@jest/globals'
import { CooldownError } from '#src/backend/matchmaking/errors.ts'
import { addRejectedJoin, cooldownMs } from '#src/backend/matchmaking/player-history.ts'
import { DeadlineExceededError } from '#src/base/errors.ts'
import { isCurrentMember } from '#src/backend/matches/roster.ts'
import { ALLOCATOR, createCluster, player } from '#support/backend/match-cluster.ts'

type Cluster = ReturnType<typeof createCluster>

/** Queues the player, and returns 0 or the number of seconds that the player must wait first. */
function tryPut({ put }: Cluster, userId: string): Promise<number> {
  return put(userId).then(
    () => 0,
    (error: unknown) => (error instanceof CooldownError ? error.retryAfterSeconds : Promise.reject(error)),
  )
}

describe('a cooldown', () => {
  it('[MATCH-96] does not result from a match that was counted by a clock far ahead', () => {
    const nowMs = 1_000_000
    const history = addRejectedJoin(addRejectedJoin(undefined, nowMs + 3_600_000), nowMs)
    expect(cooldownMs(history, nowMs)).toBe(0)
  })

  it('[MATCH-96] doubles for each early leave up to five minutes, and resets after an hour', async () => {
    const cluster = createCluster()
    const waits = []
    for (let round = 0; round < 9; round++) {
      if (round === 8) await cluster.advance(3_600_000)
      await (await cluster.play('eve', `opponent-${round}`)).leave('eve')
      waits.push(await tryPut(cluster, 'eve'))
      await cluster.advance(1_000 * (waits.at(-1) ?? 0))
    }
    expect(waits).toEqual([5, 10, 20, 40, 80, 160, 300, 300, 5])
  })

  it('[MATCH-96] spares a member who leaves second or after 30 s, and a ticket from the backend', async () => {
    const cluster = createCluster()
    const [early, late] = [await cluster.play('ann', 'bob'), await cluster.play('cat', 'dan')]
    await early.leave('ann')
    await early.leave('bob')
    expect(await cluster.put('ann', undefined, { pool: 'backend' }, true)).toMatchObject({
      status: 'waiting',
    })
    expect(await tryPut(cluster, 'bob')).toBe(0)
    await cluster.advance(30_000)
    await late.leave('cat')
    expect(await tryPut(cluster, 'cat')).toBe(0)
  })

  it('[MATCH-96] is not escaped by canceling the next ticket number', async () => {
    const cluster = createCluster()
    await (await cluster.play('eve', 'bob')).leave('eve')
    await cluster.cancel('eve', 2)
    expect(await tryPut(cluster, 'eve')).toBe(5)
  })

  it('[MATCH-96] is not escaped by disconnecting in the middle of a cancellation', async () => {
    const cluster = createCluster({ allocator: ALLOCATOR })
    const { faults, memory } = cluster
    faults.allocate = async () => ({ kind: 'starting' })
    await cluster.play('eve', 'bob')
    faults.store.compareAndSet = async (table, ...rest) => {
      if (table !== 'tickets') return memory.compareAndSet(table, ...rest)
      Object.assign(faults.store, memory)
      throw new DeadlineExceededError('the client disconnected')
    }
    await cluster.cancel('eve').catch(() => {})
    await cluster.advance(1_000)
    expect([cluster.allocations.length, await tryPut(cluster, 'eve')]).toEqual([1, 4])
  })

  it('[MATCH-96] does not apply to a player who cancels a waiting ticket', async () => {
    const cluster = createCluster()
    for (let round = 0; round < 20; round++) {
      expect(await tryPut(cluster, 'ann')).toBe(0)
      await cluster.cancel('ann')
    }
  })
})

describe('an attacker', () => {
  it('[MATCH-96] who matches and leaves in a loop spoils only a few of 20 matches', async () => {
    const cluster = createCluster()
    const { put, get, advance, matchOf } = cluster
    let spoiled = 0
    // An honest player arrives every 3 s.
    for (let index = 0; index < 20; index++) {
      await tryPut(cluster, 'eve').catch(() => {})
      await put(`honest-${index}`)
      await advance(500)
      const { match, status } = await get('eve')
      if (match && status === 'matched' && isCurrentMember(match, 'eve')) {
        await matchOf(match.matchId).leave('eve')
        spoiled++
      }
      await advance(2_500)
    }
    expect(spoiled).toBe(4)
  })

  it('[MATCH-96] who cancels during allocation has two game servers allocated in 10 s', async () => {
    const cluster = createCluster({ allocator: ALLOCATOR })
    const { connect, put, cancel, advance, faults, allocations } = cluster
    faults.allocate = async () => ({ kind: 'starting' })
    connect('honest')
    await put('honest')
    for (let elapsedMs = 0; elapsedMs < 10_000; elapsedMs += 500) {
      await tryPut(cluster, 'eve')
      await advance(500)
      await cancel('eve')
    }
    expect(allocations).toHaveLength(2)
  })

  it('[MATCH-96] with two accounts plays five matches in a burst, and then one every 10 s', async () => {
    const cluster = createCluster()
    const startsMs = []
    for (const startMs = cluster.runtime.monotonicNowMs(); startsMs.length < 8;) {
      const waitSeconds = await tryPut(cluster, 'eve')
      await cluster.advance(1_000 * waitSeconds)
      if (waitSeconds > 0) continue
      await (await cluster.play('mallory')).end(player('eve'), null)
      startsMs.push(cluster.runtime.monotonicNowMs() - startMs)
    }
    expect(startsMs.map((ms) => Math.floor(ms / 5_000) * 5)).toEqual([0, 0, 0, 0, 0, 10, 20, 30])
  })
})
