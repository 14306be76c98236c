import { describe, expect, it, jest } from '@jest/globals'
import { MAX_PRESENCE_WRITES } from '#src/backend/matches/presence/local-presence.ts'
import { awayUserIds } from '#src/backend/matches/presence/presence.ts'
import { StoreUnavailableError } from '#src/backend/storage/errors.ts'
import { OverloadedError } from '#src/base/errors.ts'
import { directRules } from '#support/direct-rules.ts'
import { ALLOCATOR } from '#support/backend/match-cluster.ts'
import { connectedMatch, presenceCluster, RULES } from './fixture.ts'

const unavailable = () => Promise.reject(new StoreUnavailableError('the store is down'))

describe('presence', () => {
  it('[MATCH-420] marks a member as away after away_seconds, and as back on any server', async () => {
    const { ann, bob, advance, connect, events } = await connectedMatch({ awayMs: 6_000 })
    ann.close()
    await advance(5_900)
    expect(bob.latest()).toMatchObject({ match: { away: [] } })
    await advance(1_000)
    expect(bob.latest()).toMatchObject({ match: { away: ['ann'] } })

    connect('ann')
    await advance(500)
    expect(bob.latest()).toMatchObject({ match: { away: [] } })
    expect(await events()).toEqual(['away ann', 'back ann'])
  })

  it('[MATCH-420] never marks a member who has had no socket', async () => {
    const { play, connect, advance } = await presenceCluster()
    const bob = connect('bob')
    await play('ann', 'bob')
    await advance(30_000)
    expect(bob.latest()).toMatchObject({ match: { away: [] } })
  })

  it('[MATCH-420] marks a player who was matched after the socket closed', async () => {
    const { main, connect, put, advance, context, matchOf } = await presenceCluster()
    const ann = connect('ann')
    await put('ann')
    ann.close()
    await advance(1_000)

    const { tickets } = main.appDeps
    const request = { queue: 'duel', skill: 0, pool: '', latenciesMs: { eu: 10 } }
    await tickets.get('ann', context())
    await tickets.create({ userId: 'bob', request }, context())
    await advance(26_000)
    const state = await tickets.get('bob', context())
    expect(awayUserIds(await matchOf(state?.ticket.matchId ?? '').get())).toEqual(['ann'])
  })

  it('[MATCH-420] does not count an outage toward away_seconds', async () => {
    const { ann, faults, memory, advance, away } = await connectedMatch()
    Object.assign(faults.store, { read: unavailable, check: unavailable })
    ann.close()
    await advance(20_000)
    Object.assign(faults.store, memory)
    await advance(11_000)
    expect(await away()).toEqual([])
    await advance(6_000)
    expect(await away()).toEqual(['ann'])
  })

  it('[MATCH-420] starts a new count each time a member’s server fails', async () => {
    const { play, connect, connectToMain, lease, advance } = await presenceCluster({ rules: undefined })
    connectToMain('ann')
    connect('bob')
    const match = await play('ann', 'bob')
    await advance(3_000)
    const { version } = await match.get()

    for (let count = 0; count < 2; count++) {
      lease.isRenewed = false
      await advance(10_000)
      lease.isRenewed = true
      await advance(30_000)
    }
    expect(await match.get()).toMatchObject({ version })
  })

  it('[MATCH-420] writes nothing once a game server runs the match', async () => {
    const { play, connect, connectToMain, advance } = await presenceCluster({
      rules: undefined,
      allocator: ALLOCATOR,
    })
    const ann = connect('ann')
    const match = await play('ann', 'bob')
    const { version } = await match.get()
    ann.close()
    connectToMain('bob')
    await advance(15_000)
    expect(await match.get()).toMatchObject({ status: 'running', version })
  })

  it('[MATCH-421] sends no events to the rules of a queue without away_seconds', async () => {
    const { ann, advance, away, events } = await connectedMatch({ awayMs: undefined })
    ann.close()
    await advance(11_000)
    expect([await away(), await events()]).toEqual([['ann'], []])
  })

  it('[MATCH-421] stores away and back even if the rules fail', async () => {
    const reduce: typeof RULES.reduce = (state, event, context) => {
      if (event.type === 'away' || event.type === 'back') throw new Error('unknown event')
      return RULES.reduce(state, event, context)
    }
    const { ann, advance, away, connect } = await connectedMatch({ rules: directRules({ ...RULES, reduce }) })
    ann.close()
    await advance(11_000)
    expect(await away()).toEqual(['ann'])
    connect('ann')
    await advance(500)
    expect(await away()).toEqual([])
  })

  it('[MATCH-421] neither rerolls nor reveals a draw, and keeps recognizing a retried move', async () => {
    const drawsAfter = async (absences: number) => {
      const { match, ann, advance, connect, state } = await connectedMatch({ awayMs: 1_000 })
      await match.move('bob', 1, 'first')
      for (let count = 0, socket = ann; count < absences; count++) {
        socket.close()
        await advance(2_000)
        socket = connect('ann')
        await advance(500)
      }
      await match.move('bob', 1, 'first')
      await match.move('bob', 1, 'second')
      return (await state()).slice(3).map(({ draw }) => draw)
    }

    const [undisturbed, draws] = [await drawsAfter(0), await drawsAfter(6)]
    expect(draws.slice(12)).toEqual(undisturbed)
    // Each `away` draws the same number, as does each `back`.
    expect(new Set(draws).size).toBe(3)
  })

  it('[LOBBY-420] passes the host role on while the host is away, and notifies the rules after the start', async () => {
    const { lobby, connect, advance } = await presenceCluster()
    const [ann, bob] = [connect('ann'), connect('bob')]
    const match = await lobby('ann', 'bob')
    ann.close()
    await advance(11_000)
    expect(bob.latest()).toMatchObject({ match: { host: 'bob', away: ['ann'] } })

    await match.start('bob')
    connect('ann')
    await advance(500)
    const state = [{ event: 'start' }, { event: 'away ann' }, { event: 'back ann' }]
    expect(bob.latest()).toMatchObject({ match: { host: 'ann', state } })
  })
})

