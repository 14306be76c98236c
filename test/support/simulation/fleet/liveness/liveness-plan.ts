import { integerBelow, type RandomStream, seededStream } from '#src/base/rng.ts'
import { GOOD_LINKS } from '#src/lab/simulator/world/links.ts'
import { DATA_CENTERS } from '../database/sites.ts'
import { type FleetPlan, pick } from '../fleet-plan.ts'
import {
  FAULT_NAMES,
  type FaultName,
  isClusterFault,
  lastChangeMs,
  type PlannedFault,
  type PlannedServer,
} from './planned-server.ts'

const SERVER_COUNTS = [2, 3, 3, 4, 4, 5]
const REGIONS = ['eu', 'us', 'asia', 'africa']
const SECOND_MAIN_SHARE = 0.25
const SHARED_REGION_SHARE = 0.25
/** The first main server has the most duties, so its faults matter most. */
const FAULTY_MAIN_SHARE = 0.5
const SINGLE_FAULT_SHARE = 0.5
const MIXED_FAULTS_SHARE = 0.5
const SHARED_CLOCK_SHARE = 0.4
const ONSETS = ['while running', 'while running', 'while running', 'from boot', 'from a restart'] as const
const FIXED_ONSETS: Partial<Record<FaultName, PlannedFault['onset']>> = {
  dead: 'while running',
  'cut off': 'while running',
  suspended: 'while running',
  'clock drift': 'while running',
  'all clocks jump': 'while running',
  'cluster suspended': 'while running',
  'clock corrected after boot': 'from boot',
  'cluster clock corrected after boot': 'from boot',
}
const EARLIEST_FAULT_MS = 10_000
const FAULT_SPREAD_MS = 20_000
const CLOCK_ERRORS_MS = [10_000, 60_000, 3_600_000, 86_400_000]
/** Servers treat a clock differently from 5 s on. */
const DRIFTS_MS = [3_000, 5_000, 6_500, 8_000]
const CLUSTER_JUMPS_MS = [3_000, 7_000, 20_000, 60_000, 600_000, 7_200_000, 18_000_000]
/** The most by which the machines differ in when their clocks jump. */
const STAGGERS_MS = [100, 3_000, 15_000, 30_000]
const SINGLE_SERVER_SHARE = 0.25
/**
 * With the short TTL, a session can expire within a run.
 * With the usual one, polls are too rare to cover a lost message.
 */
const SHORT_TTL_MS = 45_000
const USUAL_TTL_MS = 300_000

export function livenessPlan(servers: readonly PlannedServer[], ttlMs = SHORT_TTL_MS): Partial<FleetPlan> {
  return {
    liveness: servers,
    sessionSettings: { policy: 'resume', ttlMs },
    retentionMs: 0,
    skewMs: 40,
    links: GOOD_LINKS,
    statementsPerSecond: 10_000,
  }
}

/** Every fourth seed runs without queues. */
export function randomLivenessPlan(seed: number, servers: readonly PlannedServer[]): Partial<FleetPlan> {
  const ttlMs = pick(seededStream(seed, 'liveness TTL'), [SHORT_TTL_MS, USUAL_TTL_MS])
  return { ...livenessPlan(servers, ttlMs), lacksQueues: seed % 4 === 0 }
}

/** The seeds take turns with the faults in `names`, and one seed in each round has no fault. */
export function randomServers(seed: number, names: readonly FaultName[] = FAULT_NAMES): PlannedServer[] {
  const random = seededStream(seed, 'liveness plan')
  const servers = randomTopology(random)
  const turn = seed % (FAULT_NAMES.length + 1)
  const first = turn === 0 ? undefined : names[(turn - 1) % names.length]
  if (!first) return servers
  if (isClusterFault(first)) return withClusterFault(random, servers, first)

  const count = random.next() < SINGLE_FAULT_SHARE ? 1 : 1 + integerBelow(random, servers.length - 1)
  const others = random.next() < MIXED_FAULTS_SHARE ? names.filter((name) => !isClusterFault(name)) : [first]
  const faults = new Map<number, PlannedFault>()
  while (faults.size < count) {
    const index = random.next() < FAULTY_MAIN_SHARE ? 0 : integerBelow(random, servers.length)
    if (!faults.has(index))
      faults.set(index, randomFault(random, faults.size === 0 ? first : pick(random, others)))
  }
  for (const [index, fault] of faults)
    if (
      count === 1 &&
      fault.offsetMs &&
      fault.onset === 'while running' &&
      random.next() < SHARED_CLOCK_SHARE
    )
      faults.set(index, { ...fault, isClockShared: true })
  return servers.map((server, index) => ({ ...server, fault: faults.get(index) }))
}

