import { describe, expect, it, jest } from '@jest/globals'
import type { Rules } from '#src/backend/index.ts'
import type { RulesMatch } from '#src/backend/matches/match.ts'
import { MatchClock } from '#src/backend/matches/rules/match-clock.ts'
import type { Queue } from '#src/backend/matchmaking/queue.ts'
import { StoreUnavailableError } from '#src/backend/storage/errors.ts'
import { directRules } from '#support/direct-rules.ts'
import { createCluster } from '#support/backend/match-cluster.ts'

const TURN_MS = 15_000
const HOUR_MS = 3_600_000

type State = readonly { type: string; nowMs: number }[]

const RULES: Rules<State> = {
  reduce: (state, { type }, { nowMs }) => ({
    state: [...(state ?? []), { type, nowMs }],
    timerAtMs: nowMs + TURN_MS,
  }),
  view: (state) => state,
}

const unavailable = () => Promise.reject(new StoreUnavailableError('the store is down'))

/** Returns a match in which ann is connected, two seconds after her move. */
async function startTurn(queue: Partial<Queue> = {}) {
  const cluster = createCluster({ rules: directRules(RULES), ...queue })
  const { faults, memory, advance } = cluster
  // An outage right after the startup would merge with the time before the startup.
  await advance(5_000)
  const match = await cluster.play('ann', 'bob')
  const ann = cluster.connect('ann')
  await match.move('ann', 1)
  await advance(2_000)

  const state = async (): Promise<State> => JSON.parse((await match.get()).stateJson)
  const cutStore = () => Object.assign(faults.store, { read: unavailable, check: unavailable })
  const restoreStore = () => Object.assign(faults.store, memory)
  return {
    ...cluster,
    match,
    ann,
    cutStore,
    restoreStore,
    events: async () => (await state()).map(({ type }) => type),
    outage: async (durationMs: number) => {
      cutStore()
      await advance(durationMs)
      restoreStore()
    },
    /** Makes a move, and returns the match time since the previous event. */
    timedMove: async () => {
      await match.move('bob', 1)
      const [previous, last] = (await state()).slice(-2)
      return Number(last?.nowMs) - Number(previous?.nowMs)
    },
  }
}

function expectBetween(value: number, min: number, max: number): void {
  expect(value).toBeGreaterThanOrEqual(min)
  expect(value).toBeLessThanOrEqual(max)
}

