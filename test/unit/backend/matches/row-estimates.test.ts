import { expect, it } from '@jest/globals'
import { RowEstimates } from '#src/backend/matches/row-estimates.ts'

it('starts at the largest state, falls by a fifth for each small row, and rises at once', () => {
  const estimates = new RowEstimates(100_000)
  const estimateAfter = (rowBytes: number) => {
    estimates.record('ann', rowBytes)
    return estimates.get('ann')
  }

  expect([estimateAfter(100), estimateAfter(100), estimateAfter(90_000)]).toEqual([80_000, 64_000, 90_000])
  expect(estimates.get('bob')).toBe(100_000)
})

it.each([
  [16, 4],
  [128, 16],
])('[LOAD-2361] for states of up to %i KiB, never falls below %i KiB', (largestKib, minKib) => {
  const estimates = new RowEstimates(largestKib * 1024)
  for (let count = 0; count < 50; count++) estimates.record('mallory', 100)

  expect(estimates.get('mallory')).toBe(minKib * 1024)
})

it('remembers only the latest 10,000 owners', () => {
  const estimates = new RowEstimates(100_000)
  for (let index = 0; index <= 10_000; index++) estimates.record(`player ${index}`, 100)

  expect([estimates.get('player 0'), estimates.get('player 1')]).toEqual([100_000, 80_000])
})