describe('reconnects and tabs', () => {
  it.each([
    ['connectToMain', 0],
    ['connect', 1],
  ] as const)('[MATCH-422] a reload with %s causes no event and %d writes', async (connect, writes) => {
    const cluster = await connectedMatch()
    cluster.ann.close()
    await cluster.advance(2_000)
    cluster[connect]('ann')
    await cluster.advance(20_000)
    expect([await cluster.events(), await cluster.writes()]).toEqual([[], writes])
  })

  it.each([100, 600, 2_000])(
    '[MATCH-422] switching servers every %d ms neither stops the clock nor writes more than once in 2 s',
    async (intervalMs) => {
      const { ann, connect, connectToMain, advance, writes, elapsedMs } = await connectedMatch()
      for (let count = 0, socket = ann; count < 30_000 / intervalMs; count++) {
        socket.close()
        socket = (count % 2 === 0 ? connect : connectToMain)('ann')
        await advance(intervalMs)
      }
      expect(await writes()).toBeLessThanOrEqual(15)
      expect(await elapsedMs()).toBe(30_000)
    },
  )

  it('[MATCH-422] tabs on two servers cost one write, and closing the newer ones causes no event', async () => {
    const { connect, advance, writes, events } = await connectedMatch()
    const tabs = Array.from({ length: 8 }, () => connect('ann'))
    await advance(30_000)
    expect(await writes()).toBe(1)

    for (const tab of tabs) tab.close()
    await advance(30_000)
    expect([await events(), await writes()]).toEqual([[], 3])
  })

  it('[MATCH-422] a dead socket on the previous server does not keep a member present', async () => {
    const { ann, connect, advance, events } = await connectedMatch()
    ann.drop()
    const replacement = connect('ann')
    await advance(1_000)
    replacement.close()
    await advance(20_000)
    expect(await events()).toEqual(['away ann'])
  })

  it('a wave of reconnects costs one write per match, and only a few are in flight', async () => {
    const { play, connect, advance, faults, memory, runtime } = await presenceCluster()
    const userIds = Array.from({ length: 100 }, (_, index) => `player-${index}`)
    await play(...userIds)
    await advance(2_000)
    const write = jest.spyOn(faults.store, 'compareAndSet').mockImplementation(async (...args) => {
      await runtime.sleep(1_000)
      return memory.compareAndSet(...args)
    })

    for (const userId of userIds) connect(userId)
    await advance(900)
    expect(write).toHaveBeenCalledTimes(MAX_PRESENCE_WRITES)
    await advance(3_000)
    expect(write).toHaveBeenCalledTimes(50)
  })

  it('a player who reconnects during a match gets it ahead of other polls, and without backoff', async () => {
    const { resumeMatch, faults, advance } = await connectedMatch()
    await advance(10_000)
    const read = jest.spyOn(faults.store, 'read').mockImplementation(unavailable)
    const ann = resumeMatch('ann')
    expect(read.mock.lastCall?.slice(2)).toMatchObject(['local', { priority: 'high' }])

    await advance(30_000)
    read.mockRestore()
    await advance(2_500)
    expect(ann.messages).toContainEqual(expect.objectContaining({ type: 'ticket', status: 'matched' }))
  })

  it('a returning player whose read was shed after a wait tries again at once', async () => {
    const { resumeMatch, faults, advance, runtime } = await connectedMatch()
    await advance(10_000)
    jest.spyOn(faults.store, 'read').mockImplementationOnce(async () => {
      await runtime.sleep(2_500)
      throw new OverloadedError('shed')
    })
    const ann = resumeMatch('ann')
    await advance(2_750)
    expect(ann.messages).toContainEqual(expect.objectContaining({ type: 'ticket', status: 'matched' }))
  })

  it("[LOAD-24] a returning player gets a move that the opponent's server has missed", async () => {
    const { main, match, resumeMatch, faults, advance, context } = await connectedMatch()
    await advance(10_000)
    await match.move('bob', 1)
    const { matchId, stateVersion } = await match.get()
    faults.dropsEvents = true
    const move = { userId: 'ann', moveJson: '1', stateVersion, updateId: 'missed' }
    await main.appDeps.matches.move(matchId, move, context())

    const ann = resumeMatch('ann')
    await advance(1_000)
    expect(JSON.stringify(ann.messages)).toContain('move ann')
  })

  it('a write that has become unnecessary while it waited for a slot costs no read', async () => {
    const { play, connect, advance, faults, memory, runtime } = await presenceCluster()
    const userIds = Array.from({ length: 100 }, (_, index) => `player-${index}`)
    await play(...userIds)
    await advance(2_000)
    jest.spyOn(faults.store, 'compareAndSet').mockImplementation(async (...args) => {
      await runtime.sleep(1_000)
      return memory.compareAndSet(...args)
    })
    const sockets = userIds.map((userId) => connect(userId))
    await advance(900)

    const read = jest.spyOn(faults.store, 'read')
    for (const socket of sockets) socket.close()
    await advance(1_000)
    expect(read.mock.calls.filter(([table]) => table === 'matches')).toHaveLength(0)
  })

  it.each([
    ['no polls if it has crashed', false],
    ['polls if it still renews its lease', true],
  ])('[LOAD-23] a server that leaves the mesh causes %s', async (_title, isRenewed) => {
    const { lease, faults, advance } = await connectedMatch()
    const read = jest.spyOn(faults.store, 'read')
    faults.isMainAlive = false
    // The last renewal before a crash is read after it.
    await advance(2_000)
    lease.isRenewed = isRenewed
    await advance(3_000)
    expect(read.mock.calls.some(([table]) => table === 'matches')).toBe(isRenewed)
  })

  it('a failed write is retried with backoff', async () => {
    const { ann, faults, advance, away } = await connectedMatch()
    const write = jest.spyOn(faults.store, 'compareAndSet').mockImplementation(unavailable)
    ann.close()
    await advance(30_000)
    expect(write.mock.calls.length).toBeLessThanOrEqual(7)

    write.mockRestore()
    await advance(25_000)
    expect(await away()).toEqual(['ann'])
  })
})
