import { describe, expect, it, jest } from '@jest/globals'
import type { WatchFeed, WatchRequest } from '#src/backend/matches/async/match-watchers.ts'
import { MatchRouter } from '#src/backend/matches/routing/match-router.ts'
import { OutcomeUnknownError } from '#src/backend/storage/errors.ts'
import type { ByteBudget } from '#src/base/byte-budget.ts'
import { asyncCluster, forMatches, TURN_MS, unavailable } from './fixture.ts'

/** Moves go to the regional server, and the sockets to the main server. */
async function watchedMatch() {
  const cluster = await asyncCluster({ webhook: undefined })
  const match = await cluster.lobby('ann', 'bob')
  await cluster.advance(11_000)

  async function watch(userId: string, ids: readonly string[], list = false) {
    const socket = cluster.connectToMain(userId)
    await cluster.advance(0)
    socket.rawMessages.length = 0
    socket.watch(ids, list)
    await cluster.advance(0)

    /** Returns the messages that have arrived since the last call. */
    const take = async (waitMs = 0) => {
      await cluster.advance(waitMs)
      return socket.rawMessages.splice(0)
    }
    return { ...socket, take }
  }
  return { ...cluster, match, matchId: match.matchId, watch }
}

const withMoves = (moves: number) => ({ type: 'match', match: { state: { moves } } })

describe('an open asynchronous match', () => {
  it('[LIVE-949] is sent whole at once, and after each change on another server', async () => {
    const { match, matchId, watch, runtime } = await watchedMatch()
    const bob = await watch('bob', [matchId])
    expect(await bob.take()).toMatchObject([{ type: 'match', match: { state: { moves: 0, userId: 'bob' } } }])

    await match.move('ann')
    const deadline = new Date(runtime.wallNowMs() + TURN_MS).toISOString()
    expect(await bob.take()).toMatchObject([
      {
        type: 'match',
        match: { async: true, teams: [['ann'], ['bob']], turn: ['bob'], deadline_at: deadline },
      },
    ])
  })

  it('[LIVE-949] reports its end, and then a rematch offer, which needs no broadcast of its own', async () => {
    const { match, matchId, watch, put } = await watchedMatch()
    const bob = await watch('bob', [matchId])
    await match.move('ann', { result: 'won' })
    expect((await bob.take()).at(-1)).toMatchObject({ match: { result: 'won' } })

    const broadcast = jest.spyOn(MatchRouter.prototype, 'broadcast')
    await put('ann', { lobby: 'rematch', rematchOf: matchId })
    expect(await bob.take()).toMatchObject([{ match: { match_id: matchId, rematch_accepted: ['ann'] } }])
    expect(broadcast.mock.calls.map(([, { userId }]) => userId)).not.toContain('bob')
    broadcast.mockRestore()
  })

  it('[LIVE-949] is not sent to a socket that only has its ticket', async () => {
    const { match, watch } = await watchedMatch()
    const bob = await watch('bob', [])
    await match.move('ann')
    expect(await bob.take(31_000)).toEqual([])
  })

  it('[LIVE-949] is not sent to a nonmember, and neither is a live or a missing match', async () => {
    const { match, matchId, watch, play } = await watchedMatch()
    const live = await play('eve', 'cid')
    await live.leave('cid')
    await live.leave('eve')
    const eve = await watch('eve', [matchId, live.matchId, 'missing'], true)
    await match.move('ann')
    expect(await eve.take(31_000)).toEqual([])
  })

  it('[LIVE-952] shares one poll with the others if three newer ones are open, and still gets every change', async () => {
    const { match, lobby, watch, faults, recordStatements } = await watchedMatch()
    const matches = [match]
    while (matches.length < 20) matches.push(await lobby(`host ${matches.length}`, 'bob'))
    const bob = await watch(
      'bob',
      matches.map(({ matchId }) => matchId),
    )
    await bob.take(1_000)

    await match.move('bob')
    expect(await bob.take()).toMatchObject([withMoves(1)])

    faults.dropsEvents = true
    for (const { move } of matches) await move('bob')
    expect(await bob.take(31_000)).toHaveLength(3 + 6)
    expect(await bob.take(55_000)).toHaveLength(11)

    bob.watch([])
    bob.close()
    const statements = recordStatements()
    await bob.take(31_000)
    expect(forMatches(statements)).toEqual([])
  })

  it('causes no write and no presence, and is polled every 30 s', async () => {
    const { match, matchId, watch, advance, recordStatements } = await watchedMatch()
    const before = await match.row()
    const bob = await watch('bob', [matchId])
    // This stops only the polls of the ticket, which also read its match.
    bob.close()
    const statements = recordStatements()

    await advance(61_000)
    expect(forMatches(statements)).toEqual(['read matches', 'read matches'])
    bob.watch([])
    await advance(20_000)
    expect(await match.row()).toEqual(before)
  })

  it('[LIVE-949] gets a change whose event arrives together with a late one', async () => {
    const { match, matchId, watch, main, faults } = await watchedMatch()
    const bob = await watch('bob', [matchId])
    await bob.take()
    faults.dropsEvents = true
    await match.move('ann')

    const { version } = await match.row()
    main.matches.watchers.changed('bob', matchId, version - 1)
    main.matches.watchers.changed('bob', matchId, version)
    expect(await bob.take()).toMatchObject([withMoves(1)])
  })

  it('gets a change within 30 s if its event is lost', async () => {
    const { match, matchId, watch, faults } = await watchedMatch()
    const bob = await watch('bob', [matchId])
    await bob.take()
    faults.dropsEvents = true

    await match.move('ann')
    expect(await bob.take(1_000)).toEqual([])
    expect(await bob.take(29_500)).toMatchObject([withMoves(1)])
  })

  it('fires its timer within a second', async () => {
    const { match, matchId, watch } = await watchedMatch()
    const bob = await watch('bob', [matchId])
    await match.move('ann', { delayMs: 2_000 })
    expect((await bob.take(3_000)).at(-1)).toMatchObject({ match: { result: 'timeout' } })
  })

  it('is sent once the store has recovered', async () => {
    const { matchId, watch, faults, memory } = await watchedMatch()
    faults.store.read = (...args) => (args[0] === 'matches' ? unavailable() : memory.read(...args))
    const bob = await watch('bob', [matchId])
    expect(await bob.take(5_000)).toEqual([])

    Object.assign(faults.store, memory)
    expect(await bob.take(30_000)).toContainEqual(expect.objectContaining({ type: 'match' }))
  })

  it('costs nothing once a later watch has replaced it', async () => {
    const { match, matchId, watch, lobby, advance, recordStatements } = await watchedMatch()
    const other = await lobby('cid', 'bob')
    const bob = await watch('bob', [matchId], true)
    await bob.take()

    bob.watch([other.matchId])
    await match.move('ann')
    expect(await bob.take()).toMatchObject([{ match: { match_id: other.matchId } }])

    bob.watch([])
    bob.close()
    const statements = recordStatements()
    await advance(61_000)
    expect(forMatches(statements)).toEqual([])
  })
})

