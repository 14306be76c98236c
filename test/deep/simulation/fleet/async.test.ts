import { expect, it } from '@jest/globals'
import { checkAsyncSeeds } from '#support/simulation/fleet/async/async-seeds.ts'

it('[MATCH-940, MATCH-981] asynchronous matches keep their seats, timers and notifications for days', async () => {
  const { failed, matchmaking } = await checkAsyncSeeds(1, 5)

  expect(failed).toEqual([])
  expect(matchmaking['timer fired']).toBeGreaterThan(0)
})
