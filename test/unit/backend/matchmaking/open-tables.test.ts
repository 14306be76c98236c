import { describe, expect, it, jest } from '@jest/globals'
import type { Rules } from '#src/backend/index.ts'
import { filterForPlayer, readTail } from '#src/backend/matches/log/match-log.ts'
import type { MatchStore } from '#src/backend/matches/ports.ts'
import { currentMembers, departedUserIds, MAX_MEMBERS } from '#src/backend/matches/roster.ts'
import type { Queue } from '#src/backend/matchmaking/queue.ts'
import { toParty } from '#src/backend/matchmaking/ticket.ts'
import type { Runtime } from '#src/base/runtime-port.ts'
import { ALLOCATOR, createCluster, host, READY } from '#support/backend/match-cluster.ts'
import { offer } from '#support/backend/matcher-samples.ts'
import { directRules } from '#support/direct-rules.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { memoryMatchmaking, memoryMatchStore, testQueues } from '#support/memory-matches.ts'

const TABLE = { teams: 1, teamSize: 6, minPlayers: 2, widenMs: 0, backfill: true }
/** A player who leaves sooner gets a cooldown. */
const SETTLE_MS = 30_000

/** A move is its own outcome. The state lists the players whose join is rejected. */
const reduce: Rules<string[]>['reduce'] = (stored, event) => {
  const state = stored ?? []
  if (event.type === 'move') return { state, ...(event.move as object) }
  return event.type === 'join' && state.includes(event.userId) ? { error: 'No chips.' } : { state }
}

function setUp(queue: Partial<Queue> = {}, writeMs = 0) {
  const cluster = createCluster({ ...TABLE, rules: directRules({ reduce, view: () => null }), ...queue })
  const { faults, memory, runtime, connect, put, get, advance } = cluster
  if (writeMs > 0)
    faults.store.compareAndSet = (...write) =>
      runtime.sleep(writeMs).then(() => memory.compareAndSet(...write))

  return {
    ...cluster,

    arrive: async (userIds: readonly string[], intervalMs: number) => {
      for (const userId of userIds) {
        connect(userId)
        void put(userId)
        await advance(intervalMs)
      }
      await advance(3_000)
    },

    /** Returns the number of the players in each match, or waiting, starting with the first player's. */
    countByMatch: async (userIds: readonly string[]) => {
      const states = await Promise.all(userIds.map(get))
      const groups = Map.groupBy(states, ({ status, match }) =>
        status === 'matched' ? match?.matchId : status,
      )
      return [...groups.values()].map(({ length }) => length)
    },
  }
}

const names = (count: number) => Array.from({ length: count }, (_, index) => `player-${index}`)

describe.each([0, 40, 400])('if a write takes %i ms', (writeMs) => {
  it.each([0, 20, 150, 600])(
    '[TABLE-1] players who arrive %i ms apart fill the free seats first',
    async (gapMs) => {
      const { arrive, countByMatch } = setUp({}, writeMs)
      await arrive(['ann', 'bob'], 0)
      await arrive(names(8), gapMs)
      expect(await countByMatch(['ann', 'bob', ...names(8)])).toEqual([6, 4])
    },
  )

  it.each([20, 150])(
    '[TABLE-1] players who arrive %i ms apart fill a match that is still starting',
    async (gapMs) => {
      const { arrive, countByMatch } = setUp({}, writeMs)
      await arrive(names(15), gapMs)
      expect(await countByMatch(names(15))).toEqual([6, 6, 3])
    },
  )
})

/** Stores tickets and hands them straight to the matcher, so that a test decides exactly when each one arrives. */
function offerDirectly(server: ReturnType<typeof memoryMatchmaking>, store: MatchStore, runtime: Runtime) {
  async function arrive(userId: string) {
    const ticket = offer(userId)
    const row = { version: ticket.version, data: '' }
    await store.compareAndSet('tickets', userId, undefined, row, runtime.deadline(1_000))
    server.receiveOffers(JSON.stringify([{ offer: ticket, isWithdrawn: false }]))
  }
  const matchIdOf = async (userId: string) => {
    const row = await store.read('tickets', userId, 'local', runtime.deadline(1_000))
    return JSON.parse(row?.data ?? '').matchId
  }

  return { arrive, matchIdOf }
}

