import { expect, it } from '@jest/globals'
import { TOTAL_OUTAGES } from '#support/simulation/fleet/fleet-plan.ts'
import { checkFleetSeed } from '#support/simulation/fleet/fleet-seeds.ts'
import { WINDOW_FULL } from '#support/simulation/fleet/guests.ts'
import { classroomPlan } from '#support/simulation/fleet/turns/deadline-fleet.ts'
import { turnsPlan } from '#support/simulation/fleet/turns/turn-fleet.ts'
import { checkDeadlineSeeds, checkPresenceSeeds } from '#support/simulation/fleet/turns/turn-seeds.ts'

it('[MATCH-206] timed matches lose no turn to any kind of total outage', async () => {
  const plan = turnsPlan(...TOTAL_OUTAGES)
  const { violations, report } = await checkFleetSeed(1, { seconds: 0, twice: false, plan })

  expect(violations).toEqual([])
  expect(TOTAL_OUTAGES.filter((outage) => !report?.faults[outage])).toEqual([])
})

it('[MATCH-426] a failover costs no turn, and presence converges after the faults', async () => {
  expect((await checkPresenceSeeds(1)).failed).toEqual([])
})

it('[MATCH-242] a server applies a move that it read before the deadline before it fires the timer', async () => {
  expect((await checkDeadlineSeeds(1)).failed).toEqual([])
})

it('[SIM-2371] guests at one address lose no turn while their moves wait in transfer windows', async () => {
  const { violations, report } = await checkFleetSeed(1, { seconds: 0, twice: false, plan: classroomPlan() })

  expect(violations).toEqual([])
  expect(report?.faults[WINDOW_FULL]).toBeGreaterThan(0)
})
