import { describe, expect, it, jest } from '@jest/globals'
import type { Queue } from '#src/backend/matchmaking/queue.ts'
import { directRules } from '#support/direct-rules.ts'
import { memoryMatchStore, testQueues } from '#support/memory-matches.ts'
import { guestToken, matchServer, OPERATOR } from '#support/backend/match-fixture.ts'
import {
  asyncCluster,
  DAILY,
  dailyQueue,
  DAY_MS,
  HOUR_MS,
  MINUTE_MS,
  type Move,
  SEATED_MS,
  seated,
  turnRules,
} from './fixture.ts'

const TOO_MANY = { code: 'too_many_matches' }
const COOLDOWN = { code: 'cooldown' }
const HELD = { ...COOLDOWN, message: expect.stringContaining('still counts') }
const TRIO = { teams: 3, minPlayers: 3 }

describe('one guest in a daily queue', () => {
  async function dailyServer() {
    const store = memoryMatchStore()
    const read = jest.spyOn(store, 'read')
    const server = matchServer('protected', { queues: testQueues(dailyQueue()), store })
    const { send, advance } = server
    await advance(0)

    /** Returns the ticket once it has a seat, or the problem. */
    async function play(userId: string) {
      const ticket = `/game/players/${userId}/ticket`
      const { status, body } = await send(guestToken(userId), `PUT ${ticket}`, { queue: 'daily' })
      if (status !== 201) return body

      await advance(SEATED_MS)
      return (await send(guestToken(userId), `GET ${ticket}`).expect(200)).body
    }

    /** Returns the number of reads of matches since the last call. */
    function takeReadCount(): number {
      const { length } = read.mock.calls.filter(([table]) => table === 'matches')
      read.mockClear()
      return length
    }
    return { ...server, play, takeReadCount }
  }

  it('[MATCH-1101] cannot empty it by joining each stranger and leaving, however patiently', async () => {
    const { play, send, advance } = await dailyServer()
    const problems = []
    let lostSeats = 0

    for (let count = 0; count < 8; count++) {
      const stranger = await play(`stranger-${count}`)
      if (stranger.match.status !== 'lobby') continue

      const ticket = await play('eve')
      if (ticket.match) {
        await send(guestToken('eve'), `POST /game/matches/${ticket.match.match_id}/leave`, {}).expect(200)
        lostSeats++
      } else problems.push(ticket)
      await advance(MINUTE_MS)
    }

    expect(lostSeats).toBe(3)
    expect(problems[0]).toMatchObject({
      status: 429,
      code: 'cooldown',
      limit: 'unplayed_seats',
      detail: expect.stringMatching(/gave up .* Try again in \d+ s/),
    })
  })

  it('[MATCH-1100] cannot become every stranger’s opponent without moving', async () => {
    const { play, advance } = await dailyServer()
    const opponents = []
    let ticket

    for (let count = 0; count < 12; count++) {
      ticket = await play('eve')
      opponents.push(...(await play(`stranger-${count}`)).match.teams.flat())
      await advance(10_000)
    }

    expect(opponents.filter((userId) => userId === 'eve')).toHaveLength(3)
    expect(ticket).toMatchObject({
      status: 409,
      code: 'too_many_matches',
      detail: expect.stringMatching(/Move in one.* leave one .* for an hour/),
    })
  })

  it('[MATCH-1103] with 50 lobbies costs two reads of a match in a cooldown, and one of each afterward', async () => {
    const { send, advance, takeReadCount } = await dailyServer()
    const createLobby = (token: string) =>
      send(token, 'PUT /game/players/eve/ticket', { queue: 'daily', lobby: 'new' })
    for (let count = 0; count < 50; count++) await createLobby(OPERATOR).expect(201)

    takeReadCount()
    await createLobby(guestToken('eve')).expect(429, /"code":"cooldown"/)
    expect(takeReadCount()).toBe(2)

    await advance(MINUTE_MS)
    takeReadCount()
    await createLobby(guestToken('eve')).expect(409, /"code":"too_many_matches"/)
    // Each of the two attempts also reads the match of the current ticket.
    expect(takeReadCount()).toBe(52)
  })
})

