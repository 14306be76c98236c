import { describe, expect, it } from '@jest/globals'
import { AdaptiveLimit, INITIAL_LIMIT, MIN_LIMIT } from '#src/backend/admission/adaptive-limit.ts'
import { ServerLoad } from '#src/backend/admission/server-load.ts'
import { StoreLimit } from '#src/backend/admission/store-limit.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { type Priority, withDeadline, within } from '#src/base/runtime-port.ts'
import { manualRuntime } from '#support/manual-runtime.ts'

const SHED = expect.objectContaining({ code: 'overloaded', limit: 'store_queue' })

const MAX_QUEUED_CALLS = 20_000
const TIMEOUT_MS = 5_000

describe('the queue', () => {
  /** Every slot is taken by a call that ends when the test calls `finishOne`. */
  function fullLimit() {
    const { runtime, advance } = manualRuntime()
    const warnings: string[] = []
    const limit = new StoreLimit(runtime, { ...silentLogger, warn: (message) => warnings.push(message) })
    const started: string[] = []
    const inFlight: (() => void)[] = []
    const call = (name: string, priority: Priority = 'normal', deadline = runtime.deadline(TIMEOUT_MS)) =>
      limit
        .run('read', priority, deadline, () => {
          started.push(name)
          return new Promise<void>((resolve) => inFlight.push(resolve))
        })
        .catch((error: unknown) => error)
    const firstDeadline = runtime.deadline(TIMEOUT_MS)
    void call('first', 'normal', firstDeadline)
    for (let index = 1; index < INITIAL_LIMIT; index++) void call('filler')
    started.length = 0
    const finishOne = () => {
      inFlight.shift()?.()
      return advance(0)
    }
    /** Fails if no call is left to finish, which happens if the limit has shed the calls that should start. */
    const finishUntilStarted = async (count: number) => {
      while (started.length < count && inFlight.length > 0) await finishOne()
      expect(started.length).toBeGreaterThanOrEqual(count)
    }
    /** Returns undefined for a call that is still pending, where a plain `await` would hang. */
    const outcomeOf = (result: Promise<unknown>) => Promise.race([result, advance(0)])
    return {
      runtime,
      advance,
      limit,
      load: new ServerLoad({ storeLimit: limit, runtime }),
      call,
      started,
      finishOne,
      finishUntilStarted,
      outcomeOf,
      firstDeadline,
      warnings,
    }
  }

  it('[LOAD-2] starts calls by priority, in proportions that starve no priority', async () => {
    const { call, started, finishUntilStarted } = fullLimit()
    for (const priority of ['low', 'normal', 'high'] as const)
      for (let index = 0; index < 100; index++) void call(priority, priority)
    await finishUntilStarted(26)
    const count = (priority: Priority) => started.slice(0, 26).filter((name) => name === priority).length
    expect([started[0], count('high'), count('normal'), count('low')]).toEqual(['high', 16, 8, 2])
  })

  it('[LOAD-2302] lets later calls overtake a call with a long deadline for only a few seconds', async () => {
    const { runtime, advance, call, started, finishOne } = fullLimit()
    void call('long', 'normal', runtime.deadline(60_000))
    await advance(3_000)
    void call('later')
    await finishOne()
    expect(started).toEqual(['long'])
  })

  it('[LOAD-2] starts a call with a short deadline before calls that can wait longer', async () => {
    const { runtime, call, started, finishOne } = fullLimit()
    void call('patient')
    void call('hurried', 'normal', runtime.deadline(1_000))
    await finishOne()
    expect(started.slice(0, 1)).toEqual(['hurried'])
  })

  it('[LOAD-2] does not delay the next call of a request that has started', async () => {
    const { call, started, firstDeadline } = fullLimit()
    void call('new')
    void call('next', 'low', firstDeadline)
    expect(started).toEqual(['next'])
  })

  it('[LOAD-3] never sends a call that has waited for half of its time, and reports the overload', async () => {
    const { advance, limit, load, call, started, finishOne, warnings, outcomeOf } = fullLimit()
    const results = Promise.all([call('late', 'low'), call('late', 'low')])
    await advance(TIMEOUT_MS / 2)
    expect(limit.count('queued')).toContainEqual(['low', 2])
    await finishOne()
    expect(await outcomeOf(results)).toEqual([SHED, SHED])
    expect(started).toEqual([])
    expect(Object.fromEntries(limit.count('shed'))).toEqual({ move: 0, high: 0, normal: 0, low: 2 })
    expect([load.isStoreSaturated, load.isHighPriorityLate, warnings.length]).toEqual([true, false, 1])
    await advance(5_000)
    expect(load.isStoreSaturated).toBe(false)
  })

  it('[LOAD-3] rejects a queued call at its deadline, even if the store never responds', async () => {
    const { advance, call, outcomeOf } = fullLimit()
    const result = call('late')
    await advance(TIMEOUT_MS)
    expect(await outcomeOf(result)).toMatchObject({ code: 'overloaded', stateChanged: 'no' })
  })

  it('[LOAD-3] drops the call of a client that has disconnected, without reporting overload', async () => {
    const { runtime, load, call, started, finishOne, outcomeOf } = fullLimit()
    const deadline = runtime.deadline(TIMEOUT_MS)
    const result = call('abandoned', 'normal', deadline)
    void call('waiting')
    deadline.cancel('the client disconnected')
    expect(await outcomeOf(result)).toMatchObject({ stateChanged: 'no' })
    await finishOne()
    expect([started, load.isStoreSaturated]).toEqual([['waiting'], false])
  })

  it('[LOAD-1740] lets moves wait in order, without starving a returning player', async () => {
    const { load, call, runtime, advance, started, finishUntilStarted } = fullLimit()
    for (let index = 0; index < 20; index++) void call(`move ${index}`, 'move', runtime.deadline(60_000))
    await advance(10_000)
    void call('reconnect', 'high')

    await finishUntilStarted(10)
    expect([started.slice(0, 2), started.includes('reconnect')]).toEqual([['move 0', 'move 1'], true])
    // After a failure, such a wait starts a surge.
    expect(load.isHighPriorityLate).toBe(true)
  })

  it.each([
    ['move', 999, false, false],
    ['move', 1_000, true, false],
    ['move', 2_499, true, false],
    ['move', 2_500, true, true],
    ['high', 2_500, true, false],
    ['high', 5_000, true, true],
    ['normal', 5_000, true, false],
  ] as const)(
    '[MATCH-427] after a call of priority %s has waited for %i ms, is saturated (%s) and late (%s)',
    async (priority, waitMs, isSaturated, isLate) => {
      const { load, call, runtime, advance, finishOne } = fullLimit()
      void call('waiting', priority, runtime.deadline(60_000))
      await advance(waitMs)
      await finishOne()
      expect([load.isStoreSaturated, load.isHighPriorityLate]).toEqual([isSaturated, isLate])
    },
  )

  it('[LOAD-2] gives moves as many turns as high-priority calls', async () => {
    const { call, started, finishUntilStarted } = fullLimit()
    for (const priority of ['move', 'high'] as const)
      for (let index = 0; index < 20; index++) void call(priority, priority)

    await finishUntilStarted(16)
    expect(started.slice(0, 16).filter((name) => name === 'move')).toHaveLength(8)
  })

  it.each([
    [999, 0],
    [1_000, 1],
  ])('after a call has waited for %i ms, has logged %i warnings of overload', async (waitMs, count) => {
    const { advance, call, finishOne, warnings } = fullLimit()
    void call('delayed')
    await advance(waitMs)

    await finishOne()
    expect(warnings).toHaveLength(count)
  })

  it('logs one warning for an overload that lasts', async () => {
    const { advance, call, finishOne, warnings } = fullLimit()
    for (let index = 0; index < 3; index++) void call('delayed', 'move')
    await advance(1_000)
    await finishOne()
    await advance(4_000)

    expect(warnings).toHaveLength(1)
  })

  it.each([
    ['normal', 500, 1_000, false],
    ['move', 500, 1_000, true],
    ['high', 500, 1_000, true],
  ] as const)(
    'with the priority %s, after a wait of %i ms with a timeout of %i ms, can start a surge: %s',
    async (priority, waitMs, timeoutMs, expected) => {
      const { runtime, advance, load, call, finishOne } = fullLimit()
      void call('delayed', priority, runtime.deadline(timeoutMs))
      await advance(waitMs)

      await finishOne()
      expect(load.isHighPriorityLate).toBe(expected)
    },
  )

  it("adds a call's wait to its deadline, so that a match can stop its clock for that long", async () => {
    const { runtime, advance, call, finishOne } = fullLimit()
    const deadline = runtime.deadline(TIMEOUT_MS)
    void call('delayed', 'move', deadline)
    await advance(700)

    await finishOne()
    expect(deadline.queuedMs).toBe(700)
  })

  it('does not shed a call after another call of its request has started', async () => {
    const { runtime, advance, call, started, finishOne } = fullLimit()
    const deadline = runtime.deadline(TIMEOUT_MS)
    for (const name of ['one', 'two', 'three']) void call(name, 'normal', deadline)
    await finishOne()
    await advance(TIMEOUT_MS / 2)

    await finishOne()
    expect(started).toEqual(['one', 'two', 'three'])
  })

  it('sheds the overdue calls when another one arrives, even if the store never responds', async () => {
    const { advance, call, outcomeOf } = fullLimit()
    const result = call('late')
    await advance(TIMEOUT_MS / 2)

    void call('new')
    expect(await outcomeOf(result)).toMatchObject({ code: 'overloaded' })
  })

  it('sheds the overdue calls of every priority when a call ends', async () => {
    const { runtime, advance, call, finishOne } = fullLimit()
    const result = call('late', 'low')
    for (let index = 0; index < 5; index++) void call('move', 'move', runtime.deadline(60_000))
    await advance(TIMEOUT_MS / 2)

    expect(await Promise.race([result, finishOne()])).toMatchObject({ code: 'overloaded' })
  })

  it('counts a call that expires in the queue as shed, and one that expires later as started', async () => {
    const { advance, limit, call, finishOne } = fullLimit()
    void call('started', 'high')
    await finishOne()
    for (let index = 0; index < 2; index++) void call('expired', 'low')
    await advance(TIMEOUT_MS)

    expect(Object.fromEntries(limit.count('queued'))).toEqual({ move: 0, high: 0, normal: 0, low: 0 })
    expect(Object.fromEntries(limit.count('shed'))).toMatchObject({ high: 0, low: 2 })
  })

  it('[LOAD-3] is bounded for each priority separately', async () => {
    const { limit, call, outcomeOf } = fullLimit()
    for (let index = 0; index < MAX_QUEUED_CALLS; index++) void call('poll', 'low')
    expect(await outcomeOf(call('poll', 'low'))).toEqual(SHED)
    void call('keep-alive', 'high')
    expect(Object.fromEntries(limit.count('queued'))).toEqual({
      move: 0,
      high: 1,
      normal: 0,
      low: MAX_QUEUED_CALLS,
    })
  })
})