it('[TABLE-1] a player gets a seat in a match that finishes starting while a slow round is paused', async () => {
  const { runtime, advance } = manualRuntime()
  const store = memoryMatchStore()
  const writes = Promise.withResolvers<void>()
  let busyMs = 0
  let isSlow = false
  const server = memoryMatchmaking(
    {
      ...runtime,
      monotonicNowMs: () => runtime.monotonicNowMs() + (isSlow ? (busyMs += 10) : busyMs),
      sleep(ms, signal) {
        const isPause = ms === 0
        if (isPause) writes.resolve()
        return runtime.sleep(isPause ? 1 : ms, signal)
      },
    },
    {
      queues: testQueues(TABLE),
      store: {
        ...store,
        compareAndSet: (...write) => writes.promise.then(() => store.compareAndSet(...write)),
      },
    },
  )
  const { arrive, matchIdOf } = offerDirectly(server, store, runtime)

  server.start()
  await arrive('ann')
  await arrive('bob')
  await advance(200)
  isSlow = true
  await arrive('cat')
  await advance(1_000)

  expect(await matchIdOf('ann')).toBeDefined()
  expect(await matchIdOf('cat')).toBe(await matchIdOf('ann'))
})

it('[TABLE-1] a player who arrives while a slow round is paused gets a free seat', async () => {
  const { runtime, advance } = manualRuntime()
  const store = memoryMatchStore()
  let busyMs = 0
  let duringPause: (() => Promise<void>) | undefined
  const server = memoryMatchmaking(
    {
      ...runtime,
      monotonicNowMs: () => runtime.monotonicNowMs() + (duringPause ? (busyMs += 10) : busyMs),
      async sleep(ms, signal) {
        if (ms > 0 || !duringPause) return runtime.sleep(ms, signal)
        await duringPause()
        duringPause = undefined
      },
    },
    { queues: testQueues({ ...TABLE, minPlayers: 1 }), store },
  )
  const { arrive, matchIdOf } = offerDirectly(server, store, runtime)

  server.start()
  await arrive('ann')
  await advance(200)
  await arrive('bob')
  duringPause = () => arrive('cat')
  await advance(1_000)

  expect(await matchIdOf('ann')).toBeDefined()
  expect(await matchIdOf('cat')).toBe(await matchIdOf('ann'))
})

it('[TABLE-1] a seat is offered as soon as a player leaves it', async () => {
  const { arrive, matchOf, get, put, advance, countByMatch } = setUp()
  await arrive(names(5), 0)
  await matchOf((await get('player-0')).ticket.matchId ?? '').leave('player-4')
  await matchOf((await get('player-0')).ticket.matchId ?? '').leave('player-3')
  await advance(200)

  for (const userId of ['ann', 'bob', 'cat']) await put(userId)
  await advance(500)
  expect(await countByMatch(['player-0', 'ann', 'bob', 'cat'])).toEqual([4])
})

it('[TABLE-1] players wait for a match that is getting its game server', async () => {
  const { arrive, countByMatch, faults, runtime, advance } = setUp({ rules: undefined, allocator: ALLOCATOR })
  faults.allocate = () => runtime.sleep(2_000).then(() => READY)
  await arrive(names(12), 150)
  await advance(5_000)
  expect(await countByMatch(names(12))).toEqual([6, 6])
})

it('[TABLE-1] rules that fail at every join do not keep players from starting matches', async () => {
  const join = jest.fn(() => {
    throw new Error('a bug in the rules')
  })
  const rules = directRules({
    reduce: (_state, { type }) => (type === 'join' ? join() : { state: 0 }),
    view: () => null,
  })
  const { arrive, get } = setUp({ rules })
  await arrive(names(300), 20)

  const states = await Promise.all(names(300).map(get))
  expect(states.filter(({ status }) => status === 'waiting').length).toBeLessThan(75)
  expect(join.mock.calls.length).toBeLessThan(300)
})

it.each([
  { guests: 20, intervalMs: 333 },
  { guests: 100, intervalMs: 100 },
])(
  '[TABLE-1503] $guests guests whose tickets the rules reject do not close an open table',
  async (attack) => {
    const rules = directRules({
      reduce(_state, _event, { players }) {
        const reject = players.filter(({ data }) => data === 'banned').map(({ userId }) => userId)
        return reject.length > 0 ? { error: 'That deck is banned.', reject } : { state: 0 }
      },
      view: () => null,
    })
    const { arrive, countByMatch, put, runtime } = setUp({ rules, minPlayers: 1 }, 10)
    await arrive(['ann'], 0)

    async function sendRejectedTickets() {
      for (let count = 0; count < 7_000 / attack.intervalMs; count++) {
        void put(`guest-${count % attack.guests}`, undefined, { dataJson: '"banned"' })
        await runtime.sleep(attack.intervalMs)
      }
    }
    await Promise.all([sendRejectedTickets(), arrive(names(5), 1_300)])
    expect(await countByMatch(['ann', ...names(5)])).toEqual([6])
  },
)