/** Each game has a pool and an opponent of its own. The first player who is named has the first turn. */
async function publicCluster(queue: Partial<Queue> = {}) {
  const cluster = await asyncCluster(queue)
  let games = 0

  async function game(...userIds: string[]) {
    const pool = `pool-${++games}`
    // Keeps the limit on the rate of new matches out of these tests.
    await cluster.skip(10_000)

    let matchId = ''
    for (const userId of userIds) {
      const { ticket } = await cluster.playAlone(userId === 'ann' ? userId : `${userId}-${games}`, { pool })
      matchId = ticket.matchId ?? ''
    }

    const match = cluster.matchOf(matchId)
    const suffix = games
    const fullId = (userId: string) => (userId === 'ann' ? userId : `${userId}-${suffix}`)
    return {
      matchId,
      pool,
      move: (userId: string, plan: Move = {}) => match.move(fullId(userId), plan),
      leave: (userId: string) => match.leave(fullId(userId)),
    }
  }

  /** Returns how many more public seats Ann can take without moving, up to four. */
  async function countFreeSeats(): Promise<number> {
    await cluster.skip(10 * MINUTE_MS)
    for (let count = 0; count < 4; count++) {
      const error = await game('ann').then(
        () => undefined,
        (thrown) => thrown,
      )
      if (!error) continue

      expect(['too_many_matches', 'cooldown']).toContain(error.code)
      return count
    }
    return 4
  }

  return { ...cluster, game, countFreeSeats }
}

type Cluster = Awaited<ReturnType<typeof publicCluster>>
type Scenario = [name: string, queue: Partial<Queue>, play: (cluster: Cluster) => Promise<unknown>]

/** In these rules, the first player has a minute, and is then removed. */
const REMOVING = {
  ...TRIO,
  rules: directRules({
    reduce(state, event, { players, nowMs }) {
      const first = players.slice(0, 1).map(({ userId }) => userId)
      if (event.type === 'start') return { state: 0, turn: first, timerAtMs: nowMs + MINUTE_MS }
      return event.type === 'timer' ? { state, remove: first } : { state }
    },
    view: () => 0,
  }),
}

/** In these rules, everyone has the turn, and the match ends when all have moved or after 12 hours. */
const SIMULTANEOUS = {
  rules: directRules({
    reduce(moves: number | null, event, { players, nowMs }) {
      if (moves === null)
        return { state: 0, turn: players.map(({ userId }) => userId), timerAtMs: nowMs + 12 * HOUR_MS }
      if (event.type !== 'move') return { state: moves, result: event.type }
      return { state: moves + 1, result: moves + 1 === players.length ? 'scored' : null }
    },
    view: () => 0,
  }),
}

const NO_TURNS = { rules: directRules({ reduce: () => ({ state: 0 }), view: () => 0 }) }

/** In these rules, the first player's move gives the second a minute, after which the turn goes back. */
const PASSING = {
  rules: directRules({
    reduce(_state, event, { players, nowMs }) {
      const userIds = players.map(({ userId }) => userId)
      if (event.type === 'move') return { state: 0, turn: userIds.slice(1), timerAtMs: nowMs + MINUTE_MS }
      return { state: 0, turn: userIds.slice(0, 1) }
    },
    view: () => 0,
  }),
}

async function leaveHoursAfterBobMoved({ game, skip }: Cluster): Promise<void> {
  const match = await game('bob', 'ann')
  await match.move('bob')
  await skip(2 * HOUR_MS)
  await match.leave('ann')
}

