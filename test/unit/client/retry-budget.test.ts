import { mock } from 'node:test'
import { expect, it } from '@jest/globals'
import { RetryBudget } from '#src/client/retry-budget.ts'
import { budgetWith, spendAll, useVirtualTime } from './virtual-time.ts'

const HOUR_MS = 3_600_000

useVirtualTime()

it('[CLIENT-14] gains a token every 5 s, and holds at most 10', () => {
  const budget = budgetWith(0)
  mock.timers.tick(14_999)
  expect(spendAll(budget)).toBe(2)

  mock.timers.tick(HOUR_MS)
  expect(spendAll(budget)).toBe(10)
})

it('[CLIENT-14] charges two tokens for optional work, and keeps four for retries', () => {
  const budget = budgetWith(7)
  expect([budget.trySpendOnOptional(), budget.trySpendOnOptional()]).toEqual([true, false])
  expect(spendAll(budget)).toBe(5)
})

it('[CLIENT-14] allows no optional work for 4 s after `busy`', () => {
  const budget = new RetryBudget()
  budget.markBusy()
  mock.timers.tick(3_999)
  expect(budget.trySpendOnOptional()).toBe(false)

  mock.timers.tick(1)
  expect(budget.trySpendOnOptional()).toBe(true)
})

it("neither loses its tokens nor stays busy if the device's clock is set back", () => {
  mock.timers.setTime(HOUR_MS)
  const budget = new RetryBudget()
  budget.markBusy()

  mock.timers.setTime(0)
  expect([budget.isBusy, spendAll(budget)]).toEqual([false, 10])
})
