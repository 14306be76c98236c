// Tests when a match's queue starts a round, and which deadline, priority and budget the round's store calls get.
import { describe, expect, it, jest } from '@jest/globals'
import { RulesOverloadedError } from '#src/backend/matches/errors.ts'
import type { Match } from '#src/backend/matches/match.ts'
import type { MatchStore } from '#src/backend/matches/ports.ts'
import type { MatchChange } from '#src/backend/matches/writes/queued-request.ts'
import { OutcomeUnknownError, StoreUnavailableError } from '#src/backend/storage/errors.ts'
import type { ByteBudget } from '#src/base/byte-budget.ts'
import { type Deadline, type DeadlineOptions, within } from '#src/base/runtime-port.ts'
import { createCluster } from '#support/backend/match-cluster.ts'
import { directRules } from '#support/direct-rules.ts'
import * as secretRules from '#support/secret-rules.ts'
import { times } from './slow-store.ts'

type Options = Partial<MatchChange> & DeadlineOptions & { readonly timeoutMs?: number }

const never = () => new Promise<never>(() => {})
/** The load shedder never admits such a request, so it shares the round that the next one starts. */
const UNADMITTED = { admit: never }
const nextState = (match: Match): Match => ({ ...match, stateVersion: match.stateVersion + 1 })

async function startMatch({ hasRules = true } = {}) {
  const cluster = createCluster(hasRules ? { rules: directRules(secretRules) } : {})
  const { regional, runtime, faults, memory, advance } = cluster
  const match = await cluster.lobby('ann', 'bob')
  await match.start('ann')
  await advance(1_000)

  const writes: { readonly atMs: number; readonly deadline: Deadline }[] = []
  /** `respond` can replace the store's response to a write. */
  const store = { respond: (): Promise<boolean> | undefined => undefined }
  const startMs = runtime.monotonicNowMs()
  faults.store.compareAndSet = (...args) => {
    const [table, , , , deadline] = args
    if (table !== 'matches') return memory.compareAndSet(...args)

    writes.push({ atMs: runtime.monotonicNowMs() - startMs, deadline })
    return within(deadline, 'the write', store.respond() ?? memory.compareAndSet(...args))
  }

  const open = () => regional.matches.localMatches.open(match.matchId)
  function track(result: Promise<unknown>, deadline: Deadline) {
    const request = { outcome: 'pending', hangUp: () => deadline.cancel('the client disconnected') }
    result.then(
      () => (request.outcome = 'ok'),
      ({ code }) => (request.outcome = code),
    )
    return request
  }

  function change(
    userId: string | undefined,
    { timeoutMs = 5_000, priority, budget, ...rest }: Options = {},
  ) {
    const deadline = runtime.deadline(timeoutMs, { priority, budget })
    return track(open().change({ userId, decide: nextState, ...rest }, deadline), deadline)
  }

  function read(userId: string, options?: DeadlineOptions) {
    const deadline = runtime.deadline(5_000, options)
    return track(open().read('serial', deadline, userId), deadline)
  }
  return { ...cluster, match, writes, store, change, read }
}

describe('the pace of writes', () => {
  it.each([
    ['is one per 100 ms in a match with rules', true, {}, [100, 200]],
    ['is one per 100 ms for lobby updates', false, { isPaced: true }, [100, 200]],
    ['is not limited for other changes', false, {}, [0, 0]],
  ])('[MATCH-241] after a burst of six %s', async (_title, hasRules, options, expectedMs) => {
    const { change, writes, advance } = await startMatch({ hasRules })
    for (let count = 0; count < 8; count++) {
      const request = change('ann', options)
      await advance(0)
      if (request.outcome === 'pending') await advance(100)
    }

    expect(writes.map(({ atMs }) => atMs)).toEqual([0, 0, 0, 0, 0, 0, ...expectedMs])
  })

  it('retries the first conflict at once, and later ones after a random wait of up to 300 ms', async () => {
    const { change, writes, store, advance } = await startMatch({ hasRules: false })
    store.respond = async () => false
    change('ann', { timeoutMs: 10_000 })
    await advance(10_000)

    const waitsMs = writes.slice(1).map(({ atMs }, index) => atMs - (writes[index]?.atMs ?? 0))
    expect(waitsMs[0]).toBe(0)
    expect(Math.max(...waitsMs.slice(0, 5))).toBeLessThanOrEqual(100)
    expect(Math.max(...waitsMs)).toBeGreaterThan(200)
    expect(Math.max(...waitsMs)).toBeLessThanOrEqual(300)
  })

  it('retries a write with an unknown outcome only once', async () => {
    const { change, writes, store, advance } = await startMatch()
    store.respond = () => Promise.reject(new OutcomeUnknownError('timed out'))
    const request = change('ann', { isIdempotent: true })
    await advance(1_000)

    expect([request.outcome, writes.length]).toEqual(['outcome_unknown', 2])
  })
})