describe('a public seat in which the player has not moved', () => {
  it('[MATCH-1100] counts in a waiting lobby, on the player’s turn and before it, until the player moves', async () => {
    const { game, put } = await publicCluster()
    const [waiting, first, second] = [await game('ann'), await game('ann', 'bob'), await game('bob', 'ann')]

    await expect(put('ann')).rejects.toMatchObject(TOO_MANY)
    expect(await put('ann', { pool: waiting.pool })).toMatchObject({ match: { matchId: waiting.matchId } })
    await second.move('bob')
    await expect(put('ann')).rejects.toMatchObject(TOO_MANY)

    await first.move('ann')
    await game('ann')
    await expect(put('ann')).rejects.toMatchObject(TOO_MANY)
    await second.move('ann')
    await game('ann')
  })

  it('[MATCH-1100] counts after a move that starts no turn, such as a chat message', async () => {
    const { game, countFreeSeats } = await publicCluster()
    const [idle, played] = [await game('ann', 'bob'), await game('ann', 'bob')]
    await idle.move('ann', { keepsTurn: true })
    await played.move('ann')
    await played.move('ann', { keepsTurn: true })

    expect(await countFreeSeats()).toBe(2)
  })

  it('[MATCH-1100] stops counting after any move if the rules report no turns', async () => {
    const { game, countFreeSeats } = await publicCluster(NO_TURNS)
    await (await game('ann', 'bob')).move('ann')

    expect(await countFreeSeats()).toBe(3)
  })

  it('[MATCH-1100] counts if the matcher made the match, and cannot be doubled through two servers', async () => {
    const { main, put, advance, context, history } = await publicCluster()
    const request = { ...DAILY, skill: 0, pool: '', latenciesMs: { eu: 10, us: 50 } }
    for (let count = 0; count < 5; count++) {
      const requests = Promise.allSettled([
        put('ann'),
        main.appDeps.tickets.create({ userId: 'ann', request }, context()),
        put(`stranger-${count}`),
      ])
      await advance(1_000)
      await requests
    }

    expect((await history('ann')).map(({ lobby }) => lobby)).toEqual([undefined, undefined, undefined])
  })

  it('[MATCH-1100] does not keep the player from friends, live matches or the tickets of a backend', async () => {
    const { game, put, putAsBackend, cancel } = await publicCluster()
    await put('ann', { lobby: 'new' })
    for (let count = 0; count < 3; count++) await game('ann', 'bob')

    expect(await put('ann', { lobby: 'new' })).toMatchObject({ status: 'matched' })
    expect(await put('ann', { queue: 'duel', isAsync: undefined })).toMatchObject({ status: 'waiting' })
    await cancel('ann')
    expect(await putAsBackend('ann', {})).toMatchObject({ status: 'waiting' })
  })

  it.each(['open', 'given up'])('[MATCH-1100] does not count in another queue if it is %s', async (how) => {
    const { playAlone, put, matchOf } = await asyncCluster({}, undefined, dailyQueue({ name: 'weekly' }))
    for (const stranger of ['bob', 'cid', 'dan']) {
      await playAlone(stranger)
      const { matchId = '' } = (await playAlone('ann')).ticket
      if (how === 'given up') await matchOf(matchId).leave('ann')
    }

    expect(await playAlone('ann', { queue: 'weekly' })).toMatchObject({ status: 'matched' })
    await expect(put('ann')).rejects.toMatchObject(how === 'open' ? TOO_MANY : HELD)
  })

  it('[MATCH-1100] does not count in a game for one player', async () => {
    const { game, countFreeSeats } = await publicCluster({ teams: 1, minPlayers: 1 })
    await (await game('ann')).leave('ann')

    expect(await countFreeSeats()).toBe(4)
  })

  it('[MATCH-1100] does not count because a replica lacks the move', async () => {
    const { game, put, faults, memory, context } = await publicCluster()
    const { matchId, move } = await game('ann', 'bob')
    const stale = await memory.read('matches', matchId, 'local', context().deadline)
    await move('ann')
    await game('ann', 'bob')
    await game('ann', 'bob')
    faults.store.read = async (table, key, level, deadline) =>
      key === matchId && level === 'local' ? stale : memory.read(table, key, level, deadline)

    expect(await put('ann')).toMatchObject({ status: 'waiting' })
  })
})

