import { between, integerBelow, type RandomStream, seededStream } from '#src/base/rng.ts'
import { SESSION_POLICIES, type SessionSettings } from '#src/backend/sessions/session.ts'
import { ROW_TTL_MS } from '#src/backend/matches/ports.ts'
import { QUEUE_MODES } from '#src/backend/matchmaking/queue.ts'
import { GOOD_LINKS, type LinkQuality } from '#src/lab/simulator/world/links.ts'
import { REQUEST_FAULTS, type RequestFaults } from '../world/sim-network.ts'
import {
  CRASH_POINTS,
  type DatabaseFaults,
  DECISION_FAULTS,
  DELETION_STATEMENTS,
  ERASURE_STATEMENTS,
  LOBBY_CRASH_POINTS,
  MATCH_CRASH_POINTS,
  READ_FAULTS,
  type StatementName,
  WRITE_FAULTS,
} from './database/faults.ts'
import { type Consistency, DATA_CENTERS, type DataCenter } from './database/sites.ts'
import type { PlannedServer } from './liveness/planned-server.ts'

/** Faults that affect processes, clocks, links or the whole database. */
export const WORLD_FAULTS = [
  'crash',
  'graceful restart',
  'pause',
  'clock jump',
  'partition',
  'one-way partition',
  'database outage',
  'data center outage',
  'client partitioned',
  'split',
  'site cut off',
  'database stall',
] as const
export type WorldFault = (typeof WORLD_FAULTS)[number]

/** Faults that keep every server from serving players. */
export const TOTAL_OUTAGES = ['store stall', 'store outage', 'cluster freeze', 'cluster restart'] as const
export type TotalOutage = (typeof TOTAL_OUTAGES)[number]

export const SERVER_FAILURES = ['server crash', 'server freeze', 'server shutdown'] as const
export type ServerFailure = (typeof SERVER_FAILURES)[number]

export const DELAYS = ['request backlog', 'slow store'] as const
export type Delay = (typeof DELAYS)[number]

export const TASK_ENDINGS = ['players stay', 'players disconnect', 'one server remains'] as const
export type TaskEnding = (typeof TASK_ENDINGS)[number]

/**
 * A crash point that is enabled at `atMs`. Servers pass the point safely `passes` times. The next server that reaches
 * the point crashes.
 */
interface PlannedCrash {
  readonly atMs: number
  readonly point: string
  readonly passes: number
}

/** The permanent loss of a site. If `site` is absent, only the last region's server is lost. */
export interface PlannedLoss {
  readonly atMs: number
  readonly site?: DataCenter
}

export interface FleetPlan {
  readonly sessionSettings: SessionSettings
  /** How long ended sessions are kept. Zero keeps them forever. */
  readonly retentionMs: number
  /** The mean time between erasures, or zero for none. */
  readonly erasureIntervalMs: number
  readonly regionCount: number
  readonly clientCount: number
  readonly clientsPerUser: number
  readonly consistency: Consistency
  /** True if the servers require tokens, and the players are guests at one address. */
  readonly hasGuests: boolean
  /** The maximum clock skew of each machine. */
  readonly skewMs: number
  readonly links: LinkQuality
  readonly requests: RequestFaults
  readonly database: DatabaseFaults
  /** The capacity of the database. Unlike a fault, it lasts for the whole run. */
  readonly statementsPerSecond: number
  readonly worldFaults: readonly WorldFault[]
  /** The mean time between two faults of the same kind. */
  readonly worldFaultEveryMs: number
  readonly crashes: readonly PlannedCrash[]
  readonly loss?: PlannedLoss | undefined
  /** Set if this run tests matchmaking instead of sessions. */
  readonly matches?: MatchPlan
  /** Set if this run tests the match clock. These outages are then its only faults. */
  readonly totalOutages?: readonly TotalOutage[]
  /** Set if this run tests presence. Its servers then fail one at a time, in this way. */
  readonly serverFailure?: ServerFailure
  /** Set if this run tests moves at the last moment. These delays are then its only faults. */
  readonly delays?: readonly Delay[]
  /** Set if this run tests a match's log. */
  readonly testsLog?: true
  /** Set if this run tests the list of lobbies. */
  readonly testsLobbyList?: true
  /** Set if this run tests chat. */
  readonly testsChat?: true
  /** Set if this run tests asynchronous matches. */
  readonly asyncMatches?: AsyncPlan
  /** Set if this run tests tasks. It says what happens when the faults end. */
  readonly taskEnding?: TaskEnding
  /** Set if this run tests liveness. It then has only these servers and their faults. */
  readonly liveness?: readonly PlannedServer[]
  /** True if the servers of a liveness run have no queues, so their players only have sessions. */
  readonly lacksQueues?: boolean
}