describe('a watched list', () => {
  it('[LIVE-951] gets an entry without the state, for one read however many sockets watch', async () => {
    const { match, matchId, watch, recordStatements } = await watchedMatch()
    const statements = recordStatements()
    await match.move('ann')
    const unwatchedCount = statements.length

    const sockets = [await watch('bob', [], true), await watch('bob', [], true), await watch('ann', [], true)]
    await sockets[0]?.take(3_000)
    statements.length = 0
    const { version } = await match.move('bob')

    for (const socket of sockets) {
      const messages = await socket.take()
      expect(messages).toMatchObject([
        {
          type: 'match_summary',
          match_id: matchId,
          version,
          match: { turn: ['ann'], summary: 2, ticket_number: 1 },
        },
      ])
      expect(messages[0]).not.toHaveProperty('match.state')
    }
    expect(forMatches(statements)).toHaveLength(unwatchedCount + 1)
  })

  it('[LIVE-951] gains a lobby that the player joins, and loses it when the player leaves', async () => {
    const { watch, lobby } = await watchedMatch()
    const bob = await watch('bob', [], true)
    const summaries = async () => (await bob.take()).filter(({ type }) => type === 'match_summary')

    const { matchId, leave } = await lobby('bob')
    expect(await summaries()).toMatchObject([{ match_id: matchId, match: { status: 'lobby' } }])
    await leave('bob')
    expect(await summaries()).toEqual([{ type: 'match_summary', match_id: matchId, version: 2 }])
  })

  it('[LIVE-951] gets a change that the local replica lacks', async () => {
    const { match, matchId, watch, faults, memory, context } = await watchedMatch()
    const bob = await watch('bob', [], true)
    const stale = await memory.read('matches', matchId, 'local', context().deadline)
    faults.store.read = async (...args) =>
      args[1] === matchId && args[2] === 'local' ? stale : memory.read(...args)

    await match.move('ann')
    expect(await bob.take()).toMatchObject([{ match: { summary: 1 } }])
  })

  it('[LIVE-951] gets a change whose write had an unknown outcome', async () => {
    const { match, watch, faults, memory } = await watchedMatch()
    const bob = await watch('bob', [], true)
    faults.store.compareAndSet = async (...args) => {
      await memory.compareAndSet(...args)
      throw new OutcomeUnknownError('the write timed out')
    }

    await expect(match.move('ann')).rejects.toThrow(OutcomeUnknownError)
    expect(await bob.take()).toMatchObject([{ match: { summary: 1 } }])
  })

  it('[LIVE-951] gets the next change after the server has given up on reading one', async () => {
    const { match, watch, faults, memory, advance } = await watchedMatch()
    const bob = await watch('bob', [], true)
    let attempts = 0
    // The reads fail only after the move's write. Those with a low priority are polls of the ticket.
    faults.store.compareAndSet = (...args) => {
      faults.store.read = (table, key, level, deadline) => {
        if (table !== 'matches' || attempts === 3) return memory.read(table, key, level, deadline)
        if (deadline.priority !== 'low') attempts += 1
        return unavailable()
      }
      return memory.compareAndSet(...args)
    }

    await match.move('ann')
    const hasGivenUp = () => attempts === 3
    for (let step = 0; step < 100 && !hasGivenUp(); step++) await advance(100)
    await match.move('bob')
    expect(await bob.take()).toMatchObject([{ match: { summary: 2 } }])
  })
})

