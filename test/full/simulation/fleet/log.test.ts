import { expect, it } from '@jest/globals'
import { checkLogSeeds } from '#support/simulation/fleet/log/log-seeds.ts'

it('[RULES-820] each player gets exactly their committed log entries in 30 seeds', async () => {
  expect((await checkLogSeeds(30)).failed).toEqual([])
})
