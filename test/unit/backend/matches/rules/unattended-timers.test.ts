import { describe, expect, it } from '@jest/globals'
import type { Rules } from '#src/backend/index.ts'
import type { Match } from '#src/backend/matches/match.ts'
import type { Queue } from '#src/backend/matchmaking/queue.ts'
import { OutcomeUnknownError, StoreUnavailableError } from '#src/backend/storage/errors.ts'
import { within } from '#src/base/runtime-port.ts'
import { directRules } from '#support/direct-rules.ts'
import { presenceCluster } from '../presence/fixture.ts'

const MAX_LATE_MS = 30_000

/** The match ends after `timers` timers that are `delayMs` apart, or `forfeitMs` after a member is away. */
interface Plan {
  readonly delayMs?: number
  readonly timers?: number
  readonly forfeitMs?: number
}
type State = Plan & { readonly firedAtMs: number[] }

const RULES: Rules<State> = {
  reduce(state, event, { nowMs }) {
    const after = (delayMs: number | undefined) => (delayMs === undefined ? undefined : nowMs + delayMs)
    if (!state) return { state: { firedAtMs: [] } }
    if (event.type === 'move') {
      const plan = event.move as Plan
      return { state: { ...state, ...plan }, timerAtMs: after(plan.delayMs) }
    }
    if (event.type === 'away') return { state, timerAtMs: after(state.forfeitMs) }
    if (event.type !== 'timer') return { state }

    const isLast = state.firedAtMs.push(nowMs) >= (state.timers ?? 1)
    return isLast ? { state, result: 'timeout' } : { state, timerAtMs: after(state.delayMs) }
  },
  view: () => null,
}

const unavailable = () => Promise.reject(new StoreUnavailableError('the store is down'))

/** Ann is connected to the main server, which sweeps the reminders, and bob to the regional server. */
async function timedMatch(plan: Plan, queue: Partial<Queue> = {}) {
  const cluster = await presenceCluster({ rules: directRules(RULES), webhook: 'http://studio', ...queue })
  const { faults, memory, context } = cluster
  const [ann, bob] = [cluster.connectToMain('ann'), cluster.connect('bob')]
  const match = await cluster.play('ann', 'bob')
  // Until then, the regional server also follows ann, because it received her ticket.
  await cluster.advance(11_000)

  const reminders: string[] = []
  faults.store.putEntry = (...args) => {
    reminders.push(args[2].key)
    return memory.putEntry(...args)
  }
  await match.move('bob', plan)

  /** Bypasses the servers, whose reads would fire the timer. */
  const row = async (): Promise<Match> =>
    JSON.parse((await memory.read('matches', match.matchId, 'serial', context().deadline))?.data ?? '')

  return {
    ...cluster,
    match,
    ann,
    bob,
    reminders,
    row,
    firedAtMs: async (): Promise<number[]> => JSON.parse((await row()).stateJson).firedAtMs,
    results: () => cluster.deliveries.map(({ body }) => JSON.parse(body).data.result),
    disconnectAll: () => {
      ann.close()
      bob.close()
    },
  }
}

describe('an unattended timer', () => {
  it.each([4_000, 20_000, 300_000])(
    '[RULES-800] that is due in %i ms ends the match and sends the result',
    async (delayMs) => {
      const { disconnectAll, advance, results, reminders } = await timedMatch(
        { delayMs },
        { awayMs: 600_000 },
      )
      disconnectAll()
      await advance(delayMs - 1)
      expect(results()).toEqual([])
      expect(reminders.length).toBeLessThanOrEqual(2)

      await advance(MAX_LATE_MS)
      expect(results()).toEqual(['timeout'])
    },
  )

  it('[RULES-800] fires in a queue without a webhook', async () => {
    const { disconnectAll, advance, row } = await timedMatch({ delayMs: 20_000 }, { webhook: undefined })
    disconnectAll()
    await advance(20_000 + MAX_LATE_MS)
    expect(await row()).toMatchObject({ status: 'ended', endReason: 'finished' })
  })

  it.each([{}, { delayMs: 600_000 }])(
    '[RULES-800] fires if `away` sets it after the last socket has closed, given %j',
    async (plan) => {
      const { disconnectAll, advance, results } = await timedMatch(
        { ...plan, forfeitMs: 20_000 },
        { awayMs: 40_000 },
      )
      disconnectAll()
      await advance(60_000 + MAX_LATE_MS)
      expect(results()).toEqual(['timeout'])
    },
  )

  it.each(['disconnects', 'leaves'])(
    '[RULES-800] fires if the last member moves and %s long after the first',
    async (action) => {
      const { ann, bob, match, advance, results } = await timedMatch({ delayMs: 600_000 })
      ann.close()
      await advance(30_000)
      await match.move('bob', { delayMs: 20_000 })

      if (action === 'leaves') await match.leave('bob')
      bob.close()
      await advance(20_000 + MAX_LATE_MS)
      expect(results()).toEqual(['timeout'])
    },
  )

  it('[RULES-800] fires if one member has disconnected and the server of the other crashes', async () => {
    const { ann, regional, advance, results } = await timedMatch({ delayMs: 20_000, timers: 2 })
    ann.close()
    await advance(35_000)
    await regional.stop()
    await advance(6_000 + MAX_LATE_MS)
    expect(results()).toEqual(['timeout'])
  })

  it.each(['no socket', 'a brief socket', 'an unknown outcome'])(
    '[RULES-800] fires if an absent member sets it in a move with %s',
    async (way) => {
      const { disconnectAll, connect, match, faults, memory, advance, results } = await timedMatch({})
      disconnectAll()
      await advance(15_100)
      const socket = way === 'a brief socket' ? connect('bob') : undefined
      await advance(1)

      if (way === 'an unknown outcome')
        faults.store.compareAndSet = async (...args) => {
          await memory.compareAndSet(...args)
          throw new OutcomeUnknownError('the write timed out')
        }
      await Promise.allSettled([match.move('bob', { delayMs: 1_000 })])
      Object.assign(faults.store, memory)
      socket?.close()

      await advance(1_000 + MAX_LATE_MS)
      expect(results()).toEqual(['timeout'])
    },
  )

  it('[RULES-800] waits for the time that an outage has added', async () => {
    const { disconnectAll, faults, memory, advance, results } = await timedMatch({ delayMs: 40_000 })
    disconnectAll()
    await advance(15_000)
    Object.assign(faults.store, { read: unavailable, check: unavailable })
    await advance(40_000)
    Object.assign(faults.store, memory)

    await advance(25_000)
    expect(results()).toEqual([])
    await advance(5_000 + MAX_LATE_MS)
    expect(results()).toEqual(['timeout'])
  })

  it.each(['is open', 'has just closed'])(
    '[RULES-801] fires after a shutdown of the server on which the last socket %s',
    async (socket) => {
      const { match, ann, bob, regional, advance, results } = await timedMatch({ delayMs: 20_000 })
      await match.leave('ann')
      ann.close()
      if (socket === 'has just closed') bob.close()

      await regional.stop()
      await regional.matches.handOverTimers()
      await advance(20_000 + MAX_LATE_MS)
      expect(results()).toEqual(['timeout'])
    },
  )

  it('[RULES-801] fires if its reminder is checked before the leases show the shutdown', async () => {
    const { match, bob, main, killMain, lease, faults, advance, results } = await timedMatch({})
    await match.leave('bob')
    bob.close()
    await match.move('ann', { delayMs: 20_000, timers: 2 })

    lease.isReadable = false
    faults.isMainAlive = false
    await killMain()
    await main.matches.handOverTimers()
    await advance(35_000)

    lease.isReadable = true
    await advance(20_000 + MAX_LATE_MS)
    expect(results()).toEqual(['timeout'])
  })
})