export interface AsyncPlan {
  /** The number of days on which the players play. */
  readonly days: number
  /** True if the players then stay away until their matches have expired from the store. */
  readonly endsWithAbsence: boolean
}

export interface MatchPlan {
  /** True if players often request a rematch. */
  readonly hasRematches?: boolean
  readonly allocatorFailureShare: number
  /** The fraction of game servers that call `ready` after the allocator has responded with 202. */
  readonly slowStartShare: number
  readonly receiverFailureShare: number
  readonly maxDurationMs: number
  /** If set, the run tests lobbies and backfill in this mode. */
  readonly openSeats?: (typeof QUEUE_MODES)[number]
  /** True if the queue can return a player to a match that they left. */
  readonly allowsRejoin?: true
  /** A period in which the allocator responds to `share` of the requests with 429. */
  readonly shortage?: { readonly atMs: number; readonly forMs: number; readonly share: number }
  /** A shutdown of the whole cluster. The run skips this time, so that reminders become due and rows expire. */
  readonly shutdown?: { readonly atMs: number; readonly forMs: number }
}

type Settings = Pick<FleetPlan, 'sessionSettings' | 'consistency' | 'retentionMs' | 'erasureIntervalMs'>

/**
 * Each kind of fault is enabled in this fraction of seeds. If a fault were always enabled, it would mask other faults.
 */
const SHARE_OF_SEEDS = 0.4
const QUIET_SEEDS = 0.05
const SHARE_WITH_LOSS = 0.35
const SHARE_OF_LOSSES_WITH_SITE = 0.6
/**
 * A site or server can be lost only during this initial fraction of the fault window. The rest leaves time for a
 * failover.
 */
const LOSS_BEFORE = 0.7
const TIMES_TO_LIVE_MS = [0, 0, 4_000, 12_000]
const RETENTIONS_MS = [0, 0, 0, 0, 0, 0, 3_000, 10_000]
const ERASURE_INTERVALS_MS = [0, 0, 0, 0, 1_000, 3_000]
const SKEWS_MS = [0, 40, 400]
const CONSISTENCIES: readonly Consistency[] = ['QUORUM', 'QUORUM', 'LOCAL_QUORUM', 'LOCAL_QUORUM', 'ONE']
const SITE_LATENCIES_MS = [0, 40, 160]
const STATEMENTS_PER_SECOND = [500, 2_000, 10_000]
const MAX_CRASHES = 10
const MAX_PASSES = 4
/** These statements are rare, so their crash points are selected four times as often as other crash points. */
const RARE_STATEMENTS: readonly StatementName[] = [
  'decide replacing start',
  'mark kept',
  'insert session',
  'read owner',
  'read regions',
  'read user page',
  'read keep-alives',
  ...ERASURE_STATEMENTS,
  ...DELETION_STATEMENTS,
]

const MATCH_SEED_INTERVAL = 4
const GUEST_SEED_INTERVAL = 4
const TARGETS_PER_MATCH_SEED = 3
/** Half of the seeds that test backfill also allow rejoins. */
const REJOIN_SEED_INTERVAL = 24
/** One in this many matchmaking seeds tests lobbies and backfill. */
const LOBBY_SEED_INTERVAL = 3
/** One in this many of the other matchmaking seeds has rematches. */
const REMATCH_SEED_INTERVAL = 5
const SHARE_WITH_SHUTDOWN = 0.4
/**
 * The outbox sweep lags by most of a fault window, so it meets due reminders under faults only after a shutdown.
 * The last two shutdowns end just before and long after the rows expire.
 */
const SHUTDOWNS_MS = [60_000, 60_000, 4 * 3_600_000, ROW_TTL_MS - 8_000, ROW_TTL_MS * 2]
const SLOW_START_SHARES = [0, 0.3, 0.8]
const RECEIVER_FAILURE_SHARES = [0, 0.3, 1]
const ALLOCATOR_FAILURE_SHARES = [0, 0.15, 0.4, 0.8]
const MAX_DURATIONS_MS = [6_000, 7_200_000, 7_200_000]

export function isMatchSeed(seed: number): boolean {
  return (seed + 1) % MATCH_SEED_INTERVAL === 0
}

/**
 * Other choices take turns by a seed's remainder, so guests with a fixed remainder would never meet some of them. Of
 * each 16 seeds, guests get one with each remainder modulo 4. Which ones they get varies at random.
 */
export function isGuestSeed(seed: number): boolean {
  const row = Math.floor(seed / GUEST_SEED_INTERVAL)
  const random = seededStream(Math.floor(row / GUEST_SEED_INTERVAL), 'guests')
  return (seed + row + integerBelow(random, GUEST_SEED_INTERVAL)) % GUEST_SEED_INTERVAL === 0
}

/** Generates the configuration and faults for a seed. */
export function randomPlan(seed: number, faultWindowMs: number): FleetPlan {
  const plan = randomSessionPlan(seed, faultWindowMs)
  return isMatchSeed(seed) ? { ...plan, ...randomMatchPlan(seed, faultWindowMs) } : plan
}

