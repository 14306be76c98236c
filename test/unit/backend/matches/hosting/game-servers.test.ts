import { describe, expect, it } from '@jest/globals'
import type { Allocation } from '#src/backend/matches/ports.ts'
import { OutcomeUnknownError } from '#src/backend/storage/errors.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { memoryMatchmaking } from '#support/memory-matches.ts'
import { ALLOCATOR, createCluster, host, player, READY } from '#support/backend/match-cluster.ts'

const createHostedCluster = (teams = 2) => createCluster({ allocator: ALLOCATOR, teams, minPlayers: teams })
const fail = () => Promise.reject(new Error('connection refused'))

describe('allocation', () => {
  it('[MATCH-13] a player receives the server and their own join token, but not the state', async () => {
    const { connect, play, allocation } = createHostedCluster()
    const feed = connect('ann')
    await play('ann', 'bob')
    const members = allocation(1).teams.flat()
    const token = (userId: string) => members.find((member) => member.user_id === userId)?.join_token
    expect(feed.latest()).toMatchObject({
      match: { epoch: 1, server: { url: 'http://allocator/eu' }, join_token: token('ann') },
    })
    expect(JSON.stringify(feed.messages)).not.toMatch(new RegExp(`${token('bob')}|gms_|secret|state`))
  })

  it('[MATCH-13] only the game server can write, at most once per second', async () => {
    const { play, allocation } = createHostedCluster()
    const match = await play('ann', 'bob')
    const otherMatch = host(allocation(1))
    const second = await play('cat', 'dan')
    const update = { stateVersion: 0, state: 1 }
    await expect(match.update(player('ann'), update)).rejects.toMatchObject({ code: 'forbidden' })
    await expect(match.end({ kind: 'anonymous' }, 1)).rejects.toMatchObject({ code: 'forbidden' })
    await expect(second.update(otherMatch, update)).rejects.toMatchObject({ code: 'unauthorized' })
    await second.update(host(allocation(1)), update)
    await expect(second.update(host(allocation(1)), { ...update, stateVersion: 1 })).rejects.toMatchObject({
      code: 'rate_limited',
    })
  })

  it('[OPS-722] only the game server can save a version that is ahead of the store, and its retry is applied once', async () => {
    const { play, allocation } = createHostedCluster()
    const match = await play('ann', 'bob')
    const update = { stateVersion: 40, state: 'newer', updateId: 'save' }
    await expect(match.update({ kind: 'operator' }, update)).rejects.toMatchObject({
      code: 'invalid_request',
    })

    await expect(
      match.update(host(allocation(1)), { ...update, stateVersion: Number.MAX_SAFE_INTEGER }),
    ).rejects.toMatchObject({ code: 'invalid_request' })

    await match.update(host(allocation(1)), update)
    await match.update(host(allocation(1)), update)
    expect(await match.get()).toMatchObject({ stateVersion: 41, stateJson: '"newer"' })
  })

  it('[MATCH-14] a failed allocation moves to the next best region', async () => {
    const { play, faults, allocations } = createHostedCluster()
    faults.allocate = async (url) => (url.endsWith('eu') ? fail() : READY)
    const match = await play('ann', 'bob')
    expect(allocations).toMatchObject([
      { epoch: 1, region: 'eu' },
      { epoch: 2, region: 'us' },
    ])
    expect(await match.get()).toMatchObject({ status: 'running' })
  })

  it('[MATCH-14] while the allocator fails, the queue pauses and keeps its tickets', async () => {
    const { connect, play, advance, faults, allocations } = createHostedCluster()
    const feed = connect('ann')
    connect('bob')
    faults.allocate = fail
    await play('ann', 'bob')
    await advance(60_000)
    expect(allocations.length).toBeLessThan(60)
    expect(Math.max(...allocations.map(({ epoch }) => epoch))).toBe(3)
    expect(feed.latest()).toMatchObject({ status: 'waiting' })
    faults.allocate = async () => READY
    await advance(35_000)
    expect(feed.latest()).toMatchObject({ status: 'matched' })
  })

  it('[MATCH-14] an epoch is not sent to the allocator unless its write was acknowledged, and a poll starts the next epoch', async () => {
    const { connect, play, advance, faults, memory, allocations } = createHostedCluster()
    const feed = connect('ann')
    faults.store.compareAndSet = async (table, ...rest) => {
      const isApplied = await memory.compareAndSet(table, ...rest)
      if (table === 'tickets') return isApplied
      Object.assign(faults.store, memory)
      throw new OutcomeUnknownError('timed out')
    }
    await play('ann', 'bob')
    await advance(6_000)
    expect(allocations).toEqual([])
    await advance(5_000)
    expect(allocations).toMatchObject([{ epoch: 2 }])
    expect(feed.latest()).toMatchObject({ match: { status: 'running', epoch: 2 } })
  })
})

