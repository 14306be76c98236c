import { describe, expect, it } from '@jest/globals'
import type { Rules } from '#src/backend/index.ts'
import { voidMissingMatch } from '#src/backend/matches/life-cycle.ts'
import { VIEW_CUTOFF_MS } from '#src/backend/matches/rules/calls.ts'
import { ViewCache } from '#src/backend/matches/rules/view-cache.ts'
import type { Queue } from '#src/backend/matchmaking/queue.ts'
import { directRules } from '#support/direct-rules.ts'
import { testQueues } from '#support/memory-matches.ts'
import { createCluster, player } from '#support/backend/match-cluster.ts'

const ENDLESS_MS = 1e9
const LOOP = { cpuMs: ENDLESS_MS }
/** After such a move, each view is computed only when it is needed. */
const SLOW_MOVE = { cpuMs: VIEW_CUTOFF_MS + 1 }

interface Move {
  readonly cpuMs?: number
  readonly timerInMs?: number
  readonly isPeek?: boolean
  readonly remove?: string[]
}

const names = (count: number) => Array.from({ length: count }, (_, index) => `player-${index}`)

/** Returns `ok` or the error's code. */
const outcomeOf = (request: Promise<unknown>): Promise<string> =>
  request.then(
    () => 'ok',
    ({ code }) => code,
  )

/** The calls in `looping`, such as `timer` or `view bob`, never return. */
function setUp(queue: Partial<Queue> = {}) {
  const cpu = { neededMs: 0, share: 1 }
  const looping = new Set<string>()
  const calls: string[] = []
  const enter = (call: string, cpuMs = 0) => {
    calls.push(call)
    cpu.neededMs = looping.has(call) ? ENDLESS_MS : cpuMs
  }

  const rules: Rules<string[]> = {
    reduce(state, event, { nowMs, random }) {
      const { cpuMs, timerInMs, isPeek, remove }: Move = event.type === 'move' ? (event.move as Move) : {}
      enter(event.type, cpuMs)
      if (isPeek) return { error: `You cannot move ${random()} squares.` }
      return { state: [...(state ?? []), event.type], timerAtMs: timerInMs && nowMs + timerInMs, remove }
    },
    view(state, userId) {
      enter(`view ${userId}`)
      return state
    },
  }

  const cluster = createCluster({ rules: directRules(rules, cpu), ...queue })
  return {
    ...cluster,
    cpu,
    looping,
    calls,
    countCalls: (prefix: string) => calls.filter((call) => call.startsWith(prefix)).length,
    /** Starts a match for each attacker. Returns a function that makes all of them send the move. */
    addAttackers: async (count: number, move: Move = LOOP) => {
      const attacks: (() => Promise<string>)[] = []
      for (const userId of names(count)) {
        const match = await cluster.play(userId, `opponent-of-${userId}`)
        attacks.push(() => outcomeOf(match.move(userId, move)))
      }
      return () => Promise.all(attacks.map((attack) => attack()))
    },
  }
}

async function startMatch(queue: Partial<Queue> = {}) {
  const cluster = setUp(queue)
  const match = await cluster.play('ann', 'bob')
  // The match clock stands still just after the servers have started.
  await cluster.advance(6_000)
  return { ...cluster, match, move: (userId: string, move: Move = {}) => outcomeOf(match.move(userId, move)) }
}

describe('a move', () => {
  it('[MATCH-225] that times out suspends only its player, for 10 s, and never ends the match', async () => {
    const { move, advance, countCalls, errors } = await startMatch()
    for (let round = 1; round <= 4; round++) {
      expect(await move('ann', LOOP)).toBe('rules_failed')
      expect(await move('bob')).toBe('ok')
      await advance(9_999)
      expect(await move('ann')).toBe('rules_failed')
      await advance(1)
    }

    expect(countCalls('move')).toBe(8)
    expect(await move('ann')).toBe('ok')
    expect(errors[0]).toMatchObject({
      step: 'move',
      user_id: 'ann',
      error: 'the rules ran for more than 250 ms',
    })
  })

  it('[MATCH-225] can be resent if the server froze, but a loop is recognized on a busy machine', async () => {
    const { move, advance, cpu } = await startMatch()
    cpu.share = 0
    expect(await move('ann', { cpuMs: 1 })).toBe('rate_limited')
    cpu.share = 0.2
    await advance(1_000)
    expect(await move('ann', { cpuMs: 1 })).toBe('ok')

    const outcomes = []
    for (let count = 0; count < 3; count++) outcomes.push(await advance(4_000).then(() => move('bob', LOOP)))
    expect([outcomes[0], outcomes[2]]).toEqual(['rate_limited', 'rules_failed'])
  })

  it('[MATCH-229] reveals no random number in its error', async () => {
    const { match } = await startMatch()
    await expect(match.move('ann', { isPeek: true })).rejects.toMatchObject({
      code: 'illegal_move',
      message: 'The rules do not allow this.',
    })
  })
})

