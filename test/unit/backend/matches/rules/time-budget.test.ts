import { expect, it } from '@jest/globals'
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