describe('while players keep arriving', () => {
  const STEP_MS = 100

  /** The players arrive 200 ms apart. Returns their median and longest wait for a running match. */
  async function measureWaits({ connect, put, advance }: ReturnType<typeof setUp>, count = 60) {
    const players = names(count).map((userId) => ({ userId, feed: connect(userId), waitedMs: 0 }))
    const isPlaying = ({ feed }: (typeof players)[number]) =>
      (feed.latest()?.['match'] as { status: string } | undefined)?.status === 'running'

    for (let step = 0; step < 2 * count + 80; step++) {
      const newest = players[step / 2]
      if (newest) void put(newest.userId)
      await advance(STEP_MS)
      for (const player of players.slice(0, step / 2 + 1)) if (!isPlaying(player)) player.waitedMs += STEP_MS
    }
    const waitsMs = players.map(({ waitedMs }) => waitedMs).sort((a, b) => a - b)
    return { medianMs: waitsMs[players.length / 2], longestMs: waitsMs.at(-1) }
  }

  it('[TABLE-1504] a game server that closes backfill at once delays only the first of them', async () => {
    const table = setUp({ rules: undefined, allocator: ALLOCATOR })
    const { faults, runtime, matchOf } = table
    faults.allocate = async (_url, request) => {
      await runtime.sleep(4_000)
      void runtime.sleep(1).then(() => matchOf(request.match_id).backfill(host(request), false))
      return READY
    }

    const { medianMs, longestMs } = await measureWaits(table, 200)
    expect(medianMs).toBeLessThan(5_000)
    expect(longestMs).toBeLessThan(30_000)
  })

  it('[TABLE-1504] a slow allocation does not give each of them a game server', async () => {
    const table = setUp({ rules: undefined, allocator: ALLOCATOR, teamSize: 10, minPlayers: 1 })
    table.faults.allocate = () => table.runtime.sleep(6_000).then(() => READY)
    await table.arrive(names(60), 200)
    await table.advance(10_000)
    expect((await table.countByMatch(names(60))).length).toBeLessThanOrEqual(9)
  })

  it('[TABLE-1504] the oldest tickets get the seats of running matches, and do not wait for starting ones', async () => {
    const table = setUp({ rules: undefined, allocator: ALLOCATOR })
    table.faults.allocate = () => table.runtime.sleep(500).then(() => READY)
    expect((await measureWaits(table)).longestMs).toBeLessThan(4_000)
  })
})