describe('the reads for a socket', () => {
  /** The socket follows no ticket, so its watch causes all of the recorded reads. */
  async function watchDirectly(matchCount: number) {
    const cluster = await asyncCluster({ webhook: undefined })
    const { main, faults, memory, runtime } = cluster
    const ids: string[] = []
    while (ids.length < matchCount) ids.push((await cluster.lobby(`host ${ids.length}`, 'bob')).matchId)
    await cluster.advance(11_000)

    const store = { isDown: false }
    const reads: { atMs: number; owner: string | undefined }[] = []
    faults.store.read = (table, key, level, deadline) => {
      if (table !== 'matches') return memory.read(table, key, level, deadline)
      reads.push({ atMs: runtime.monotonicNowMs(), owner: deadline.budget?.owner })
      return store.isDown ? unavailable() : memory.read(table, key, level, deadline)
    }

    const feed = {
      openBudget: () => budgetOf('socket'),
      openFirstViewBudget: () => budgetOf('first view'),
      createMatchFeed: () => ({ sendMatch() {}, close() {} }),
      sendSummary() {},
    } as unknown as WatchFeed
    const { watchers } = main.matches
    const watch = (request: Partial<WatchRequest>) =>
      watchers.watch('bob', feed, { ids: [], list: false, ...request })
    return { ...cluster, ids, store, reads, watchers, watch }
  }

  function budgetOf(owner: string): ByteBudget {
    const budget = { owner, admit: () => budget, mustWait: () => false } as unknown as ByteBudget
    return budget
  }

  it('[LOAD-1912] are paid by its player, and a single polled match is read every 30 s', async () => {
    const { ids, reads, watch, watchers, advance } = await watchDirectly(4)
    watch({ ids })
    await advance(61_000)
    await watchers.readAgain('bob', { matchId: ids[0] ?? '', version: 1_000 }, () => true, budgetOf('again'))

    const count = (name: string) => reads.filter(({ owner }) => owner === name).length
    expect([count('first view'), count('socket'), count('again')]).toEqual([4, 2, 2])
  })

  it('back off from a second to 30 s while the store fails', async () => {
    const { ids, store, reads, watch, advance } = await watchDirectly(1)
    store.isDown = true
    watch({ ids })
    await advance(120_000)

    const waitsMs = reads.slice(1).map(({ atMs }, index) => atMs - (reads[index]?.atMs ?? 0))
    expect(waitsMs[0]).toBeGreaterThanOrEqual(500)
    expect(Math.max(...waitsMs)).toBeGreaterThanOrEqual(15_000)
    expect(Math.max(...waitsMs)).toBeLessThanOrEqual(30_000)
  })

  it('stop after three attempts to read a change, however many events report it', async () => {
    const { ids, store, reads, watch, watchers, advance } = await watchDirectly(1)
    store.isDown = true
    watch({ list: true })
    for (let count = 0; count < 2; count++) watchers.changed('bob', ids[0] ?? '', 1_000)
    await advance(20_000)

    expect(reads).toHaveLength(3)
  })
})