describe('giving up such a seat', () => {
  const GIVING_UP: Scenario[] = [
    ['leaving on the first turn', {}, async ({ game }) => (await game('ann', 'bob')).leave('ann')],
    ['leaving before the first turn', {}, async ({ game }) => (await game('bob', 'ann')).leave('ann')],
    [
      'resigning with a move',
      {},
      async ({ game }) => (await game('bob', 'ann')).move('ann', { result: 'resigned' }),
    ],
    [
      'leaving after a chat message',
      {},
      async ({ game }) => {
        const match = await game('ann', 'bob')
        await match.move('ann', { keepsTurn: true })
        await match.leave('ann')
      },
    ],
    [
      'leaving the same lobby twice while others wait',
      TRIO,
      async ({ game, playAlone }) => {
        const { pool, leave } = await game('bob', 'ann')
        await leave('ann')
        await playAlone('ann', { pool })
        await leave('ann')
      },
    ],
    ['leaving after a timer has passed the turn on', PASSING, leaveHoursAfterBobMoved],
    [
      'leaving a new match after an hour in its lobby',
      NO_TURNS,
      async ({ game, skip, playAlone }) => {
        const { pool, leave } = await game('ann')
        await skip(HOUR_MS)
        await playAlone('bob', { pool })
        await leave('ann')
      },
    ],
    [
      'leaving before the opponent has had an hour',
      {},
      async ({ game, skip }) => {
        const match = await game('bob', 'ann')
        await skip(59 * MINUTE_MS)
        await match.leave('ann')
      },
    ],
    [
      'leaving after an hour of a turn that both have',
      SIMULTANEOUS,
      async ({ game, skip }) => {
        const match = await game('bob', 'ann')
        await skip(HOUR_MS)
        await match.leave('ann')
      },
    ],
    [
      'letting the clock run out after a chat message',
      {},
      async ({ game, skip, matchOf }) => {
        const match = await game('ann', 'bob')
        await match.move('ann', { keepsTurn: true, delayMs: HOUR_MS })
        await skip(2 * HOUR_MS)
        await matchOf(match.matchId).get()
      },
    ],
    [
      'leaving after a later ticket',
      {},
      async ({ game, put }) => {
        const match = await game('bob', 'ann')
        await put('ann', { lobby: 'new' })
        await match.leave('ann')
      },
    ],
    [
      'letting the clock run out',
      {},
      async ({ game, skip, matchOf }) => {
        const match = await game('bob', 'ann')
        await match.move('bob', { delayMs: HOUR_MS })
        await skip(2 * HOUR_MS)
        await matchOf(match.matchId).get()
      },
    ],
    [
      'being removed for a missed turn',
      REMOVING,
      async ({ game, skip, matchOf }) => {
        const match = await game('ann', 'bob', 'cid')
        await skip(2 * MINUTE_MS)
        expect(seated(await matchOf(match.matchId).get())).toHaveLength(2)
      },
    ],
  ]

  it.each(GIVING_UP)('[MATCH-1101] by %s keeps it counted, once', async (_name, queue, play) => {
    const cluster = await publicCluster(queue)
    await play(cluster)

    expect(await cluster.countFreeSeats()).toBe(2)
  })

  it('[MATCH-1101] keeps it counted until a day after it was taken, whatever happens to later tickets', async () => {
    const { game, put, cancel, get, skip, countFreeSeats } = await publicCluster()
    const matches = [await game('ann', 'bob')]
    await skip(HOUR_MS)
    matches.push(await game('bob', 'ann'), await game('bob', 'ann'))
    for (const match of matches) await match.leave('ann')
    await cancel('ann', (await get('ann')).ticket.number + 1)

    await skip(22 * HOUR_MS)
    const { code, retryAfterSeconds } = await put('ann').catch((error) => error)
    expect([code, Math.ceil(retryAfterSeconds / 60)]).toEqual(['cooldown', 60])
    expect(await put('ann', { lobby: 'new' })).toMatchObject({ status: 'matched' })

    await skip(retryAfterSeconds * 1_000)
    expect(await countFreeSeats()).toBe(1)
  })

  it('[MATCH-1101] counts each return to the same lobby, so that one player cannot fill its roster', async () => {
    const { game, playAlone, put } = await publicCluster(TRIO)
    const { pool, leave } = await game('bob')
    for (let count = 0; count < 4; count++) {
      await playAlone('ann', { pool })
      await leave('ann')
    }

    await expect(put('ann', { pool })).rejects.toMatchObject(HELD)
  })

  it('[MATCH-1101] cannot be hidden behind later matches', async () => {
    const { game, lobby, countFreeSeats } = await publicCluster()
    await (await game('bob', 'ann')).leave('ann')
    for (let count = 0; count < 25; count++) await (await lobby('ann', 'friend')).leave('ann')

    expect(await countFreeSeats()).toBe(2)
  })

  it('[MATCH-939] costs the list one read while the match goes on', async () => {
    const { game, history, recordStatements } = await publicCluster(TRIO)
    await (await game('bob', 'cid', 'ann')).leave('ann')
    const statements = recordStatements()

    expect(await history('ann')).toMatchObject([{ status: 'running' }])
    expect(statements.filter((one) => one === 'read matches')).toHaveLength(1)
  })

  const HONEST: Scenario[] = [
    [
      'leaves an opponent who stalls after a move, if the rules report no turns',
      NO_TURNS,
      leaveHoursAfterBobMoved,
    ],
    ['leaves a lobby in which nobody else waits', {}, async ({ game }) => (await game('ann')).leave('ann')],
    [
      'leaves a lobby that another has joined',
      TRIO,
      async ({ game }) => (await game('ann', 'bob')).leave('ann'),
    ],
    [
      'leaves an idle opponent after an hour, if the rules report no turns',
      NO_TURNS,
      async ({ game, skip }) => {
        const match = await game('bob', 'ann')
        await skip(HOUR_MS)
        await match.leave('ann')
      },
    ],
    [
      'returns to a lobby, and leaves after it has not filled for an hour',
      TRIO,
      async ({ game, skip, playAlone }) => {
        const lobby = await game('ann', 'bob')
        await lobby.leave('ann')
        await playAlone('ann', { pool: lobby.pool })
        await skip(HOUR_MS)
        await lobby.leave('ann')
      },
    ],
    [
      'is left after an hour by an opponent who has moved',
      {},
      async ({ game, skip }) => {
        const match = await game('bob', 'ann')
        await match.move('bob')
        await skip(HOUR_MS)
        await match.leave('bob')
      },
    ],
    [
      'moves in a simultaneous turn, and wins on time',
      SIMULTANEOUS,
      async ({ game, skip, matchOf }) => {
        const match = await game('bob', 'ann')
        await match.move('ann')
        await skip(13 * HOUR_MS)
        expect(await matchOf(match.matchId).get()).toMatchObject({ status: 'ended' })
      },
    ],
    [
      'moves in a simultaneous turn, hours before the opponent',
      SIMULTANEOUS,
      async ({ game, skip }) => {
        const match = await game('bob', 'ann')
        await match.move('ann')
        await skip(2 * HOUR_MS)
        await match.move('bob')
      },
    ],
    ['cancels a ticket', {}, ({ put, cancel }) => put('ann').then(() => cancel('ann'))],
    ['was left by the opponent', {}, async ({ game }) => (await game('ann', 'bob')).leave('bob')],
    [
      'wins because the opponent resigned',
      {},
      async ({ game }) => (await game('ann', 'bob')).move('bob', { result: 'resigned' }),
    ],
    [
      'wins because the opponent’s clock ran out',
      REMOVING,
      async ({ game, skip }) => {
        const match = await game('bob', 'ann', 'cid')
        await skip(2 * MINUTE_MS)
        await match.leave('ann')
      },
    ],
    [
      'leaves after someone else has',
      TRIO,
      async ({ game }) => {
        const match = await game('ann', 'bob', 'cid')
        await match.leave('bob')
        await match.leave('ann')
      },
    ],
    [
      'leaves after moving',
      {},
      async ({ game }) => {
        const match = await game('ann', 'bob')
        await match.move('ann')
        await match.leave('ann')
      },
    ],
    [
      'makes the last move of a game with one move each',
      {},
      async ({ game }) => {
        const match = await game('bob', 'ann')
        await match.move('bob')
        await match.move('ann', { result: 'won' })
      },
    ],
    [
      'is removed by the studio',
      {},
      async ({ game, regional, context }) => {
        const { matchId } = await game('ann', 'bob')
        await regional.appDeps.matches.leave(
          matchId,
          { userId: 'ann', remover: { kind: 'operator' } },
          context(),
        )
      },
    ],
  ]

  it.each(HONEST)('[MATCH-1102] is not held against a player who %s', async (_name, queue, play) => {
    const cluster = await publicCluster(queue)
    await play(cluster)

    expect(await cluster.put('ann', { lobby: 'new' })).toMatchObject({ status: 'matched' })
    expect(await cluster.countFreeSeats()).toBe(3)
  })

  it('[MATCH-1101] frees it if the player took it a day ago', async () => {
    const { game, skip, countFreeSeats } = await publicCluster()
    const match = await game('ann', 'bob')
    await skip(DAY_MS)
    await match.leave('ann')

    expect(await countFreeSeats()).toBe(3)
  })
})