function randomMatchPlan(seed: number, faultWindowMs: number): Partial<FleetPlan> {
  const random = seededStream(seed, 'match plan')
  // Crash points are assigned to seeds round-robin. Each seed gets several crash points, because a run may never reach
  // some of them.
  const targets = Array.from({ length: TARGETS_PER_MATCH_SEED }, (_, target) => {
    const index = Math.floor(seed / MATCH_SEED_INTERVAL) * TARGETS_PER_MATCH_SEED + target
    const point = MATCH_CRASH_POINTS[index % MATCH_CRASH_POINTS.length] ?? ''
    return { atMs: (random.next() * faultWindowMs) / 4, point, passes: 0 }
  })
  const shutdown = { atMs: between(random, 0.3, 0.7) * faultWindowMs, forMs: pick(random, SHUTDOWNS_MS) }
  const shortage = {
    atMs: between(random, 0.15, 0.5) * faultWindowMs,
    forMs: between(random, 0.1, 0.8) * faultWindowMs,
    share: pick(random, [0.5, 1, 1]),
  }
  const lobbies = lobbyPlan(seed, faultWindowMs)
  return {
    sessionSettings: { policy: 'resume', ttlMs: 0 },
    retentionMs: 0,
    erasureIntervalMs: pick(random, [0, 1_500, 3_000]),
    crashes: [
      ...targets,
      ...(lobbies?.crashes ?? []),
      ...(random.next() < SHARE_OF_SEEDS ? randomCrashes(random, MATCH_CRASH_POINTS, faultWindowMs) : []),
    ],
    matches: {
      allocatorFailureShare: pick(random, ALLOCATOR_FAILURE_SHARES),
      slowStartShare: pick(random, SLOW_START_SHARES),
      receiverFailureShare: pick(random, RECEIVER_FAILURE_SHARES),
      maxDurationMs: pick(random, MAX_DURATIONS_MS),
      ...(random.next() < SHARE_OF_SEEDS && { shortage }),
      ...(random.next() < SHARE_WITH_SHUTDOWN && { shutdown }),
      ...(lobbies && { openSeats: lobbies.mode }),
      ...(lobbies && seed % REJOIN_SEED_INTERVAL >= REJOIN_SEED_INTERVAL / 2 && { allowsRejoin: true }),
      ...((seed + 1) % REMATCH_SEED_INTERVAL === 0 && !lobbies && { hasRematches: true }),
    },
  }
}

/** The modes take turns, and each mode crashes before and after each of the lobby statements in turn. */
function lobbyPlan(seed: number, faultWindowMs: number) {
  const index = (seed + 1) / MATCH_SEED_INTERVAL / LOBBY_SEED_INTERVAL
  const mode = Number.isInteger(index) ? QUEUE_MODES[index % QUEUE_MODES.length] : undefined
  if (mode === undefined) return undefined
  const random = seededStream(seed, 'lobby plan')
  const first = (2 * Math.floor(index / QUEUE_MODES.length)) % LOBBY_CRASH_POINTS.length
  const crashes = LOBBY_CRASH_POINTS.slice(first, first + 2).map((point) => ({
    atMs: (random.next() * faultWindowMs) / 4,
    point,
    passes: 0,
  }))
  return { mode, crashes }
}

function randomSessionPlan(seed: number, faultWindowMs: number): FleetPlan {
  const random = seededStream(seed, 'plan')
  const isQuiet = random.next() < QUIET_SEEDS
  const isOn = () => random.next() < SHARE_OF_SEEDS && !isQuiet
  const loss = seededStream(seed, 'loss')
  const hasLoss = loss.next() < SHARE_WITH_LOSS && !isQuiet
  const capacity = seededStream(seed, 'capacity')
  const hasStalls = capacity.next() < SHARE_OF_SEEDS && !isQuiet
  const clientsPerUser = 1 + integerBelow(random, 3)
  const target = isQuiet ? undefined : targetCrashPoint(seed)
  const settings = randomSettings(seededStream(seed, 'settings'), target)
  // The target crash point is enabled early in the run. The first server that reaches it crashes.
  const targetCrashes =
    target === undefined ? [] : [{ atMs: (random.next() * faultWindowMs) / 4, point: target, passes: 0 }]
  return {
    ...settings,
    regionCount: 2 + integerBelow(random, 2),
    clientCount: clientsPerUser * (3 + integerBelow(random, 4)),
    clientsPerUser,
    hasGuests: isGuestSeed(seed),
    skewMs: pick(random, SKEWS_MS),
    links: randomLinks(random, isOn),
    requests: shares(random, REQUEST_FAULTS, isOn, 0.06) satisfies RequestFaults,
    database: {
      decisions: shares(random, DECISION_FAULTS, isOn, 0.12),
      reads: shares(random, READ_FAULTS, isOn, 0.06),
      writes: shares(random, WRITE_FAULTS, isOn, 0.08),
      slowShare: isOn() ? 0.03 : 0,
      lag: isOn() ? { localMs: 2_000, remoteMs: 6_000 } : { localMs: 10, remoteMs: 100 },
      siteLatencyMs: pick(random, SITE_LATENCIES_MS),
      latestMs: pick(random, [4_000, 20_000]),
    },
    statementsPerSecond: pick(capacity, STATEMENTS_PER_SECOND),
    worldFaults: WORLD_FAULTS.filter((fault) => (fault === 'database stall' ? hasStalls : isOn())),
    worldFaultEveryMs: between(random, 3_000, 12_000),
    crashes: [
      ...targetCrashes,
      ...(isOn() ? randomCrashes(random, reachableCrashPoints(settings), faultWindowMs) : []),
    ],
    ...(hasLoss && { loss: randomLoss(loss, faultWindowMs) }),
  }
}