describe('the match clock', () => {
  it('[MATCH-200] equals the elapsed time if there is no outage, however many requests fail', async () => {
    const { faults, advance, restoreStore, timedMove } = await startTurn()
    faults.store.read = unavailable
    await advance(10_000)
    restoreStore()
    expect(await timedMove()).toBe(12_000)
  })

  it.each([3_000, 20_000, 120_000])(
    '[MATCH-201] omits an outage of %d ms, even before a probe has noticed the recovery',
    async (durationMs) => {
      const { outage, timedMove, events } = await startTurn()
      await outage(durationMs)
      expectBetween(await timedMove(), 1_000, 2_000)
      expect(await events()).not.toContain('timer')
    },
  )

  it('[MATCH-201] resumes 5 s after the recovery, and credits the outage only once', async () => {
    const { outage, advance, timedMove } = await startTurn()
    await outage(20_000)
    await timedMove()
    await advance(10_000)
    expectBetween(await timedMove(), 4_000, 5_000)
    await advance(3_000)
    expect(await timedMove()).toBe(3_000)
  })

  it('[MATCH-201] fires a paused timer on time, without writes or rapid polls before that', async () => {
    const { outage, advance, faults, ann } = await startTurn()
    await outage(13_000)
    const [read, write] = [jest.spyOn(faults.store, 'read'), jest.spyOn(faults.store, 'compareAndSet')]
    await advance(17_500)
    expect(write.mock.calls.filter(([table]) => table !== 'match_cursors')).toEqual([])
    expect(read.mock.calls.length).toBeLessThanOrEqual(9)

    await advance(3_000)
    expect(ann.latest()).toMatchObject({ match: { state: [{}, {}, { type: 'timer' }] } })
  })

  it('[MATCH-201] extends the maximum duration by at most an hour, and ends the match in wall time', async () => {
    const { outage, advance, setClock, match } = await startTurn({ maxDurationMs: 10_000 })
    const { expiresAtMs } = await match.get()
    await outage(20_000)
    expect(await match.get()).toMatchObject({ status: 'running' })
    await advance(10_000)
    expect(await match.get()).toMatchObject({ status: 'running' })

    setClock(2 * HOUR_MS)
    expect(await match.get()).toMatchObject({ endReason: 'expired', endedAtMs: expiresAtMs + HOUR_MS })
  })

  it('[HEALTH-20] applies a move that was waiting while the time was set back', async () => {
    const { faults, setClock, match, events } = await startTurn()
    jest.spyOn(faults.store, 'compareAndSet').mockImplementationOnce(async () => {
      setClock(-60_000)
      return false
    })
    await match.move('bob', 1)
    expect(await events()).not.toContain('timer')
  })

  it('[HEALTH-20] still omits an outage and fires its timer after the time has been set back', async () => {
    const { outage, advance, setClock, match, events } = await startTurn()
    setClock(-2 * HOUR_MS)
    await match.move('bob', 1)
    await advance(5_000)
    await outage(20_000)
    expect(await events()).not.toContain('timer')
    await advance(25_000)
    expect(await events()).toContain('timer')
  })

  it('[LOAD-500] adds no write to the first move after a pause in a queue with a webhook', async () => {
    const { outage, faults, timedMove } = await startTurn({ webhook: 'http://studio' })
    await outage(10_000)
    const putEntry = jest.spyOn(faults.store, 'putEntry')
    await timedMove()
    expect(putEntry).not.toHaveBeenCalled()
  })

  it('[MATCH-203] saves a local outage for the other servers, and credits at most 60 s of those', async () => {
    const { outage, advance, regional, runtime, match, events } = await startTurn()
    const readHealthyLease = () =>
      regional.outageMonitor.recordPeers([{ renewedAt: runtime.wallNowMs(), outages: [] }])
    const localOutage = async (durationMs: number) => {
      await outage(durationMs)
      readHealthyLease()
      await advance(1_000)
    }
    readHealthyLease()

    // No timer is near, so a short outage causes no write.
    await localOutage(6_000)
    expect(await match.get()).toMatchObject({ clock: { pausedMs: 0 } })

    await localOutage(52_000)
    expect(await match.get()).toMatchObject({ clock: { pausedMs: 60_000 } })
    expect(await events()).not.toContain('timer')

    await localOutage(20_000)
    expect(await events()).toContain('timer')
  })

  it.each([
    ['all members are connected to other servers', { server: 'us' }, 0],
    ['a member is connected here', { server: 'here' }, 11_000],
    ['a member has no socket, and may use HTTP here', { server: 'us', isDisconnected: true }, 11_000],
  ] as const)(
    '[MATCH-203] credits a local outage only if it can matter: %s',
    async (_, connection, pausedMs) => {
      const { match, runtime, advance } = await startTurn()
      const row = (await match.get()) as RulesMatch
      const members = row.members.map((member, index) => ({
        ...member,
        server: 'eu',
        ...(index === 0 && connection),
      }))
      const outages = [
        { startMs: runtime.wallNowMs(), endMs: runtime.wallNowMs() + 6_000, isLocal: true },
      ] as const
      const clock = new MatchClock(
        { outages },
        { failures: () => [], pauses: [] },
        runtime,
        undefined,
        'here',
      )
      await advance(12_000)

      expect(clock.settle({ ...row, members }, runtime.wallNowMs()).clock.pausedMs).toBe(pausedMs)
    },
  )

  it('[MATCH-200] keeps running after a write by a server whose clock was an hour ahead', async () => {
    const { runtime, advance, timedMove, match, memory } = await startTurn()
    const { version, ...row } = await match.get()
    const clock = { pausedMs: HOUR_MS, settledAtMs: runtime.wallNowMs() + HOUR_MS, localPausedMs: 0 }
    const next = { version: version + 1, data: JSON.stringify({ ...row, clock }) }
    await memory.compareAndSet('matches', match.matchId, version, next, runtime.deadline(1))

    expect(await timedMove()).toBe(2_000)
    await advance(1_000)
    expect(await timedMove()).toBe(1_000)
  })
})

describe('a connected member', () => {
  it('[MATCH-204] receives the paused time during an outage, and once after it', async () => {
    const { outage, advance, ann, match } = await startTurn()
    const movedAtMs = Object(ann.latest()).match.now_ms
    await outage(10_500)
    await advance(10_000)

    const clocks = ann.messages.filter(({ type }) => type === 'clock')
    const stoppedAtMs = Number(clocks[0]?.['now_ms'])
    const paused = { match_id: match.matchId, now_ms: stoppedAtMs, resumes_in_ms: 5_000, outage: true }
    expectBetween(stoppedAtMs - movedAtMs, 1_000, 2_000)
    expect(clocks).toMatchObject([paused, paused, paused, { now_ms: stoppedAtMs, outage: false }])
  })
})
