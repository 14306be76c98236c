import { expect, it } from '@jest/globals'
import { checkFleetSeed } from '#support/simulation/fleet/fleet-seeds.ts'
import { livenessPlan } from '#support/simulation/fleet/liveness/liveness-plan.ts'
import { isClusterFault, type PlannedFault } from '#support/simulation/fleet/liveness/planned-server.ts'

const HOUR_MS = 3_600_000
const LATER = { onset: 'while running', atMs: 15_000 } as const

const FAULTS: PlannedFault[] = [
  { ...LATER, name: 'dead' },
  { ...LATER, name: 'no store' },
  { ...LATER, name: 'no writes', isSilent: true },
  { ...LATER, name: 'no mesh' },
  { ...LATER, name: 'clock jump reversed', offsetMs: HOUR_MS, downMs: 1_000 },
  { name: 'clock ahead', onset: 'from boot', atMs: 0, offsetMs: HOUR_MS },
]

it.each(FAULTS)(
  '[SIM-40] players keep playing if the only main server has the fault "$name"',
  async (fault) => {
    const plan = livenessPlan([
      { name: 'main', region: 'main', dc: 'dc1', fault },
      { name: 'eu', region: 'eu', dc: 'dc2' },
      { name: 'us', region: 'us', dc: 'dc3' },
    ])

    const { violations } = await checkFleetSeed(1, { seconds: 0, twice: false, plan })
    expect(violations).toEqual([])
  },
)

it.each(['cut off', 'no conditional writes'] as const)(
  '[HEALTH-1600] a region without queues sends its player elsewhere after the fault "%s"',
  async (name) => {
    const plan = livenessPlan([
      { name: 'main', region: 'main', dc: 'dc1' },
      { name: 'eu', region: 'eu', dc: 'dc2' },
      { name: 'us', region: 'us', dc: 'dc3', fault: { ...LATER, name, isSilent: true } },
    ])

    const options = { seconds: 0, twice: false, plan: { ...plan, lacksQueues: true } }
    const { violations, report } = await checkFleetSeed(1, options)
    expect(violations).toEqual([])
    expect(report?.matchmaking['disconnect']).toBe(1)
  },
)

const STORE_FAULTS: PlannedFault[] = [
  { name: 'clock drift', onset: 'while running', atMs: 1_000, offsetMs: 6_500 },
  {
    name: 'cluster clock corrected after boot',
    onset: 'from boot',
    atMs: 0,
    offsetMs: 2 * HOUR_MS,
    downMs: 15_000,
  },
  { ...LATER, name: 'all clocks jump', offsetMs: 2 * HOUR_MS },
  { ...LATER, name: 'cluster suspended', atMs: 35_000, downMs: 60_000 },
]

it.each(STORE_FAULTS)(
  '[SIM-42] players keep playing if the fault "$name" includes the store',
  async (fault) => {
    const plan = livenessPlan([
      { name: 'main', region: 'main', dc: 'dc1', fault: { ...fault, isClockShared: true } },
      { name: 'eu', region: 'eu', dc: 'dc2', fault: isClusterFault(fault.name) ? fault : undefined },
    ])

    const { violations } = await checkFleetSeed(1, { seconds: 0, twice: false, plan })
    expect(violations).toEqual([])
  },
)
