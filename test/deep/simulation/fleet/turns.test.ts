import { expect, it } from '@jest/globals'
import { TOTAL_OUTAGES } from '../../../support/simulation/fleet/fleet-plan.ts'
import {
  checkDeadlineSeeds,
  checkPresenceSeeds,
  checkTurnSeeds,
} from '../../../support/simulation/fleet/turns/turn-seeds.ts'

it('[MATCH-206] timed matches lose no turn to any kind of total outage', async () => {
  const { failed, faults } = await checkTurnSeeds(6)
  expect(failed).toEqual([])
  expect(TOTAL_OUTAGES.filter((outage) => !faults[outage])).toEqual([])
})

it('[MATCH-426] a failover costs no turn, and presence converges after the faults', async () => {
  expect((await checkPresenceSeeds(1)).failed).toEqual([])
})

it('[MATCH-242] a server applies a move that it read before the deadline before it fires the timer', async () => {
  expect((await checkDeadlineSeeds(1)).failed).toEqual([])
})