describe('the reminders for timers', () => {
  it('add no write to a move, even after a reload or while the opponent is away', async () => {
    const { ann, bob, connect, match, advance, reminders } = await timedMatch({ delayMs: 600_000 })
    const playTenMoves = async () => {
      const { version } = await match.get()
      for (let move = 0; move < 10; move++) {
        await match.move('bob', { delayMs: 60_000 - move * 2_000 })
        await advance(1_000)
      }
      return (await match.get()).version - version + reminders.length
    }

    bob.close()
    await advance(1_000)
    connect('bob')
    expect(await playTenMoves()).toBe(10)

    ann.close()
    await advance(15_000)
    reminders.length = 0
    expect(await playTenMoves()).toBe(10)
  })

  it('are not stored for a timer that is due after the match expires', async () => {
    const { disconnectAll, advance, reminders } = await timedMatch({ delayMs: Number.MAX_VALUE })
    disconnectAll()
    await advance(15_000)
    expect(reminders).toEqual([])
  })

  it('stop once every member is back', async () => {
    const { disconnectAll, connect, advance, reminders } = await timedMatch({ delayMs: 5_000, timers: 1_000 })
    disconnectAll()
    await advance(5_000)
    expect(reminders.splice(0)).not.toEqual([])

    connect('ann')
    connect('bob')
    await advance(MAX_LATE_MS)
    expect(reminders).toEqual([])
  })

  it('fire a 100 ms timer every 10 to 30 s in one chain, even after a reconnect loop', async () => {
    const { disconnectAll, connect, connectToMain, advance, reminders, firedAtMs } = await timedMatch({
      delayMs: 100,
      timers: 1_000,
    })
    disconnectAll()
    await advance(4_000)
    for (let round = 0; round < 60; round++) {
      const socket = (round % 2 === 0 ? connect : connectToMain)('bob')
      await advance(500)
      socket.close()
    }
    // Each of the two servers stores one reminder in 10 s.
    expect(reminders.length).toBeLessThanOrEqual(8)

    await advance(60_000)
    const { length: before } = await firedAtMs()
    reminders.length = 0
    await advance(150_000)

    const times = (await firedAtMs()).slice(before)
    const gaps = times.slice(1).map((atMs, index) => atMs - Number(times[index]))
    expect(times.length).toBeGreaterThanOrEqual(5)
    expect(gaps.filter((ms) => ms < 10_000 || ms > MAX_LATE_MS)).toEqual([])
    expect(reminders).toHaveLength(times.length)
  })

  it('do not delay the retry of a result while their own sweep is stuck', async () => {
    const { play, faults, memory, advance, deliveries } = await timedMatch({})
    const stuckIds = new Set<string>()
    const finished = await play('cat', 'dan')
    // These are enough to reach every shard.
    for (let pair = 0; pair < 16; pair++) {
      const match = await play(`${pair}a`, `${pair}b`)
      await match.move(`${pair}a`, { delayMs: 20_000 })
      stuckIds.add(match.matchId)
    }
    await advance(11_000)
    faults.store.read = (...args) =>
      stuckIds.has(args[1]) ? within(args[3], 'the read', new Promise(() => {})) : memory.read(...args)
    await advance(20_000)

    faults.receive = () => Promise.reject(new Error('connection refused'))
    await finished.end({ kind: 'operator' }, null)
    await advance(30_000)
    expect(deliveries.length).toBeGreaterThanOrEqual(2)
  })
})