describe('a player who has had the turn for an hour without moving', () => {
  it.each(['leave', 'resign'])('[MATCH-1102] is not locked out by strangers who %s', async (how) => {
    const { game, skip, countFreeSeats } = await publicCluster()
    for (let count = 0; count < 5; count++) {
      const match = await game('ann', 'eve')
      await skip(HOUR_MS)
      await (how === 'leave' ? match.leave('eve') : match.move('eve', { result: 'resigned' }))
    }

    expect(await countFreeSeats()).toBe(3)
  })

  it('[MATCH-1100] keeps only three strangers waiting at a time', async () => {
    const { playAlone, matchOf, skip } = await asyncCluster()
    for (let hour = 0; hour < 2; hour++) {
      const met = []
      for (let count = 0; count < 7; count++) {
        await playAlone('eve').catch((error) => expect(error).toMatchObject(TOO_MANY))
        const { ticket, match } = await playAlone(`stranger-${hour}-${count}`)
        if (seated(match).includes('eve')) met.push(ticket)
      }
      expect(met).toHaveLength(3)

      await skip(HOUR_MS)
      for (const { matchId = '', userId } of met) await matchOf(matchId).leave(userId)
    }
  })

  it('[MATCH-1105] can be replaced by an opponent who has three such matches', async () => {
    const { game, put, skip, countFreeSeats } = await publicCluster()
    const matches = [await game('eve', 'ann'), await game('eve', 'ann'), await game('eve', 'ann')]
    await expect(put('ann')).rejects.toMatchObject(TOO_MANY)

    await skip(HOUR_MS)
    for (const match of matches) await match.leave('ann')
    expect(await countFreeSeats()).toBe(3)
  })

  it('[MATCH-1105] cannot prolong the wait by opening the turn again', async () => {
    const { game, skip, countFreeSeats } = await publicCluster({
      rules: directRules({ reduce: () => ({ state: 0, turn: ['eve-1'] }), view: () => 0 }),
    })
    const match = await game('eve', 'ann')
    await skip(HOUR_MS)
    await match.move('eve')
    await match.leave('ann')

    expect(await countFreeSeats()).toBe(3)
  })
})