/** Even-numbered seeds select crash points round-robin, so a large enough range of seeds covers them all. */
function targetCrashPoint(seed: number): string | undefined {
  return seed % 2 === 0 ? CRASH_POINTS[(seed / 2) % CRASH_POINTS.length] : undefined
}

/** Generates random settings until it finds a combination in which the crash point is reachable. */
function randomSettings(random: RandomStream, crashPoint: string | undefined): Settings {
  for (;;) {
    const settings = {
      sessionSettings: { policy: pick(random, SESSION_POLICIES), ttlMs: pick(random, TIMES_TO_LIVE_MS) },
      consistency: pick(random, CONSISTENCIES),
      retentionMs: pick(random, RETENTIONS_MS),
      erasureIntervalMs: pick(random, ERASURE_INTERVALS_MS),
    }
    if (crashPoint === undefined || reachableCrashPoints(settings).includes(crashPoint)) return settings
  }
}

function randomLoss(random: RandomStream, faultWindowMs: number): PlannedLoss {
  const atMs = random.next() * LOSS_BEFORE * faultWindowMs
  return random.next() < SHARE_OF_LOSSES_WITH_SITE ? { atMs, site: pick(random, DATA_CENTERS) } : { atMs }
}

function randomLinks(random: RandomStream, isOn: () => boolean): LinkQuality {
  return {
    ...GOOD_LINKS,
    slowestMs: pick(random, [5, 40, 120]),
    heldUpShare: isOn() ? 0.05 : 0,
    heldUpMs: 4_000,
    lossShare: isOn() ? between(random, 0.002, 0.05) : 0,
  }
}

/** The crash points that servers can reach with these settings. */
function reachableCrashPoints({
  sessionSettings: { policy, ttlMs },
  consistency,
  retentionMs,
  erasureIntervalMs,
}: Settings): readonly string[] {
  const unreachable = [
    ...(erasureIntervalMs === 0 ? ERASURE_STATEMENTS : []),
    ...(erasureIntervalMs === 0 && retentionMs === 0 ? DELETION_STATEMENTS : []),
    ...(consistency === 'QUORUM' ? ['read owner', 'write owner', 'read list rows'] : []),
    ...(policy === 'allow' ? ['read slot', 'decide replacing start'] : ['insert session']),
    ...(ttlMs === 0 ? ['mark kept', 'read keep-alives', 'write keep-alive', 'read regions'] : []),
    ...(ttlMs === 0 && policy !== 'replace' ? ['decide replacing start'] : []),
  ]
  const isAt = (point: string, statements: readonly string[]) =>
    statements.some((name) => point.endsWith(name))
  return CRASH_POINTS.filter((point) => !isAt(point, unreachable)).flatMap((point) =>
    isAt(point, RARE_STATEMENTS) ? [point, point, point, point] : point,
  )
}

function randomCrashes(
  random: RandomStream,
  points: readonly string[],
  faultWindowMs: number,
): PlannedCrash[] {
  return Array.from({ length: 1 + integerBelow(random, MAX_CRASHES) }, () => ({
    atMs: random.next() * faultWindowMs,
    point: pick(random, points),
    passes: integerBelow(random, MAX_PASSES),
  }))
}

function shares<K extends string>(
  random: RandomStream,
  kinds: readonly K[],
  isOn: () => boolean,
  highest: number,
): Partial<Record<K, number>> {
  const drawn: Partial<Record<K, number>> = {}
  for (const kind of kinds) if (isOn()) drawn[kind] = random.next() * highest
  return drawn
}

export function pick<T>(random: RandomStream, from: readonly T[]): T {
  const picked = from[integerBelow(random, from.length)]
  if (picked === undefined) throw new RangeError('cannot pick from an empty list')
  return picked
}
