import { describe, expect, it } from '@jest/globals'
import { recoverySeconds } from '../../../bench/load/recovery.ts'

/** Ten scores per second for 30 s. */
function scores(latencyMs: (second: number) => number) {
  return Array.from({ length: 300 }, (_, index) => ({
    sentAtMs: index * 100,
    savedAtMs: index * 100 + latencyMs(index / 10),
  }))
}

describe('the recovery time of the load benchmark', () => {
  it.each<[string, number, (second: number) => number]>([
    ['scores were never slow', 0, () => 50],
    ['scores are slow at first', 7, (second) => (second < 7 ? 1_500 : 50)],
    ['scores become slow again', 14, (second) => (second >= 12 && second < 14 ? 1_500 : 50)],
    ['scores are not saved at the end', Infinity, (second) => (second < 26 ? 50 : Infinity)],
  ])('if %s, is %s', (_name, seconds, latencyMs) => {
    expect(recoverySeconds(scores(latencyMs), 0, 30_000)).toBe(seconds)
  })
})