describe('the room in the queue', () => {
  it.each([
    ['a player', 5, 'ann'],
    ['the backend', 1_000, undefined],
  ])('[MATCH-243] for %s is %i changes, and others have their own', async (_title, count, userId) => {
    const { change, advance } = await startMatch()
    const requests = [...times(count + 1, () => change(userId, UNADMITTED)), change('bob', UNADMITTED)]
    await advance(0)

    expect(requests.slice(-3).map(({ outcome }) => outcome)).toEqual(['pending', 'rate_limited', 'pending'])
  })

  it('[MATCH-243] is not taken by requests whose callers have left', async () => {
    const { change, advance } = await startMatch()
    for (const request of times(5, () => change('ann', UNADMITTED))) request.hangUp()
    const request = change('ann')
    await advance(0)

    expect(request.outcome).toBe('ok')
  })
})

describe('a round', () => {
  it('[LOAD-1744] is not started by a move that waits for the load shedder, but takes it along', async () => {
    const { change, writes, advance } = await startMatch()
    const waiting = change('ann', UNADMITTED)
    await advance(1_000)
    expect(writes).toEqual([])

    change('bob')
    await advance(0)
    expect([waiting.outcome, writes.length]).toEqual(['ok', 1])
  })

  it('applies changes in the order in which they reached the server', async () => {
    const { change, runtime, advance } = await startMatch()
    const order: string[] = []
    const decideAs = (userId: string) => (match: Match) => {
      order.push(userId)
      return nextState(match)
    }
    change('ann', { ...UNADMITTED, decide: decideAs('ann') })
    change('bob', { arrivedAtMs: runtime.wallNowMs() - 100, decide: decideAs('bob') })
    await advance(0)

    expect(order).toEqual(['bob', 'ann'])
  })

  it('leaves out a change whose caller has left since the round began', async () => {
    const { change, advance } = await startMatch()
    const decide = jest.fn(nextState)
    change('ann', { decide }).hangUp()
    await advance(0)

    expect(decide).not.toHaveBeenCalled()
  })

  it('[MATCH-243] leaves the rest to the next round after 200 ms in the rules, and rejects only a repeat', async () => {
    const { change, writes, runtime, advance } = await startMatch()
    const slowDecide = (match: Match) => {
      const nowMs = runtime.monotonicNowMs.bind(runtime)
      runtime.monotonicNowMs = () => nowMs() + 200
      return nextState(match)
    }
    const requests = [
      change(undefined, UNADMITTED),
      change('ann', { ...UNADMITTED, decide: slowDecide }),
      ...['ann', undefined].map((userId) => change(userId, UNADMITTED)),
      change('bob'),
    ]
    await advance(0)

    expect(requests.map(({ outcome }) => outcome)).toEqual(['ok', 'ok', 'rate_limited', 'ok', 'ok'])
    expect(writes).toHaveLength(2)
  })

  it('that only reads waits for the read in flight, so later reads share one', async () => {
    const { read, faults, memory, runtime, advance } = await startMatch()
    let reads = 0
    faults.store.read = (...args) => {
      if (args[0] === 'matches') reads += 1
      return runtime.sleep(20).then(() => memory.read(...args))
    }
    const requests = times(5, () => read('ann'))
    await advance(40)

    expect([requests.at(-1)?.outcome, reads]).toEqual(['ok', 2])
  })

  it('has the longest deadline and the highest priority of its requests', async () => {
    const { change, writes, advance } = await startMatch()
    change('ann', { ...UNADMITTED, priority: 'low', timeoutMs: 9_000 })
    change('bob', { priority: 'high', timeoutMs: 1_000 })
    await advance(0)

    expect(writes.map(({ deadline }) => [deadline.priority, deadline.remainingMs()])).toEqual([
      ['high', 9_000],
    ])
  })

  it.each([
    [true, ['ann', 'bob'], true],
    [true, ['ann'], false],
    [false, ['ann', 'bob'], false],
  ] as const)('with isPatient %s, after %j have left, is canceled: %s', async (isPatient, left, expected) => {
    const { change, faults, advance } = await startMatch()
    await advance(15_000)
    // A write is never canceled, so the round has to be in its first read.
    const read = (faults.store.read = jest.fn<MatchStore['read']>(never))
    const requests = { ann: change('ann', { ...UNADMITTED, isPatient }), bob: change('bob', { isPatient }) }
    await advance(100)

    for (const userId of left) requests[userId].hangUp()
    expect(read.mock.calls.find(([table]) => table === 'matches')?.[3].expired).toBe(expected)
  })
})

