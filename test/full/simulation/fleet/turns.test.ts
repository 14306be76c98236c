import { expect, it } from '@jest/globals'
import { checkTurnSeeds } from '../../../simulation/fleet/turns/turn-seeds.ts'

it('[MATCH-206] timed matches lose no turn in 100 sequences of total outages', async () => {
  expect((await checkTurnSeeds(100)).failed).toEqual([])
})