/** Servers that share a store. The store runs `perSecond` statements in arrival order, even abandoned ones. */
function cluster(perSecond: number) {
  const { runtime, advance } = manualRuntime()
  let freeAtMs = 0
  const statement = (distanceMs: number) => {
    const nowMs = runtime.monotonicNowMs()
    freeAtMs = Math.max(freeAtMs, nowMs) + 1_000 / perSecond
    return runtime.sleep(freeAtMs - nowMs + distanceMs)
  }

  /** Sends `rate` calls per second. `distancesMs` returns the round trip time of each of a call's statements. */
  function traffic(
    rate: number,
    distancesMs: () => readonly number[],
    {
      limit = new StoreLimit(runtime, silentLogger),
      operation = 'write',
      priority = 'normal',
    }: { limit?: StoreLimit; operation?: string; priority?: Priority } = {},
  ) {
    const source = { rate, limit, latenciesMs: [] as number[] }
    const call = async () => {
      const startedAtMs = runtime.monotonicNowMs()
      await withDeadline(runtime, TIMEOUT_MS, (deadline) =>
        limit.run(operation, priority, deadline, async () => {
          for (const ms of distancesMs()) await within(deadline, 'a statement', statement(ms))
        }),
      )
      source.latenciesMs.push(runtime.monotonicNowMs() - startedAtMs)
    }
    void (async () => {
      for (;;) {
        for (let index = 0; index < source.rate / 10; index++) call().catch(() => {})
        await runtime.sleep(100)
      }
    })()
    return source
  }

  /** Returns each source's successful calls per second, and their highest latency. */
  async function measure(seconds: number, ...sources: ReturnType<typeof traffic>[]) {
    for (const source of sources) source.latenciesMs = []
    await advance(seconds * 1_000)
    return sources.map(({ latenciesMs }) => ({
      rate: latenciesMs.length / seconds,
      maxMs: Math.max(...latenciesMs),
    }))
  }
  const stall = (ms: number) => void (freeAtMs = runtime.monotonicNowMs() + ms)
  return { runtime, advance, traffic, measure, stall, queueMs: () => freeAtMs - runtime.monotonicNowMs() }
}