describe("a player's only move in flight", () => {
  it('does not wait behind the other moves again after a conflict', async () => {
    const { change, writes, store, advance } = await startMatch()
    store.respond = () => (writes.length === 1 ? Promise.resolve(false) : undefined)
    change('ann', { isPatient: true })
    await advance(0)

    expect(writes.map(({ deadline }) => deadline.priority)).toEqual(['move', 'high'])
  })

  it('[LOAD-2304] has no priority unless the match lists its sender', async () => {
    const { change, writes, advance } = await startMatch()
    change('mallory', { isPatient: true })
    await advance(0)

    expect(writes.map(({ deadline }) => deadline.priority)).toEqual(['normal'])
  })

  it('is rejected if the store fails for another reason than load', async () => {
    const { change, store, advance } = await startMatch()
    store.respond = () => Promise.reject(new StoreUnavailableError('no connection'))
    const request = change('ann', { isPatient: true })
    await advance(0)

    expect(request.outcome).toBe('store_unavailable')
  })

  it('[LOAD-2303] tries busy rules again at most four times per second', async () => {
    const { change, advance } = await startMatch()
    const decide = jest.fn((): Match => {
      throw new RulesOverloadedError()
    })
    const request = change('ann', { isPatient: true, decide })
    await advance(4_000)

    expect(request.outcome).toBe('pending')
    expect(decide.mock.calls.length).toBeLessThanOrEqual(1 + 16)
  })
})

describe('the payer of a round', () => {
  function budgetOf(owner: string, { isFull = false } = {}): { budget: ByteBudget } {
    const budget = { owner, admit: () => budget, mustWait: () => isFull } as unknown as ByteBudget
    return { budget }
  }

  it.each([
    ['the first request whose window has room', false, 'bob'],
    ['the first request if all windows are full', true, 'ann'],
  ])('[LOAD-1919] is %s', async (_title, isFull, expected) => {
    const { change, writes, advance } = await startMatch()
    change('ann', { ...UNADMITTED, ...budgetOf('ann', { isFull: true }) })
    change('bob', budgetOf('bob', { isFull }))
    await advance(0)

    expect(writes.map(({ deadline }) => deadline.budget?.owner)).toEqual([expected])
  })

  it('[LOAD-1919] is never a read if the round has a change', async () => {
    const { change, read, writes, advance } = await startMatch()
    change('ann', { ...UNADMITTED, ...budgetOf('ann', { isFull: true }) })
    read('bob', budgetOf('bob'))
    await advance(0)

    expect(writes.map(({ deadline }) => deadline.budget?.owner)).toEqual(['ann'])
  })

  it('[LOAD-1913] does not pay for the retry after a conflict', async () => {
    const { change, writes, store, advance } = await startMatch()
    store.respond = () => (writes.length === 1 ? Promise.resolve(false) : undefined)
    change('ann', budgetOf('ann'))
    await advance(0)

    expect(writes.map(({ deadline }) => deadline.budget?.owner)).toEqual(['ann', undefined])
  })
})

describe('a timer', () => {
  /** The timer is due in a second. */
  async function setTimer() {
    const started = await startMatch()
    started.connect('ann')
    await started.advance(2_000)
    await started.match.move('ann', { outcome: { timerAtMs: started.runtime.wallNowMs() + 1_000 } })
    started.writes.length = 0
    return started
  }

  it('[LOAD-1744] waits for the load shedder, and then has the priority and the minute of a move', async () => {
    const { faults, writes, runtime, advance } = await setTimer()
    faults.admitTimer = () => runtime.sleep(2_000)
    await advance(2_900)
    expect(writes).toEqual([])

    await advance(1_000)
    expect(writes).toMatchObject([{ deadline: { priority: 'move' } }])
    expect(writes[0]?.deadline.remainingMs()).toBeGreaterThan(59_000)
  })

  it('waits for a slow read, but not once the server has lost the store', async () => {
    const { faults, store, advance } = await setTimer()
    const read = jest.fn<MatchStore['read']>(never)
    // The conflict makes the timer read the match.
    store.respond = async () => {
      faults.store.read = read
      return false
    }
    const isCanceled = () => read.mock.calls.find(([, , , { priority }]) => priority === 'high')?.[3].expired
    await advance(10_000)
    expect(isCanceled()).toBe(false)

    faults.store.check = () => Promise.reject(new StoreUnavailableError('no connection'))
    await advance(5_000)
    expect(isCanceled()).toBe(true)
  })
})