describe('with rejoin', () => {
  async function openTable(queue: Partial<Queue> = {}, others = ['bob']) {
    const table = setUp({ allowsRejoin: true, ...queue })
    const feed = table.connect('ann')
    const match = await table.play('ann', ...others)
    await table.advance(SETTLE_MS)

    async function queueUp(userId: string, fields = {}) {
      await table.put(userId, undefined, fields)
      await table.advance(3_000)
      return (await table.get(userId)).status
    }
    const teamOf = async (userId: string) =>
      currentMembers(await match.get()).find((member) => member.userId === userId)?.team
    return { ...table, feed, match, queueUp, teamOf }
  }

  it('[TABLE-2] a player who left returns, and the others see that every time', async () => {
    const { match, queueUp, feed, advance } = await openTable()
    for (const name of ['first', 'second', 'third']) {
      await match.leave('bob')
      await advance(10_000)
      expect(feed.latest()).toMatchObject({ match: { left: ['bob'] } })

      expect(await queueUp('bob', { profileJson: `"${name}"` })).toBe('matched')
      expect(feed.latest()).toMatchObject({
        match: { left: [], profiles: [{ user_id: 'bob', profile: name }] },
      })
    }
  })

  it.each([
    [true, 'matched'],
    [undefined, 'waiting'],
  ] as const)('[TABLE-2] set to %s, a player whom the rules removed is %s', async (allowsRejoin, status) => {
    const { match, queueUp } = await openTable({ allowsRejoin })
    await match.move('ann', { remove: ['bob'] })
    expect(await queueUp('bob')).toBe(status)
  })

  it.each([
    ['directly', []],
    ['after they left', ['leave']],
    ['after the rules removed them', ['remove']],
  ])('[TABLE-2] a player whom an operator removed %s stays out', async (_when, [earlier]) => {
    const { match, queueUp, regional, context } = await openTable()
    if (earlier === 'leave') await match.leave('bob')
    if (earlier === 'remove') await match.move('ann', { remove: ['bob'] })
    const removal = { userId: 'bob', remover: { kind: 'operator' } } as const
    await regional.appDeps.matches.leave(match.matchId, removal, context())
    await match.move('ann', { remove: ['bob'] })

    expect(await queueUp('bob')).toBe('waiting')
  })

  it('[TABLE-2] a player whom the host removed stays out, with or without the code', async () => {
    const { lobby, connect, put, get, advance } = setUp({ allowsRejoin: true, backfillsPrivate: true })
    connect('ann')
    const match = await lobby('ann', 'bob', 'cat')
    await match.remove('ann', 'bob')
    await match.start('ann')
    await match.move('ann', { backfill: true })

    await expect(match.join('bob')).rejects.toMatchObject({ code: 'lobby_closed' })
    await put('bob')
    await advance(3_000)
    expect((await get('bob')).status).toBe('waiting')
  })

  it('[TABLE-2] a player whom the rules do not take back starts another match', async () => {
    const { match, queueUp, get } = await openTable({ minPlayers: 1 })
    await match.move('ann', { state: ['bob'], remove: ['bob'] })

    expect(await queueUp('bob')).toBe('matched')
    expect((await get('bob')).ticket.matchId).not.toBe(match.matchId)
  })

  it('[TABLE-2] a player returns only to their own team, and costs no write while it is full', async () => {
    const { match, queueUp, teamOf, faults, connect, advance } = await openTable({ teams: 3, teamSize: 1 })
    const team = await teamOf('bob')
    await match.leave('bob')
    connect('cat')
    await queueUp('cat')
    expect(await teamOf('cat')).toBe(team)

    expect(await queueUp('bob')).toBe('waiting')
    const write = jest.spyOn(faults.store, 'compareAndSet')
    await advance(5_000)
    expect(write.mock.calls).toEqual([])

    await match.leave('cat')
    await advance(3_000)
    expect(await teamOf('bob')).toBe(team)
  })

  it('[TABLE-2] a party cannot reunite players who were opponents', async () => {
    const { match, put, get, advance, teamOf } = await openTable({ teams: 2, teamSize: 3 }, [
      'bob',
      'cat',
      'dan',
    ])
    const opponents = []
    for (const team of [0, 1])
      opponents.push(
        currentMembers(await match.get()).find((one) => one.team === team && one.userId !== 'ann'),
      )
    const userIds = opponents.map((member) => member?.userId ?? '')
    for (const userId of userIds) await match.leave(userId)

    for (const userId of userIds) await put(userId, undefined, { party: toParty(userIds) })
    await advance(3_000)
    for (const userId of userIds)
      expect([await teamOf(userId), (await get(userId)).ticket.matchId]).toEqual([undefined, undefined])
  })

  it('[TABLE-3] a returning player gets no private entry from the time when they were gone', async () => {
    const { match, queueUp } = await openTable()
    const whisper = (data: string) => match.move('ann', { log: [{ data, to: ['ann', 'bob'] }] })
    await whisper('before')
    await match.leave('bob')
    await whisper('meanwhile')
    await queueUp('bob')
    await whisper('after')

    const row = await match.get()
    const { entries } = filterForPlayer(row, readTail(row, 0), 'bob')
    expect(entries.map(({ dataJson }) => JSON.parse(dataJson))).toEqual(['before', 'after'])
  })

  it('[TABLE-1585] a move that is retried after any number of rejoins is not applied again', async () => {
    const { match, queueUp, advance } = await openTable()
    const send = (updateId: string, stateVersion?: number) => match.move('bob', {}, updateId, stateVersion)
    async function rejoin() {
      await match.leave('bob')
      await advance(10_000)
      expect(await queueUp('bob')).toBe('matched')
      return (await match.get()).stateVersion
    }
    await send('first')

    const version = await rejoin()
    await send('first')
    expect((await match.get()).stateVersion).toBe(version)

    for (let rejoins = 2; rejoins <= 5; rejoins++) {
      await rejoin()
      await expect(send('first')).rejects.toMatchObject({ code: 'version_too_old' })
    }
    const { stateVersion } = await match.get()
    await send('second', stateVersion)
    expect((await match.get()).stateVersion).toBe(stateVersion + 1)
  })

  it('[TABLE-4] players who keep coming and going use up no seats', async () => {
    const { match, put, advance, queueUp } = await openTable({}, names(5))
    for (let joins = 0; joins <= MAX_MEMBERS; joins += 5) {
      for (const userId of names(5)) await match.leave(userId)
      for (const userId of names(5)) await put(userId)
      await advance(10_000)
    }
    for (const userId of names(5).toReversed()) await match.leave(userId)

    expect(await queueUp('newcomer')).toBe('matched')
    const row = await match.get()
    expect(row.members).toHaveLength(12)
    expect(departedUserIds(row)).toEqual(names(5).toReversed())
  })
})
