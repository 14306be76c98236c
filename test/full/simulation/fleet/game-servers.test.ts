import { expect, it } from '@jest/globals'
import { checkSeedsUntil } from '#support/simulation/fleet/fleet-seeds.ts'

it('[MATCH-90] a failover waits for its whole timeout if the new game server never gets ready', async () => {
  const shares = { allocatorFailureShare: 0.5, slowStartShare: 0, receiverFailureShare: 0 }
  const plan = { worldFaults: [], crashes: [], matches: { ...shares, maxDurationMs: 7_200_000 } }

  const search = await checkSeedsUntil(['wait for ready timed out'], { seconds: 40, twice: false, plan })
  expect(search).toEqual({ failed: [], missing: [] })
})
