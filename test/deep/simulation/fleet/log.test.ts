import { expect, it } from '@jest/globals'
import { LOG_SITUATIONS } from '../../../support/simulation/fleet/log/log-history.ts'
import { checkLogSeeds } from '../../../support/simulation/fleet/log/log-seeds.ts'

it('[RULES-820] each player gets exactly their committed log entries', async () => {
  const { failed, matchmaking, crashPoints } = await checkLogSeeds(3)

  expect(failed).toEqual([])
  expect(LOG_SITUATIONS.filter((situation) => !matchmaking[situation])).toEqual([])
  expect(crashPoints['after write log chunk']).toBeGreaterThan(0)
})