describe('after a bad deployment', () => {
  async function breakableCluster(brokenEvent: string) {
    const working = turnRules()
    const reduce: typeof working.reduce = (state, event, context) => {
      if (rules.digest === 'broken' && event.type === brokenEvent) throw new Error('a bug')
      return working.reduce(state, event, context)
    }
    const rules = { ...directRules({ ...working, reduce }), digest: 'working' }
    return { ...(await publicCluster({ rules })), rules }
  }

  it.each(['left', 'ran out of time'])(
    '[MATCH-1106] a player who could not move and %s has every seat',
    async (how) => {
      const { game, skip, matchOf, countFreeSeats, rules } = await breakableCluster('move')
      const matches = [await game('bob', 'ann'), await game('bob', 'ann'), await game('bob', 'ann')]
      for (const match of matches) await match.move('bob', { delayMs: HOUR_MS })

      rules.digest = 'broken'
      for (const match of matches) {
        await expect(match.move('ann')).rejects.toMatchObject({ code: 'rules_failed' })
        if (how === 'left') await match.leave('ann')
      }
      await skip(2 * HOUR_MS)
      for (const { matchId } of matches) await matchOf(matchId).get()

      rules.digest = 'working'
      expect(await countFreeSeats()).toBe(3)
    },
  )

  it('[MATCH-1106] a player can leave a match that the broken rules started', async () => {
    const { game, countFreeSeats, rules } = await breakableCluster('move')
    rules.digest = 'broken'
    const match = await game('ann', 'bob')
    rules.digest = 'working'
    await match.leave('ann')
    expect(await countFreeSeats()).toBe(3)
  })

  it('[MATCH-1106] a player still pays for quitting a match that the current rules started', async () => {
    const { game, countFreeSeats } = await breakableCluster('move')
    await (await game('ann', 'bob')).leave('ann')

    expect(await countFreeSeats()).toBe(2)
  })

  it('[LOBBY-945] a player whose matches failed to start has every seat, even before the rollback', async () => {
    const { game, countFreeSeats, rules } = await breakableCluster('start')
    rules.digest = 'broken'
    for (let count = 0; count < 3; count++) await game('bob', 'ann', 'cid')

    expect(await countFreeSeats()).toBe(3)
  })
})