describe('failover', () => {
  it('[MATCH-15] one member’s report replaces a silent game server, and the match resumes from the last saved state', async () => {
    const { play, advance, allocation } = createHostedCluster(4)
    const match = await play('ann', 'bob', 'cat', 'dan')
    await match.update(host(allocation(1)), { stateVersion: 0, state: { score: 7 } })
    await match.leave('dan')
    await match.report('ann', 1)
    await advance(9_999)
    expect(await match.report('ann', 1)).toMatchObject({ status: 'running' })
    await advance(1)
    expect(await match.report('ann', 1)).toMatchObject({ status: 'placing' })
    await advance(1)
    expect(allocation(2)).toMatchObject({ state: { score: 7 }, state_version: 1, region: 'eu' })
    expect(allocation(2).teams.flat()).toHaveLength(3)
    expect(await match.report(undefined, 1)).toMatchObject({
      status: 'running',
      hosting: { epochs: { length: 2 } },
    })
  })

  it.each(['heartbeats', 'saves'])(
    '[MATCH-93] no reports replace a game server that sends %s',
    async (kind) => {
      const { play, advance, allocation, allocations, setClock } = createHostedCluster()
      const match = await play('ann', 'bob')
      for (let stateVersion = 0; stateVersion < 20; stateVersion++) {
        await (kind === 'saves'
          ? match.update(host(allocation(1)), { stateVersion, state: 1 })
          : match.heartbeat(host(allocation(1))))
        for (let second = 0; second < 9; second++) {
          await Promise.all([match.report('ann', 1), match.report('bob', 1)])
          await advance(1_000)
        }
        setClock(60_000)
      }
      expect(allocations).toHaveLength(1)
    },
  )

  it.each(['an outage', 'an overload'])(
    '[MATCH-93] %s of the store does not count as the game server’s silence',
    async (fault) => {
      const { play, advance, faults, runtime } = createHostedCluster()
      const match = await play('ann', 'bob')
      await match.report('ann', 1)
      await advance(30_000)
      if (fault === 'an outage') faults.storeAvailableSinceMs = runtime.monotonicNowMs()
      else faults.load.highPriorityLateAtMs = runtime.monotonicNowMs()
      await advance(9_000)
      expect(await match.report('ann', 1)).toMatchObject({ status: 'running' })
      await advance(1_000)
      expect(await match.report('ann', 1)).toMatchObject({ status: 'placing' })
    },
  )

  it('[MATCH-16] the old game server is fenced immediately, and the new one must wait until its epoch is running', async () => {
    const { play, advance, allocation, faults } = createHostedCluster()
    const match = await play('ann', 'bob')
    const response = Promise.withResolvers<Allocation>()
    faults.allocate = () => response.promise
    await match.report(undefined, 1)
    const update = { stateVersion: 0, state: 1 }
    await expect(match.update(host(allocation(1)), update)).rejects.toMatchObject({ code: 'superseded' })
    await expect(match.update(host(allocation(2)), update)).rejects.toMatchObject({
      code: 'match_not_running',
    })
    response.resolve(READY)
    await advance(1)
    await match.update(host(allocation(2)), update)
    await expect(match.update(host(allocation(1)), update)).rejects.toMatchObject({ code: 'superseded' })
    await expect(match.end(host(allocation(1)), 'old')).rejects.toMatchObject({ code: 'superseded' })
    await match.end(host(allocation(2)), 'new')
    expect(await match.end(host(allocation(2)), 'new')).toMatchObject({ resultJson: '"new"' })
    await expect(match.end(host(allocation(2)), 'other')).rejects.toMatchObject({ code: 'superseded' })
    await expect(match.update(host(allocation(2)), { stateVersion: 1, state: 2 })).rejects.toMatchObject({
      code: 'superseded',
    })
  })

  it('[MATCH-17] a server without the queue configuration leaves the failover to other servers', async () => {
    const { play, advance, memory, runtime } = createHostedCluster()
    const match = await play('ann', 'bob')
    const { matches } = memoryMatchmaking(runtime, { store: memory }).appDeps
    const context = { requestId: 'test', deadline: runtime.deadline(5_000), log: silentLogger }
    const report = matches.reportUnreachable(match.matchId, { kind: 'operator' }, 1, context)
    const rejection = await report.catch((error: unknown) => error)
    await advance(5_000)
    expect(await match.report(undefined, 1)).toMatchObject({ status: 'placing' })
    expect(rejection).toMatchObject({ code: 'match_not_running' })
  })

  it('[MATCH-17] the sixth failover ends the match without a result', async () => {
    const { play, advance, allocations } = createHostedCluster()
    const match = await play('ann', 'bob')
    for (const epoch of [1, 2, 3, 4, 5]) {
      await match.report(undefined, epoch)
      await advance(1)
    }
    expect(await match.report(undefined, 6)).toMatchObject({
      status: 'ended',
      endReason: 'server_lost',
      resultJson: 'null',
    })
    expect(allocations).toHaveLength(6)
  })

  it('[MATCH-17] a started match whose allocations fail ends instead of requeueing its tickets', async () => {
    const { play, get, advance, faults, allocations } = createHostedCluster()
    const match = await play('ann', 'bob')
    faults.allocate = fail
    await match.report(undefined, 1)
    await advance(5_000)
    expect(allocations).toHaveLength(4)
    expect(await get('ann')).toMatchObject({ status: 'matched', match: { status: 'ended' } })
  })
})

describe('a game server whose players have all left', () => {
  async function deserted() {
    const cluster = createHostedCluster()
    const match = await cluster.play('ann', 'bob')
    await cluster.advance(30_000)
    await match.leave('ann')
    await match.leave('bob')
    return { ...cluster, match, gameServer: host(cluster.allocation(1)) }
  }

  it('[MATCH-94] has 30 s to send the result, while the players are free to queue again', async () => {
    const { match, gameServer, put, advance } = await deserted()
    expect(await put('bob')).toMatchObject({ status: 'waiting' })
    await advance(29_000)
    expect(await match.end(gameServer, 'won')).toMatchObject({ endReason: 'finished', resultJson: '"won"' })
  })

  it('[MATCH-94] learns that a later result was not saved', async () => {
    const { match, gameServer, advance } = await deserted()
    await advance(30_000)
    await expect(match.end(gameServer, null)).rejects.toMatchObject({ code: 'superseded' })
    await expect(match.heartbeat(gameServer)).rejects.toMatchObject({ code: 'superseded' })
    expect(await match.get()).toMatchObject({ endReason: 'abandoned' })
  })
})
