import { describe, expect, it } from '@jest/globals'
import type { Allocation, MatchStore } from '#src/backend/matches/ports.ts'
import { OutcomeUnknownError, StoreUnavailableError } from '#src/backend/storage/errors.ts'
import { ALLOCATOR, createCluster, player, READY } from '#support/backend/match-cluster.ts'

/** Fails the next insert of a match, as if the matcher had crashed after its claims. */
function crashBeforeDeciding({ faults, memory }: ReturnType<typeof createCluster>): void {
  faults.store.compareAndSet = async (table, ...rest) => {
    if (table === 'tickets') return memory.compareAndSet(table, ...rest)
    Object.assign(faults.store, memory)
    throw new StoreUnavailableError('crashed')
  }
}

describe('ticket numbers', () => {
  it('[MATCH-1] a repeated PUT returns the same ticket, and a PUT with different parameters is rejected', async () => {
    const { put } = createCluster()
    const { ticket } = await put('ann', 1)
    expect((await put('ann', 1)).ticket).toEqual(ticket)
    await expect(put('ann', 1, { skill: 5 })).rejects.toMatchObject({ code: 'ticket_number_used' })
    await expect(put('ann', 2)).rejects.toMatchObject({
      code: 'ticket_open',
      ticket: { status: 'waiting' },
    })
    await expect(put('ann', 3)).rejects.toMatchObject({ code: 'invalid_request' })
  })

  it('[MATCH-1] a delayed PUT does not revive a canceled ticket, whichever request arrives first', async () => {
    const { put, cancel } = createCluster()
    await put('ann', 1)
    await cancel('ann', 1)
    expect(await put('ann', 1)).toMatchObject({ status: 'canceled' })
    await cancel('ann', 2)
    expect(await put('ann', 2)).toMatchObject({ status: 'canceled' })
    await expect(put('ann', 1)).rejects.toMatchObject({ code: 'ticket_number_used' })
  })

  it('[MATCH-1] a delayed DELETE does not cancel the next ticket', async () => {
    const { put, cancel, get } = createCluster()
    await put('ann')
    await cancel('ann')
    await put('ann')
    await expect(cancel('ann', 1)).rejects.toMatchObject({ code: 'ticket_number_used' })
    expect(await get('ann')).toMatchObject({ status: 'waiting', ticket: { number: 2 } })
  })

  it('[MATCH-30] a stale read does not cause a rejection or a lost cancellation', async () => {
    const { put, cancel, faults, memory } = createCluster()
    const pinLocalReads = async () => {
      const deadline = {} as Parameters<MatchStore['read']>[3]
      const stale = await memory.read('tickets', 'ann', 'serial', deadline)
      faults.store.read = async (table, key, level) =>
        level === 'local' ? stale : memory.read(table, key, level, deadline)
    }
    await put('ann')
    await pinLocalReads()
    await cancel('ann')
    expect(await put('ann')).toMatchObject({ status: 'waiting', ticket: { number: 2 } })
    await cancel('ann')
    await pinLocalReads()
    await put('ann')
    expect(await cancel('ann')).toMatchObject({ status: 'canceled', ticket: { number: 3 } })
  })
})

describe('claims', () => {
  it('[MATCH-3] two players get the same match on their feeds', async () => {
    const { connect, play } = createCluster()
    const feeds = [connect('ann'), connect('bob')]
    const { matchId } = await play('ann', 'bob')
    for (const feed of feeds)
      expect(feed.latest()).toMatchObject({
        type: 'ticket',
        status: 'matched',
        match: { match_id: matchId, status: 'running', region: 'eu', state: null },
      })
  })

  it('[MATCH-3] a claim with an unknown outcome voids the match, and the tickets keep their queue positions', async () => {
    const { put, get, advance, faults, memory } = createCluster()
    const { ticket } = await put('ann')
    await put('bob')
    const inserted: string[] = []
    faults.store.compareAndSet = async (table, key, expected, row, deadline) => {
      const isApplied = await memory.compareAndSet(table, key, expected, row, deadline)
      if (table === 'matches') inserted.push(JSON.parse(row.data).status)
      else if (inserted.length === 0 && key === 'bob') throw new OutcomeUnknownError('timed out')
      return isApplied
    }
    await advance(1_000)
    expect(inserted).toEqual(['void', 'running'])
    expect(await get('ann')).toMatchObject({ status: 'matched', ticket: { createdAtMs: ticket.createdAtMs } })
  })

  it('[MATCH-4] a poll voids a claim that the matcher abandoned', async () => {
    const cluster = createCluster()
    const feed = cluster.connect('ann')
    crashBeforeDeciding(cluster)
    await cluster.play('ann', 'bob')
    expect(feed.latest()).toMatchObject({ status: 'waiting' })
    await cluster.advance(7_000)
    expect(feed.latest()).toMatchObject({ status: 'matched' })
  })

  it('[MATCH-5] a cancellation succeeds if the matcher has not inserted the match yet', async () => {
    const { put, get, cancel, advance, faults, memory } = createCluster()
    faults.store.compareAndSet = async (table, ...rest) => {
      if (table === 'matches') {
        Object.assign(faults.store, memory)
        await cancel('ann')
      }
      return memory.compareAndSet(table, ...rest)
    }
    await put('ann')
    await put('bob')
    await advance(1_000)
    expect(await get('ann')).toMatchObject({ status: 'canceled' })
    expect(await get('bob')).toMatchObject({ status: 'waiting', match: { status: 'void' } })
  })

  it('[MATCH-5] a cancellation succeeds while an allocation is in flight', async () => {
    const { play, get, cancel, advance, faults } = createCluster({ allocator: ALLOCATOR })
    const response = Promise.withResolvers<Allocation>()
    faults.allocate = () => response.promise
    const match = await play('ann', 'bob')
    await expect(match.get(player('ann'))).rejects.toMatchObject({ code: 'match_not_found' })
    await cancel('ann')
    response.resolve(READY)
    await advance(1_000)
    expect(await match.get()).toMatchObject({ status: 'void' })
    expect(await get('bob')).toMatchObject({ status: 'waiting' })
  })

  it('[MATCH-5] a player in a match can queue again only after leaving it', async () => {
    const { play, put, cancel, advance } = createCluster()
    const match = await play('ann', 'bob')
    await expect(cancel('ann')).rejects.toMatchObject({ code: 'already_matched' })
    await expect(put('ann')).rejects.toMatchObject({ code: 'ticket_open' })
    await match.leave('ann')
    await advance(5_000)
    expect(await put('ann')).toMatchObject({ status: 'waiting' })
    expect(await match.leave('bob')).toMatchObject({
      status: 'ended',
      endReason: 'abandoned',
      resultJson: 'null',
    })
  })
})