describe('a timer that times out', () => {
  it('[MATCH-226] ends the match after 15 minutes, and the webhook has the reason', async () => {
    const { match, move, advance, connect, looping, countCalls, deliveries, errors } = await startMatch({
      webhook: 'http://studio',
    })
    const bob = connect('bob')
    looping.add('timer')
    await move('ann', { timerInMs: 1_000 })
    await advance(15 * 60_000)
    expect((await match.get()).status).toBe('running')

    await advance(65_000)
    expect(bob.latest()).toMatchObject({ match: { end_reason: 'rules_failed' } })
    expect(errors).toHaveLength(countCalls('timer'))
    expect(deliveries.map(({ body }) => JSON.parse(body).data.end_reason)).toEqual(['rules_failed'])
  })

  it('[MATCH-227] is not overtaken by a late move while it is throttled', async () => {
    const { move, advance, looping, cpu } = await startMatch()
    await move('ann', { timerInMs: 1_000 })
    looping.add('timer')
    cpu.share = 0
    await advance(1_500)
    expect(await move('bob')).toBe('rate_limited')
  })

  it('[MATCH-227] is repeated if it got little CPU time', async () => {
    const { match, move, advance, connect, looping, cpu, countCalls } = await startMatch()
    connect('bob')
    await move('ann', { timerInMs: 1_000 })
    looping.add('timer')
    cpu.share = 0
    await advance(40_000)
    expect(countCalls('timer')).toBeGreaterThan(3)
    expect(await match.get()).toMatchObject({ status: 'running' })
  })

  it('[MATCH-230] does not run when an operator reads or ends the match', async () => {
    const { match, move, advance, looping, countCalls } = await startMatch()
    await advance(11_000)
    await move('ann', { timerInMs: 1_000 })
    looping.add('timer')
    await advance(2_000)

    const callsBefore = countCalls('')
    expect(await match.get({ kind: 'operator' })).toMatchObject({ status: 'running' })
    expect(await match.end({ kind: 'operator' }, 'draw')).toMatchObject({ resultJson: '"draw"' })
    expect(countCalls('')).toBe(callsBefore)
  })
})

describe('the time budget', () => {
  it('[MATCH-227] serves an ordinary player while 20 accounts keep sending endless moves', async () => {
    const { move, advance, addAttackers, countCalls } = await startMatch()
    const attack = await addAttackers(20)
    await attack()

    for (let second = 0; second < 30; second++) {
      await advance(1_000)
      await attack()
      expect(await move('ann', { cpuMs: 1 })).toBe('ok')
    }
    // After its first call, an attacker gets only full timeouts, of which one per second is a quarter of the time.
    expect(countCalls('move') - 30).toBeLessThanOrEqual(20 + 30)
  })

  it('[MATCH-227] limits many accounts whose moves are just below the short limit, and excuses one slow call', async () => {
    const { move, advance, addAttackers, countCalls } = await startMatch()
    const attack = await addAttackers(20, { cpuMs: 18, isPeek: true })
    await move('ann', { cpuMs: 30 })

    for (let count = 0; count < 40; count++) {
      await advance(250)
      await attack()
      expect(await move('ann')).toBe('ok')
    }
    expect((countCalls('move') - 41) * 18).toBeLessThan(4_000)
  })

  it('[MATCH-227] is not used up by calls that a busy machine interrupts', async () => {
    const { move, addAttackers, cpu } = await startMatch()
    const moveAll = await addAttackers(5)
    cpu.share = 0.01
    await moveAll()
    cpu.share = 1
    expect(await move('ann', { cpuMs: 100 })).toBe('ok')
  })

  it.each([15, 200])('[MATCH-227] limits a player whose illegal moves take %d ms', async (cpuMs) => {
    const { move, advance, countCalls } = await startMatch()
    for (let count = 0; count < 100; count++)
      await move('ann', { cpuMs, isPeek: true }).then(() => advance(100))
    expect(countCalls('move') * cpuMs).toBeLessThanOrEqual(500 + 0.05 * 10_000 + cpuMs)
    expect(await move('bob', { cpuMs })).toBe('ok')
  })

  it('[MATCH-227] loses no turn, event or view when it is used up', async () => {
    const { match, move, advance, addAttackers, connect, countCalls } = await startMatch()
    const attack = await addAttackers(20)
    await move('ann', { ...SLOW_MOVE, timerInMs: 500 })
    await attack()

    const bob = connect('bob')
    expect([await move('bob'), await outcomeOf(match.leave('ann'))]).toEqual(['rate_limited', 'rate_limited'])
    await advance(0)
    expect(bob.latest()).toHaveProperty('match.status')
    expect(bob.latest()).not.toHaveProperty('match.state')

    await advance(2_500)
    expect(bob.latest()).toHaveProperty('match.state', ['start', 'move'])
    await advance(500)
    await match.get(player('bob'))
    expect(countCalls('timer')).toBe(1)
  })

  it.each(['start', 'join'])('[MATCH-227] keeps a ticket whose %s event has to wait', async (type) => {
    const { match, put, get, advance, connect, looping, cpu, countCalls } = await startMatch({
      backfill: true,
    })
    for (const userId of ['ann', 'cat', 'dan']) connect(userId)
    await (type === 'join' ? match.leave('bob') : put('dan'))

    const callsBefore = countCalls(type)
    looping.add(type)
    cpu.share = 0
    await put('cat')
    await advance(3_000)
    expect(countCalls(type)).toBeGreaterThan(callsBefore)

    looping.clear()
    await advance(15_000)
    expect((await get('cat')).status).toBe('matched')
  })
})

