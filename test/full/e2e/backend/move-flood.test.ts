import { expect, it } from '@jest/globals'
import { measureClock } from '../../../../bench/contention/clock.ts'

it("[MATCH-242] no move that the server read in time loses to the timer while an opponent's guests flood it", async () => {
  // The benchmark's other results are times, which depend on an idle machine.
  const { lost, readInTime } = (await Array.fromAsync(measureClock())).at(-1)?.values ?? {}
  expect(readInTime).toBeGreaterThan(0)
  expect(lost).toBe(0)
})