const THREE_NEARBY = () => [1, 1, 1]

describe('the limit', () => {
  it('[LOAD-1] keeps an overloaded store busy and its queue short, so that high-priority calls stay fast', async () => {
    const { advance, traffic, measure, queueMs } = cluster(900)
    const scores = traffic(50, THREE_NEARBY)
    const relocations = traffic(50, THREE_NEARBY, {
      limit: scores.limit,
      operation: 'relocate',
      priority: 'high',
    })
    await advance(2_000)
    scores.rate = 550
    await advance(5_000)
    const [normal, high] = await measure(10, scores, relocations)
    expect(normal?.rate).toBeGreaterThan(0.95 * 250)
    expect(high?.rate).toBeCloseTo(50, -1)
    expect(high?.maxMs).toBeLessThan(1_000)
    expect(queueMs()).toBeLessThan(250)
  })

  it('[LOAD-1] gives a server that is overloaded later an equal share of the store', async () => {
    const { advance, traffic, measure } = cluster(1_800)
    const [early, late] = [traffic(50, THREE_NEARBY), traffic(50, THREE_NEARBY)]
    await advance(2_000)
    early.rate = 700
    await advance(5_000)
    late.rate = 700
    await advance(5_000)
    for (const { rate } of await measure(5, early, late)) expect(rate).toBeGreaterThan(0.8 * 300)
  })

  it('[LOAD-1] does not throttle writes to a distant store, even among local reads', async () => {
    const { advance, traffic, measure } = cluster(100_000)
    const writes = traffic(1_000, () => [700])
    traffic(200, () => [1], { limit: writes.limit, operation: 'read' })
    await advance(6_000)
    const [result] = await measure(2, writes)
    expect(result?.rate).toBeCloseTo(1_000, -2)
    expect(result?.maxMs).toBeLessThan(750)
  })

  it('[LOAD-1] does not throttle a distant store because a few calls are fast', async () => {
    const { advance, traffic, measure } = cluster(100_000)
    let calls = 0
    const writes = traffic(1_000, () => [++calls % 20 === 0 ? 2 : 300])
    await advance(10_000)
    expect((await measure(5, writes))[0]?.maxMs).toBeLessThan(350)
  })

  it('[LOAD-1] does not fall if calls are slow because the server itself is busy', async () => {
    const { runtime, advance, traffic, measure } = cluster(100_000)
    let turnMs = 1
    const writes = traffic(1_000, () => [turnMs], { limit: new StoreLimit(runtime, silentLogger, () => 0) })
    await advance(2_000)
    turnMs = 400
    await advance(2_000)
    expect((await measure(2, writes))[0]?.maxMs).toBeLessThan(700)
  })

  it('[LOAD-1] does not keep growing if the server is busy and the store is overloaded too', async () => {
    const { runtime, advance, traffic, queueMs } = cluster(100)
    traffic(300, () => [1], { limit: new StoreLimit(runtime, silentLogger, () => 0) })
    await advance(6_000)
    expect(queueMs()).toBeLessThan(1_500)
  })

  it('[LOAD-1] adapts when the store moves further away', async () => {
    const { advance, traffic, measure } = cluster(100_000)
    let distanceMs = 20
    const writes = traffic(300, () => [distanceMs])
    await advance(2_000)
    distanceMs = 400
    await advance(10_000)
    expect((await measure(2, writes))[0]?.maxMs).toBeLessThan(450)
  })

  it('[LOAD-1] keeps serving while a frozen node swallows a third of the calls', async () => {
    const { advance, traffic, measure } = cluster(100_000)
    let calls = 0
    const writes = traffic(300, () => [calls++ % 3 === 2 ? 60_000 : 1])
    await advance(1_000)
    const [result] = await measure(12, writes)
    expect(result?.rate).toBeGreaterThan(0.95 * 200)
    expect(result?.maxMs).toBeLessThan(100)
  })

  it('[LOAD-1] sends little to a stalled store, and recovers within seconds', async () => {
    const { advance, traffic, measure, stall, queueMs } = cluster(750)
    const scores = traffic(100, THREE_NEARBY)
    await advance(2_000)
    stall(30_000)
    await advance(30_000)
    expect(scores.limit.current).toBe(MIN_LIMIT)
    expect(queueMs()).toBeLessThan(300)
    await advance(3_000)
    expect((await measure(2, scores))[0]?.maxMs).toBeLessThan(100)
    expect(scores.limit.current).toBeGreaterThanOrEqual(INITIAL_LIMIT)
  })
})

