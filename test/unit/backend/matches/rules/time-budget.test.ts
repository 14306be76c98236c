import { describe, expect, it } from '@jest/globals'
import { TimeBudget, TIMEOUT_MS } from '#src/backend/matches/rules/time-budget.ts'

it('[MATCH-232] a call that finds the runner busy holds back timers, and costs its caller nothing', () => {
  const budget = new TimeBudget({ monotonicNowMs: () => 0 })
  for (let call = 0; call < 10; call++)
    budget.charge(
      'ann',
      { result: { isInterrupted: true }, cpuMs: 0, reloadMs: 0, wasSkipped: true },
      TIMEOUT_MS,
    )

  expect([budget.hasThrottledLightCaller, budget.admit('ann')]).toEqual([true, true])
})

function createBudget() {
  const clock = { nowMs: 0, monotonicNowMs: () => clock.nowMs }
  const budget = new TimeBudget(clock)

  const finish = (caller: string, cpuMs: number, reloadMs = 0) =>
    budget.charge(caller, { result: { json: '{}' }, cpuMs, reloadMs }, TIMEOUT_MS)
  const interrupt = (caller: string, cpuMs: number, limitMs = TIMEOUT_MS) =>
    budget.charge(caller, { result: { isInterrupted: true }, cpuMs, reloadMs: 0 }, limitMs)

  /** Adds to the queue's debt with slow calls of other callers, each of whom stays light. */
  let otherCount = 0
  function addDebt(totalMs: number): void {
    for (let ms = 0; ms < totalMs; ms += 20) finish(`other ${otherCount++}`, 20)
  }
  return { clock, budget, finish, interrupt, addDebt }
}

describe("the queue's debt", () => {
  it('[MATCH-227] shortens the limit and throttles heavy callers from 300 ms, and everyone from 800 ms', () => {
    const { budget, finish, addDebt } = createBudget()
    const stateAfter = (debtMs: number) => {
      addDebt(debtMs)
      return [budget.limitMs, budget.admit('heavy'), budget.admit('light')]
    }
    finish('heavy', 60)

    expect(stateAfter(220)).toEqual([250, true, true])
    expect(stateAfter(20)).toEqual([20, false, true])
    expect(stateAfter(480)).toEqual([20, false, true])
    expect(stateAfter(20)).toEqual([20, false, false])
  })

  it('[MATCH-227] is paid off with a quarter of the time', () => {
    const { clock, budget, addDebt } = createBudget()
    addDebt(400)
    clock.nowMs = 400
    expect(budget.limitMs).toBe(20)
    clock.nowMs = 401
    expect(budget.limitMs).toBe(250)
  })

  it('[MATCH-232] holds back timers for 3 s after it has throttled a light caller', () => {
    const { clock, budget, addDebt } = createBudget()
    addDebt(800)
    budget.admit('ann')

    const holdsBackAt = (nowMs: number) => {
      clock.nowMs = nowMs
      return budget.hasThrottledLightCaller
    }
    expect([holdsBackAt(2_999), holdsBackAt(3_000)]).toEqual([true, false])
  })

  it('[MATCH-227] includes fast calls only once their caller is heavy, and no call that a busy machine interrupts', () => {
    const { budget, finish, interrupt } = createBudget()
    for (let count = 0; count < 2; count++) finish('ann', 19)
    interrupt('bob', 1)
    expect(budget.canAffordTimeout).toBe(true)

    finish('ann', 19)
    expect(budget.canAffordTimeout).toBe(false)
  })
})

describe('a caller', () => {
  it('[MATCH-227] is throttled at 500 ms of its own debt, which is paid off with 5% of the time', () => {
    const { clock, budget, finish } = createBudget()
    for (let count = 0; count < 3; count++) finish('ann', 200)
    clock.nowMs = 2_000
    expect(budget.admit('ann')).toBe(false)
    clock.nowMs = 2_001
    expect(budget.admit('ann')).toBe(true)
  })

  it('[MATCH-227] owes the whole limit for an interrupted call, and the time of a reload', () => {
    const { budget, finish, interrupt } = createBudget()
    for (let count = 0; count < 2; count++) interrupt('ann', 1)
    finish('bob', 1, 499)

    expect([budget.admit('ann'), budget.admit('bob'), budget.isLight('bob')]).toEqual([false, false, false])
  })

  it('[MATCH-227] is heavy from 50 ms above 1% of the time, not counting calls of less than 2 ms', () => {
    const { clock, budget, finish } = createBudget()
    finish('ann', 40)
    for (let count = 0; count < 100; count++) finish('ann', 1)
    expect(budget.isLight('ann')).toBe(true)

    finish('ann', 20)
    const isLightAt = (nowMs: number) => {
      clock.nowMs = nowMs
      return budget.isLight('ann')
    }
    expect([isLightAt(1_000), isLightAt(1_001)]).toEqual([false, true])
  })

  it('[MATCH-227] whose call used up a short limit is heavy until one of its calls finishes', () => {
    const { budget, finish, interrupt, addDebt } = createBudget()
    addDebt(300)
    interrupt('ann', 10, 20)
    expect([budget.admit('ann'), budget.hasOverrun('ann')]).toEqual([false, true])

    finish('ann', 1)
    expect([budget.admit('ann'), budget.hasOverrun('ann')]).toEqual([true, false])
  })

  it('[MATCH-225] is suspended for 10 s once its interrupted calls have used half of the full limit', () => {
    const { clock, budget, interrupt } = createBudget()
    interrupt('ann', 124)
    interrupt('bob', 125, 20)
    expect([budget.isSuspended('ann'), budget.isSuspended('bob')]).toEqual([false, false])

    interrupt('ann', 1)
    clock.nowMs = 9_999
    expect([budget.admit('ann'), budget.hasOverrun('ann')]).toEqual([false, true])
    clock.nowMs = 10_000
    expect([budget.admit('ann'), budget.hasOverrun('ann')]).toEqual([true, false])
  })

  it('[MATCH-227] that timed out in the last minute runs only while the queue has no debt', () => {
    const { clock, budget, interrupt, addDebt } = createBudget()
    interrupt('ann', 250)
    clock.nowMs = 59_999
    addDebt(20)
    expect([budget.admit('ann'), budget.isLight('ann')]).toEqual([false, false])

    clock.nowMs = 60_000
    expect([budget.admit('ann'), budget.isLight('ann')]).toEqual([true, true])
  })

  it('is forgotten after five minutes without a call', () => {
    const { clock, budget, finish, interrupt } = createBudget()
    interrupt('ann', 10, 20)
    const isKnownAt = (nowMs: number) => {
      clock.nowMs = nowMs
      finish('bob', 2)
      return budget.hasOverrun('ann')
    }

    expect([isKnownAt(299_999), isKnownAt(300_000)]).toEqual([true, false])
  })

  it('is forgotten once 10,000 others have made a later call of 2 ms or more', () => {
    const { budget, finish, interrupt } = createBudget()
    for (const caller of ['ann', 'bob', 'ann']) interrupt(caller, 10, 20)
    for (let index = 0; index < 9_999; index++) finish(`other ${index}`, 2)
    finish('fast', 1)

    expect([budget.hasOverrun('ann'), budget.hasOverrun('bob')]).toEqual([true, false])
  })
})
