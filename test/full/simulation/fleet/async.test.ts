import { expect, it } from '@jest/globals'
import { ASYNC_SITUATIONS } from '#support/simulation/fleet/async/async-history.ts'
import { checkAsyncSeeds } from '#support/simulation/fleet/async/async-seeds.ts'

it('[MATCH-940, MATCH-981] asynchronous matches keep their seats, timers and notifications for weeks', async () => {
  const { failed, matchmaking } = await checkAsyncSeeds(3, 21)

  expect(failed).toEqual([])
  expect(ASYNC_SITUATIONS.filter((situation) => !matchmaking[situation])).toEqual([])
})
