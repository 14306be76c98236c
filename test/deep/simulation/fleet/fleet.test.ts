import { describe, expect, it } from '@jest/globals'
import { runFleet } from '#support/simulation/fleet/fleet.ts'
import { randomPlan, type FleetPlan } from '#support/simulation/fleet/fleet-plan.ts'
import { checkFleetSeed, checkSeedsUntil, summarizeFleet } from '#support/simulation/fleet/fleet-seeds.ts'
import { HEALTHY_DATABASE } from '#support/simulation/fleet/database/faults.ts'
import { GOOD_LINKS } from '#src/lab/simulator/world/links.ts'

const SECONDS = 20
/** The last three test lobbies, one in each mode. */
const SEEDS = [1, 2, 3, 4, 5, 6, 11, 23, 35]
const TWO_HOURS_MS = 7_200_000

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

  it('[SIM-12, LOBBY-20, LOBBY-21, RULES-20] upholds all guarantees under faults, and converges after they end', async () => {
    const checked = []
    for (const seed of SEEDS) checked.push(await checkFleetSeed(seed, { seconds: SECONDS, twice: false }))

    const summary = summarizeFleet(checked)
    expect(summary.failed).toEqual([])
    expect(summary.operations).toBeGreaterThan(500)
    expect(Object.keys(summary.faults).length).toBeGreaterThan(30)
  })

  it('[MATCH-90] resumes a match that had to wait for capacity', async () => {
    const shares = { allocatorFailureShare: 0, slowStartShare: 0, receiverFailureShare: 0 }
    const shortage = { atMs: 6_000, forMs: 60_000, share: 0.6 }
    const plan = {
      ...noFaults,
      erasureIntervalMs: 0,
      matches: { ...shares, maxDurationMs: TWO_HOURS_MS, shortage },
    }

    const search = await checkSeedsUntil(['failover after a wait for capacity'], {
      seconds: SECONDS,
      twice: false,
      plan,
    })
    expect(search).toEqual({ failed: [], missing: [] })
  })

  it('[LOBBY-20] reopens lobbies whose start fails, and admits late members to game servers', async () => {
    const shares = { allocatorFailureShare: 0, slowStartShare: 0.8, receiverFailureShare: 0 }
    const matches = { ...shares, maxDurationMs: TWO_HOURS_MS, openSeats: 'game_server' } as const
    const plan = { ...noFaults, erasureIntervalMs: 0, matches }
    const situations = [
      'lobby reopened after a failed allocation',
      'host left during the start',
      'late member admitted',
    ]

    const search = await checkSeedsUntil(situations, { seconds: SECONDS, twice: false, plan })
    expect(search).toEqual({ failed: [], missing: [] })
  })

  it('[SIM-12, LOBBY-760] starts, fails over, finishes and rematches deterministically under faults', async () => {
    const shares = { allocatorFailureShare: 0.15, slowStartShare: 0.3, receiverFailureShare: 0.3 }
    const plan = { worldFaults: [], matches: { ...shares, maxDurationMs: TWO_HOURS_MS, hasRematches: true } }
    const situations = [
      'shared-state match',
      'match with a party',
      'failover',
      'match finished',
      'webhook delivered after a failure',
      'rematch started',
    ]

    const search = await checkSeedsUntil(situations, { seconds: SECONDS, twice: true, plan })
    expect(search).toEqual({ failed: [], missing: [] })
  })
})
