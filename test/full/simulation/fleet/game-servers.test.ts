import { expect, it } from '@jest/globals'
import { checkFleetSeed } from '../../../support/simulation/fleet/fleet-seeds.ts'

it('[MATCH-90] a failover waits for its whole timeout if the new game server never gets ready', async () => {
  const shares = { allocatorFailureShare: 0.5, slowStartShare: 0, receiverFailureShare: 0 }
  const plan = { worldFaults: [], crashes: [], matches: { ...shares, maxDurationMs: 7_200_000 } }

  let timeouts = 0
  for (let seed = 3; timeouts === 0 && seed < 400; seed += 4) {
    const { violations, report } = await checkFleetSeed(seed, { seconds: 40, twice: false, plan })
    expect(violations).toEqual([])
    timeouts = report?.matchmaking['wait for ready timed out'] ?? 0
  }
  expect(timeouts).toBeGreaterThan(0)
})
