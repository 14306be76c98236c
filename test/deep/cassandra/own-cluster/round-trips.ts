import { afterAll, beforeAll, expect, it } from '@jest/globals'
import { measureRoundTrips, startSiteServers } from '../../../../bench/sites/part.ts'
import { TARGETS } from '../../../../bench/sites/report.ts'
import { uniformRoundTrips } from '../../../support/sites/network.ts'
import { rig } from '../../../support/sites/scenarios/shared-rig.ts'

export function roundTripTests(): void {
  beforeAll(() => startSiteServers(rig))

  afterAll(async () => {
    rig.network.roundTrips = uniformRoundTrips(0)
    await rig.stopServers()
  })

  it('[SITE-1, RULES-1] a start, an exit or a move takes two round trips between sites, and a score, lookup or heartbeat takes one', async () => {
    const roundTrips = await measureRoundTrips(rig)
    const missed = Object.entries(TARGETS).filter(([name, target]) => (roundTrips[name] ?? Infinity) > target)
    expect(missed.map(([name]) => `${name}: ${roundTrips[name]}`)).toEqual([])
  })
}