describe('what the limit learns from', () => {
  function createLimit() {
    const { runtime, advance } = manualRuntime()
    const limit = new StoreLimit(runtime, silentLogger)

    /** Makes 32 calls at once, and waits for them. */
    async function callAll(operation: string, latencyMs: number, respond: () => unknown = () => 'a row') {
      const call = () => runtime.sleep(latencyMs).then(respond)
      for (let index = 0; index < 32; index++)
        limit.run(operation, 'normal', runtime.deadline(TIMEOUT_MS), call).catch(() => {})
      await advance(latencyMs)
    }
    return { runtime, advance, limit, callAll }
  }

  it.each([
    ['another operation', 'read', () => 'a row'],
    ['calls that found nothing', 'write', () => undefined],
    ['calls that failed', 'write', () => Promise.reject(new Error('no connection'))],
  ])('[LOAD-1] does not include the speed of %s', async (_title, operation, respond) => {
    const { limit, callAll } = createLimit()
    await callAll(operation, 1, respond)

    await callAll('write', 1_000)
    expect(limit.current).toBe(INITIAL_LIMIT)
  })

  it('[LOAD-1] includes a probe, which shows that the store is slow rather than distant', async () => {
    const { runtime, advance, limit, callAll } = createLimit()
    void limit.probe(() => runtime.sleep(2))
    await advance(2)

    await callAll('write', 2_000)
    expect(limit.current).toBeLessThan(INITIAL_LIMIT)
  })
})

it('[LOAD-1] an idle server does not mistake an existing queue in the store for latency', () => {
  const limit = new AdaptiveLimit()
  limit.recordProbe(2)
  for (let call = 0; call < 200; call++)
    limit.record({
      operation: 'find',
      latencyMs: 1_500,
      idleMs: 1_500,
      inFlight: INITIAL_LIMIT,
      hasSucceeded: true,
    })
  expect(limit.current).toBe(MIN_LIMIT)
})