/** The store runs on the machine of the first server. */
function withClusterFault(random: RandomStream, servers: PlannedServer[], name: FaultName): PlannedServer[] {
  const count = random.next() < SINGLE_SERVER_SHARE ? 1 : servers.length
  const common = randomFault(random, name)
  const staggerMs = pick(random, STAGGERS_MS)
  const areOthersRight = random.next() < 0.25

  const faultOf = (isClockShared: boolean): PlannedFault | undefined => {
    const fault = { ...common, isClockShared }
    const changeAtMs = lastChangeMs(common) + integerBelow(random, staggerMs)
    if (name === 'cluster suspended') return fault
    if (name === 'all clocks jump') return { ...fault, atMs: changeAtMs }
    return areOthersRight && !isClockShared ? undefined : { ...fault, downMs: changeAtMs }
  }
  return servers.slice(0, count).map((server, index) => ({ ...server, fault: faultOf(index === 0) }))
}

function randomTopology(random: RandomStream): PlannedServer[] {
  const count = pick(random, SERVER_COUNTS)
  const servers: PlannedServer[] = []
  const add = (name: string, region: string) => servers.push({ name, region, dc: pick(random, DATA_CENTERS) })

  add('main', 'main')
  if (random.next() < SECOND_MAIN_SHARE) add('main2', 'main')
  for (const region of REGIONS) {
    add(region, region)
    if (random.next() < SHARED_REGION_SHARE) add(`${region}2`, region)
  }
  return servers.slice(0, count)
}

function randomFault(random: RandomStream, name: FaultName): PlannedFault {
  const onset = FIXED_ONSETS[name] ?? pick(random, ONSETS)
  const atMs = onset === 'from boot' ? 0 : EARLIEST_FAULT_MS + integerBelow(random, FAULT_SPREAD_MS)
  return { name, onset, atMs, ...randomParameters(random, name) }
}

function randomParameters(random: RandomStream, name: FaultName): Partial<PlannedFault> {
  const isSilent = random.next() < 0.5
  const offsetMs = pick(random, CLOCK_ERRORS_MS)
  const flaps = { downMs: pick(random, [1_000, 4_000, 12_000]), upMs: pick(random, [1_000, 4_000, 12_000]) }
  const eitherWay = (sizesMs: readonly number[]) => pick(random, [1, -1]) * pick(random, sizesMs)

  switch (name) {
    case 'no store':
    case 'no writes':
    case 'no conditional writes':
    case 'cut off':
      return { isSilent }
    case 'slow store':
      return { latencyMs: pick(random, [500, 1_000, 1_800, 2_800, 4_500]) }
    case 'mostly paused':
      return { downMs: pick(random, [900, 2_500, 8_000]), upMs: pick(random, [50, 300]) }
    case 'flapping store':
      return { ...flaps, isSilent }
    case 'flapping mesh':
      return flaps
    case 'clock ahead':
      return { offsetMs }
    case 'clock behind':
      return { offsetMs: -offsetMs }
    case 'clock jump reversed':
    case 'clock corrected by a restart':
      return { offsetMs: pick(random, [1, 1, -1]) * offsetMs, downMs: pick(random, [1_000, 3_000, 8_000]) }
    case 'clock drift':
      return { offsetMs: eitherWay(DRIFTS_MS) }
    case 'all clocks jump':
      return { offsetMs: eitherWay(CLUSTER_JUMPS_MS) }
    case 'clock corrected after boot':
    case 'cluster clock corrected after boot':
      return { offsetMs: eitherWay(CLUSTER_JUMPS_MS), downMs: pick(random, [3_000, 20_000, 45_000]) }
    case 'suspended':
    case 'cluster suspended':
      return { downMs: pick(random, [4_000, 20_000, 60_000, 60_000]), stopsTimers: random.next() < 0.5 }
    default:
      return {}
  }
}