describe('presence', () => {
  it('[MATCH-6] a ticket leaves the queue when its socket closes, and returns when the player reconnects', async () => {
    const { connect, put, get, advance } = createCluster()
    const feed = connect('ann')
    await put('ann')
    await advance(500)
    feed.close()
    await put('bob')
    await advance(3_000)
    expect(await get('bob')).toMatchObject({ status: 'waiting' })
    const reconnected = connect('ann')
    await advance(500)
    expect(reconnected.latest()).toMatchObject({ status: 'matched' })
  })

  it('[MATCH-6] without a socket, a ticket stays in the queue for 10 s after each request', async () => {
    const { put, get, advance } = createCluster()
    await put('ann')
    await advance(11_000)
    await put('bob')
    await advance(9_000)
    expect(await get('ann')).toMatchObject({ status: 'waiting' })
    await advance(500)
    expect(await get('ann')).toMatchObject({ status: 'matched' })
  })

  it('[MATCH-7] waiting tickets move to another matcher when the main server dies', async () => {
    const { connect, put, advance, faults, main } = createCluster()
    const feed = connect('ann')
    await put('ann')
    await advance(500)
    await main.stop()
    await put('bob')
    await advance(3_000)
    expect(feed.latest()).toMatchObject({ status: 'waiting' })
    faults.isMainAlive = false
    await advance(3_000)
    expect(feed.latest()).toMatchObject({ status: 'matched' })
  })

  it('[MATCH-7] a feed catches up even if change events are lost and the local replicas stay behind', async () => {
    const { connect, put, advance, faults, memory } = createCluster()
    const feed = connect('ann')
    await put('ann')
    faults.dropsEvents = true
    faults.store.read = async (table, key, level, deadline) =>
      table === 'matches' && level === 'local' ? undefined : memory.read(table, key, level, deadline)
    await put('bob')
    await advance(13_000)
    expect(feed.latest()).toMatchObject({ status: 'matched' })
  })

  it('[MATCH-7] a waiting player costs one read every 2 s, and an idle player one every 30 s', async () => {
    const { connect, put, advance, faults, memory } = createCluster()
    connect('ann')
    connect('idle')
    await put('ann')
    await advance(5_000)
    const reads: string[] = []
    faults.store.read = (table, key, ...rest) => (reads.push(key), memory.read(table, key, ...rest))
    await advance(60_000)
    expect(reads.filter((key) => key === 'ann')).toHaveLength(30)
    expect(reads.filter((key) => key === 'idle')).toHaveLength(2)
  })
})

describe('expiry', () => {
  it('[MATCH-8] a ticket times out', async () => {
    const { connect, put, advance } = createCluster({ timeoutMs: 5_000 })
    const feed = connect('ann')
    await put('ann')
    await advance(7_000)
    expect(feed.latest()).toMatchObject({ status: 'timed_out' })
  })

  it('[MATCH-8] a match ends without a result after its maximum duration', async () => {
    const { play, advance } = createCluster({ maxDurationMs: 60_000 })
    const match = await play('ann', 'bob')
    await advance(60_000)
    expect(await match.end(player('ann'), 'late')).toMatchObject({ endReason: 'expired', resultJson: 'null' })
  })
})

it('[MATCH-98] a player’s history lists the current match and the 20 that ended last, newest first', async () => {
  const { play, put, cancel, history, advance } = createCluster()
  expect(await history('ann')).toEqual([])
  const ids = []
  for (let round = 0; round < 23; round++) {
    await put('ann')
    await cancel('ann')
    const match = await play('ann', `opponent-${round}`)
    ids.unshift(match.matchId)
    expect((await history('ann')).map(({ matchId }) => matchId)).toEqual(ids.slice(0, 21))
    await match.end(player('ann'), round)
    expect((await history('ann')).map(({ matchId }) => matchId)).toEqual(ids.slice(0, 20))
    await advance(10_000)
  }
  expect(await history('opponent-3')).toMatchObject([{ resultJson: '3' }])
})