describe('a ticket that makes the start fail', () => {
  it.each(['"poison"', '"unlucky"'])(
    '[LOBBY-945] with %s costs only one stranger per day a seat',
    async (dataJson) => {
      const { playAlone, matchOf, row, skip } = await asyncCluster()
      const lostAtHours = []

      for (let hour = 0; hour < 28; hour += 2) {
        const pool = `pool-${hour}`
        const { matchId = '' } = (await playAlone(`stranger-${hour}`, { pool })).ticket
        const eve = await playAlone('eve', { pool, dataJson })
        if (eve.status !== 'rejected') await matchOf(matchId).leave('eve')

        if (seated(await row(matchId)).length === 0) lostAtHours.push(hour)
        await skip(2 * HOUR_MS)
      }

      expect(lostAtHours).toEqual([0, 24])
    },
  )

  it.each(['current', 'earlier'])(
    '[LOBBY-945] cannot wait next to one stranger after another as the %s ticket',
    async (which) => {
      const { playAlone, put, skip } = await asyncCluster(TRIO)
      const remaining = []
      for (const pool of ['a', 'b', 'c']) {
        await playAlone(`first-${pool}`, { pool })
        await playAlone('eve', { pool, dataJson: '"poison"' })
        if (which === 'earlier') await put('eve', { lobby: 'new' })
        remaining.push(seated((await playAlone(`last-${pool}`, { pool })).match))
        await skip(2 * HOUR_MS)
      }

      expect(remaining).toEqual([['last-a'], ['first-b', 'last-b'], ['first-c', 'last-c']])
    },
  )

  it('[LOBBY-945] cannot keep a pool from starting matches by returning to it', async () => {
    const { playAlone, skip } = await asyncCluster(TRIO)
    let match
    for (const stranger of ['ann', 'bob', 'cid', 'dan', 'fay']) {
      await playAlone('eve', { dataJson: '"poison"' })
      match = (await playAlone(stranger)).match
      await skip(MINUTE_MS)
    }

    expect(seated(match)).toEqual(['cid', 'dan', 'fay'])
  })

  it('[LOBBY-945] gives way to the player whom it replaced after waiting for an hour', async () => {
    const { playAlone, skip } = await asyncCluster()
    await playAlone('ann')
    await playAlone('eve', { dataJson: '"poison"' })
    await skip(HOUR_MS)

    expect(seated((await playAlone('ann')).match)).toEqual(['ann'])
    expect(await playAlone('eve', { dataJson: '"poison"' })).toMatchObject({ status: 'rejected' })
    expect(seated((await playAlone('bob')).match)).toEqual(['ann', 'bob'])
  })

  it('[LOBBY-945] ties up no seats of other players', async () => {
    const { playAlone, countFreeSeats } = await publicCluster(TRIO)
    for (const pool of ['a', 'b', 'c']) {
      await playAlone('ann', { pool })
      await playAlone('eve', { pool, dataJson: '"poison"' })
      await playAlone(`last-${pool}`, { pool })
    }

    expect(await countFreeSeats()).toBe(3)
  })

  it('[LOBBY-945] costs the newcomer nothing if it was the one waiting', async () => {
    const { playAlone, matchOf, countFreeSeats } = await publicCluster()
    await playAlone('eve', { dataJson: '"poison"' })
    await playAlone('ann')
    await matchOf((await playAlone('bob')).ticket.matchId ?? '').leave('bob')

    expect(await countFreeSeats()).toBe(3)
  })

  it('[LOBBY-945] is rejected in a game for one player', async () => {
    const { playAlone } = await asyncCluster({ teams: 1, minPlayers: 1 })

    expect(await playAlone('eve', { dataJson: '"unlucky"' })).toMatchObject({ status: 'rejected' })
  })
})

describe('a player who cannot create a ticket', () => {
  it('[MATCH-1103, MATCH-937] still gets an older seat, without a read of the other matches', async () => {
    const { lobby, put, recordStatements } = await asyncCluster()
    const { matchId, code } = await lobby('ann')
    for (let count = 0; count < 20; count++) await lobby('ann')
    await expect(put('ann')).rejects.toMatchObject(COOLDOWN)

    const statements = recordStatements()
    expect(await put('ann', { lobby: code })).toMatchObject({ match: { matchId } })
    expect(statements.filter((one) => one === 'read matches')).toHaveLength(4)
  })
})
