import { expect, it } from '@jest/globals'
import { checkPresenceSeeds, checkTurnSeeds } from '../../../simulation/fleet/turns/turn-seeds.ts'

it('[MATCH-206] timed matches lose no turn in 100 sequences of total outages', async () => {
  expect((await checkTurnSeeds(100)).failed).toEqual([])
})

it('[MATCH-426] a failover costs no turn, and presence converges after the faults', async () => {
  expect((await checkPresenceSeeds(20)).failed).toEqual([])
})