describe('a view', () => {
  it.each([
    ['with its move', {}],
    ['after its move', SLOW_MOVE],
  ])(
    '[MATCH-228] that times out %s runs once per state, and affects neither the move nor another player',
    async (_when, first) => {
      const { move, advance, connect, looping, calls, countCalls } = await startMatch()
      looping.add('view ann')
      calls.length = 0
      expect(await move('ann', first)).toBe('ok')
      const [ann, bob] = [connect('ann'), connect('bob')]
      await advance(30_000)
      connect('ann')
      connect('bob')
      await advance(1)
      expect([countCalls('view ann'), countCalls('view bob')]).toEqual([1, 1])
      expect(ann.latest()).not.toHaveProperty('match.state')
      expect(bob.latest()).toHaveProperty('match.state')

      looping.clear()
      expect(await move('ann')).toBe('ok')
      await advance(200)
      expect(ann.latest()).toHaveProperty('match.state')
    },
  )

  it('[MATCH-244] is not computed for a player whom the rules have removed, or have not seated yet', async () => {
    const { match, put, advance, calls } = await startMatch({ backfill: true })
    calls.length = 0
    await match.move('ann', { remove: ['bob'] })
    await put('cat')
    await advance(3_000)
    expect(calls).toEqual(['move', 'join'])
  })

  it('[MATCH-228] that times out for everyone is tried only about once per second', async () => {
    const { play, advance, connect, looping, countCalls } = setUp({ teamSize: 10, minPlayers: 20 })
    await play(...names(20))
    for (const userId of names(20)) looping.add(`view ${userId}`)
    for (const userId of names(20)) connect(userId)
    await advance(5_000)
    expect(countCalls('view')).toBeLessThanOrEqual(6)
  })

  it('[MATCH-228] that times out for a large match under the short limit does not throttle the queue', async () => {
    const { lobby, advance, connect, looping } = setUp({ teamSize: 20 })
    const match = await lobby('ann', ...names(39))
    await match.start('ann')
    await match.move('ann', { cpuMs: 100 })
    for (const userId of names(39)) looping.add(`view ${userId}`)
    for (const userId of names(39)) connect(userId)
    await advance(0)
    expect(await outcomeOf(match.move('player-0', {}))).toBe('ok')
  })

  it('[MATCH-228] reaches its player although two other views time out, even after the end', async () => {
    const { play, advance, connect, looping } = setUp({ teams: 3, minPlayers: 3 })
    const match = await play('ann', 'bob', 'cat')
    await match.end({ kind: 'operator' }, 'draw')
    looping.add('view ann').add('view bob')
    const [, , cat] = ['ann', 'bob', 'cat'].map(connect)
    await advance(3_000)
    expect(cat?.latest()).toHaveProperty('match.state')
  })

  it.each([
    [16, undefined],
    [64, 128 * 1024],
  ])(
    '[MATCH-228] of %i KiB is cached only for the same state, and within a memory limit',
    (viewKiB, maxStateBytes) => {
      const cache = new ViewCache(testQueues({ maxStateBytes }))
      const views = new Map(names(100).map((userId) => [userId, 'x'.repeat(viewKiB * 1024)]))
      const matches = ['a', 'b', 'c'].map(voidMissingMatch)
      for (const match of matches) cache.set(match, views)

      expect(matches.map((match) => cache.get(match).size)).toEqual([0, 100, 100])
      expect(cache.get({ ...voidMissingMatch('c'), stateJson: '1' }).size).toBe(0)
    },
  )
})
