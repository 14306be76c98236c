import { describe, expect, it } from '@jest/globals'
import { runFleet } from '../../../support/simulation/fleet/fleet.ts'
import { randomPlan, type FleetPlan } from '../../../support/simulation/fleet/fleet-plan.ts'
import { checkFleetSeed, summarizeFleet } from '../../../support/simulation/fleet/fleet-seeds.ts'
import { HEALTHY_DATABASE } from '../../../support/simulation/fleet/database/faults.ts'
import { GOOD_LINKS } from '../../../../src/lab/simulator/world/links.ts'

const SECONDS = 20
/** Enough to include a lobby seed for each of the three modes. */
const SEEDS = 35
const CAMPAIGN_TIMEOUT_MS = 600_000

const { loss: _, ...drawn } = randomPlan(1, SECONDS * 1000)
const noFaults: FleetPlan = {
  ...drawn,
  sessionSettings: { policy: 'resume', ttlMs: 0 },
  consistency: 'QUORUM',
  skewMs: 0,
  links: GOOD_LINKS,
  requests: {},
  database: HEALTHY_DATABASE,
  worldFaults: [],
  crashes: [],
}

describe('the fleet simulation', () => {
  it('responds to every start request and allows one active session per user when there are no faults', async () => {
    const report = await runFleet({ seed: 42, seconds: SECONDS, plan: noFaults })
    expect(report.violations).toEqual([])
    expect(report.faults).toEqual({})
    const { 'start: 200': resumed = 0, 'start: 201': created = 0 } = report.responses
    expect(created + resumed).toBeGreaterThan(50)
    const starts = Object.keys(report.responses).filter((outcome) => outcome.startsWith('start: '))
    expect(
      starts.filter((outcome) => !/: 20[01]$|: no response within|: region_draining/.test(outcome)),
    ).toEqual([])
  })

  it(
    '[SIM-12] upholds all guarantees under faults, and converges after they end',
    async () => {
      const checked = []
      for (let seed = 1; seed <= SEEDS; seed++)
        checked.push(await checkFleetSeed(seed, { seconds: SECONDS, twice: false }))
      const summary = summarizeFleet(checked)
      expect(summary.failed).toEqual([])
      expect(summary.operations).toBeGreaterThan(500)
      expect(Object.keys(summary.faults).length).toBeGreaterThan(30)
    },
    CAMPAIGN_TIMEOUT_MS,
  )

  it('[MATCH-90] resumes a match that had to wait for capacity', async () => {
    const shares = { allocatorFailureShare: 0, slowStartShare: 0, receiverFailureShare: 0 }
    const shortage = { atMs: 6_000, forMs: 60_000, share: 0.6 }
    const plan = { worldFaults: [], crashes: [], matches: { ...shares, maxDurationMs: 7_200_000, shortage } }
    // About one seed in four has such a match.
    let resumed = 0
    for (let seed = 11; resumed === 0 && seed < 200; seed += 4) {
      const { violations, report } = await checkFleetSeed(seed, { seconds: SECONDS, twice: false, plan })
      expect(violations).toEqual([])
      resumed = report?.matchmaking?.['failover after a wait for capacity'] ?? 0
    }
    expect(resumed).toBeGreaterThan(0)
  })

  it('[LOBBY-20] reopens lobbies whose start fails, and admits late members to game servers', async () => {
    const shares = { allocatorFailureShare: 0, slowStartShare: 0.8, receiverFailureShare: 0 }
    const matches = { ...shares, maxDurationMs: 7_200_000, openSeats: 'game_server' } as const
    const plan = { ...noFaults, erasureIntervalMs: 0, matches }
    let missing = [
      'lobby reopened after a failed allocation',
      'host left during the start',
      'late member admitted',
    ]
    for (let seed = 3; missing.length > 0 && seed < 200; seed += 4) {
      const { violations, report } = await checkFleetSeed(seed, { seconds: SECONDS, twice: false, plan })
      expect(violations).toEqual([])
      missing = missing.filter((situation) => !report?.matchmaking[situation])
    }
    expect(missing).toEqual([])
  })

  it('[LOBBY-760] starts rematches with the same players under faults', async () => {
    const shares = { allocatorFailureShare: 0.15, slowStartShare: 0.3, receiverFailureShare: 0.3 }
    const plan = { worldFaults: [], matches: { ...shares, maxDurationMs: 7_200_000, hasRematches: true } }
    let started = 0
    for (let seed = 15; started === 0 && seed < 200; seed += 4) {
      const { violations, report } = await checkFleetSeed(seed, { seconds: SECONDS, twice: false, plan })
      expect(violations).toEqual([])
      started = report?.matchmaking['rematch started'] ?? 0
    }
    expect(started).toBeGreaterThan(0)
  })

  it('[SIM-12] starts, fails over and finishes matches deterministically under faults', async () => {
    const shares = { allocatorFailureShare: 0.15, slowStartShare: 0.3, receiverFailureShare: 0.3 }
    const plan = { worldFaults: [], matches: { ...shares, maxDurationMs: 7_200_000 } }
    const { violations, report } = await checkFleetSeed(15, { seconds: SECONDS, twice: true, plan })
    expect(violations).toEqual([])
    expect(Object.keys(report?.matchmaking ?? {})).toEqual(
      expect.arrayContaining([
        'shared-state match',
        'match with a party',
        'failover',
        'match finished',
        'webhook delivered after a failure',
      ]),
    )
  })
})
