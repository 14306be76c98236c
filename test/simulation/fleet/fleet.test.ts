import { describe, expect, it } from '@jest/globals'
import { runFleet } from '#support/simulation/fleet/fleet.ts'
import { type FleetPlan, randomPlan } from '#support/simulation/fleet/fleet-plan.ts'
import { ALL_CRASH_POINTS } from '#support/simulation/fleet/fleet-seeds.ts'

const SECONDS = 20
const MATCH_SEED = 39

describe('the fleet simulation', () => {
  it('[SIM-1] produces the same trace for the same seed, and a different trace for a different seed', async () => {
    const one = await runFleet({ seed: 42, seconds: 5 })
    const again = await runFleet({ seed: 42, seconds: 5 })
    const other = await runFleet({ seed: MATCH_SEED, seconds: 5 })

    expect(one.traceLength).toBeGreaterThan(1_000)
    expect(again).toEqual(one)
    expect(other.traceHash).not.toBe(one.traceHash)
    expect([...one.violations, ...other.violations]).toEqual([])
  })

  it.each([1, 1_000, 54_321])(
    '[SIM-14] plans an early crash at every crash point in the 300 seeds from %d',
    (from) => {
      const early = Array.from({ length: 300 }, (_item, index) => randomPlan(from + index, SECONDS * 1000))
        .flatMap(({ crashes }) => crashes)
        .filter(({ atMs, passes }) => atMs < (SECONDS * 1000) / 4 && passes === 0)
      expect(new Set(early.map(({ point }) => point))).toEqual(new Set(ALL_CRASH_POINTS))
    },
  )

  it('[SIM-2370] gives guests to a quarter of the seeds, whatever else their remainder selects', () => {
    const plans = Array.from({ length: 480 }, (_item, seed) => randomPlan(seed, SECONDS * 1000))
    const guestShare = (some: FleetPlan[]) => some.filter(({ hasGuests }) => hasGuests).length / some.length

    for (const remainder of [0, 1, 2, 3])
      expect(guestShare(plans.filter((_plan, seed) => seed % 4 === remainder))).toBe(1 / 4)
    expect(guestShare(plans.filter(({ matches }) => matches?.openSeats === 'rules'))).toBeGreaterThan(0)
    expect(guestShare(plans.filter(({ matches }) => matches?.allowsRejoin))).toBeGreaterThan(0)
  })
})
