import { RealTimeGuard } from '../world/real-time-guard.ts'
import type { Counts, Violation } from '#src/lab/simulator/world/trace.ts'
import { AsyncFleet } from './async/async-fleet.ts'
import { ChatFleet } from './chat/chat-fleet.ts'
import { FIRST_LEASE_MS, lapsedRegions } from './database/sim-registry.ts'
import { AFTERMATH_MS } from './fault-log.ts'
import { FinalState } from './final-state.ts'
import { FleetClient } from './fleet-client.ts'
import { FleetEraser } from './fleet-eraser.ts'
import { FleetOperator } from './fleet-operator.ts'
import { randomPlan, type FleetPlan } from './fleet-plan.ts'
import { createServers, type FleetServer, type Sabotage } from './fleet-server.ts'
import { type FleetResult, FleetWorld } from './fleet-world.ts'
import { checkHistory } from './history/check-history.ts'
import type { Operation } from './history/history.ts'
import { LivenessFleet } from './liveness/liveness-fleet.ts'
import { ListFleet } from './lobby-list/list-fleet.ts'
import { LogFleet } from './log/log-fleet.ts'
import { MatchFleet } from './matches/match-fleet.ts'
import { TaskFleet } from './tasks/task-fleet.ts'
import { DeadlineFleet } from './turns/deadline-fleet.ts'
import { PresenceFleet } from './turns/presence-fleet.ts'
import { TurnFleet } from './turns/turn-fleet.ts'
import { WorldFaults } from './world-faults.ts'
import type { FleetRule } from './rules.ts'

interface FleetOptions {
  readonly seed: number
  /** The duration of fault injection, in virtual seconds. */
  readonly seconds: number
  readonly sabotage?: Sabotage
  /** Overrides parts of the seed's random plan. */
  readonly plan?: Partial<FleetPlan> | undefined
  /** Receives each trace line. */
  readonly show?: (line: string) => void
}

export interface FleetReport extends FleetResult {
  readonly seed: number
  readonly traceHash: string
  readonly traceLength: number
  readonly virtualMs: number
  readonly faults: Counts
  readonly crashPoints: Counts
}

/** After the faults end, all client requests must complete within this time, including retries. */
const FINISH_MS = 20_000
const FINISH_STEP_MS = 2_000
/** The time allowed for delayed writes to arrive and for two repair sweeps to finish. */
const SETTLE_MS = 26_000
/** The time allowed for read repair to finish after the session lists are read. */
const READ_REPAIR_MS = 6_000
/** The time allowed for servers to rediscover each other after the faults end. */
const LOSS_KNOWN_MS = 8_000
/** The time that a newly started server needs to discover the other servers. */
const OTHERS_KNOWN_MS = 6_000
const REQUEST_MS = 5_000
const STATEMENT_MS = 2_000
const CLOCK_TOLERANCE_MS = 60
/** The number of users whose first client opens a live feed. */
const USERS_WITH_FEEDS = 2

/**
 * Runs the whole backend in one process on virtual time. The main and regional servers run production code against a
 * simulated clock, network and database.
 *
 * The run injects the seed's faults, ends them, waits for convergence, and then checks the history of all client
 * operations. The same seed always produces the same trace.
 */
export async function runFleet(options: FleetOptions): Promise<FleetReport> {
  const { seed, seconds, sabotage = {}, show } = options
  const guard = new RealTimeGuard()
  guard.watch()
  try {
    const plan = { ...randomPlan(seed, seconds * 1000), ...options.plan }
    const world = new FleetWorld(seed, plan, show)
    const result = await createFleet(world, sabotage).run(seconds * 1000)
    return {
      ...result,
      seed,
      traceHash: world.trace.hash(),
      traceLength: world.trace.length,
      virtualMs: world.scheduler.nowMs,
      faults: world.injectedFaults.counts(),
      crashPoints: world.crashPointsHit.counts(),
      violations: [
        ...guard.end().map((detail) => ({ rule: 'real time or real randomness was used', detail })),
        ...world.errors.map((detail) => ({ rule: 'a server logged an internal error', detail })),
        ...world.matches.violations(),
        ...world.falseAlarms.violations,
        ...world.guestLimits.violations,
        ...result.violations,
      ],
    }
  } finally {
    guard.end()
  }
}

function createFleet(world: FleetWorld, sabotage: Sabotage) {
  const { taskEnding, asyncMatches, testsLog, delays, serverFailure, totalOutages, matches } = world.plan
  if (world.plan.liveness) return new LivenessFleet(world, world.plan.liveness, sabotage)
  if (taskEnding) return new TaskFleet(world, taskEnding, sabotage)
  if (asyncMatches) return new AsyncFleet(world, asyncMatches, sabotage)
  if (testsLog) return new LogFleet(world, sabotage)
  if (world.plan.testsLobbyList) return new ListFleet(world, sabotage)
  if (world.plan.testsChat) return new ChatFleet(world, sabotage)
  if (delays) return new DeadlineFleet(world, delays, sabotage)
  if (serverFailure) return new PresenceFleet(world, serverFailure, sabotage)
  if (totalOutages) return new TurnFleet(world, totalOutages, sabotage)
  return matches ? new MatchFleet(world, matches, sabotage) : new SessionFleet(world, sabotage)
}

class SessionFleet {
  readonly #world: FleetWorld
  readonly #servers: readonly FleetServer[]
  readonly #clients: readonly FleetClient[]
  readonly #operator: FleetOperator
  readonly #eraser: FleetEraser
  readonly #faults: WorldFaults
  readonly #violations: Violation[] = []
  #healedMs = Infinity
  #startsAgainMs = Infinity
  /** The servers that must have detected the lost region by `#startsAgainMs`. */
  #serversAwareOfLoss: ReadonlySet<string> = new Set()

  constructor(world: FleetWorld, sabotage: Sabotage) {
    const { plan } = world
    this.#world = world
    this.#servers = createServers(world, sabotage)
    this.#clients = Array.from({ length: plan.clientCount }, (_, index) => {
      const user = Math.floor(index / plan.clientsPerUser)
      const hasFeed = user < USERS_WITH_FEEDS && index % plan.clientsPerUser === 0
      const role = hasFeed ? 'player with a feed' : 'player'
      return new FleetClient(world, `client-${index}`, `user-${user}`, this.#servers, role)
    })
    this.#operator = new FleetOperator(world, this.#servers)
    this.#eraser = new FleetEraser(world, this.#servers, [
      ...new Set(this.#clients.map(({ userId }) => userId)),
    ])
    this.#faults = new WorldFaults(
      world,
      this.#servers,
      this.#clients.flatMap(({ live }) => live ?? []),
    )
  }

  async run(faultWindowMs: number): Promise<FleetResult> {
    const { scheduler } = this.#world
    for (const server of this.#servers) server.start()
    for (const client of this.#clients) client.play()
    scheduler.after(FIRST_LEASE_MS, () => this.#operator.begin())
    this.#eraser.begin()
    this.#faults.begin()
    await scheduler.runUntil(faultWindowMs)
    this.#faults.heal()
    this.#healedMs = this.#world.trueMs
    this.#operator.finish()
    this.#eraser.finish()
    for (const client of this.#clients) void client.finish()
    await this.#startAgain()
    await this.#finish()
    await this.#settle()
    return this.#report()
  }

  get #survivors(): FleetServer[] {
    return this.#servers.filter(({ isLost }) => !isLost)
  }

  /**
   * Sends a new start request for every user. The requests go only to servers that were running when the region was
   * lost, because those servers must have detected the loss.
   */
  async #startAgain(): Promise<void> {
    const { scheduler, lost } = this.#world
    if (!lost) return
    await scheduler.runUntil(scheduler.nowMs + LOSS_KNOWN_MS)
    const left = this.#survivors.filter(
      ({ isMain, upSinceMs }) => !isMain && upSinceMs < lost.atMs - OTHERS_KNOWN_MS,
    )
    this.#startsAgainMs = this.#world.trueMs
    this.#serversAwareOfLoss = new Set(left.map(({ name }) => name))
    for (const client of this.#clients)
      for (const server of left) void client.request({ kind: 'start' }, server)
  }

  /** Checks that every client's last request completes, and waits until the last delayed write has arrived. */
  async #finish(): Promise<void> {
    const { scheduler, plan } = this.#world
    for (const client of this.#clients) void client.finish()
    const endMs = scheduler.nowMs + FINISH_MS
    const isOver = () =>
      this.#world.trueMs >= this.#healedMs + plan.database.latestMs &&
      this.#clients.every(({ isDone }) => isDone)
    do await scheduler.runUntil(scheduler.nowMs + FINISH_STEP_MS)
    while (scheduler.nowMs < endMs && !isOver())
    for (const client of this.#clients) {
      if (!client.isDone) this.#addViolation('a client request never completed', client.name)
    }
  }

  async #settle(): Promise<void> {
    const { scheduler, database, health } = this.#world
    // Complete unfinished Paxos rounds. In Cassandra, Paxos repair does this for idle partitions.
    for (const user of database.users()) user.settle(health.sites.survivingReplicas, scheduler.nowMs)
    health.sites.repair(scheduler.nowMs)
    await scheduler.runUntil(scheduler.nowMs + SETTLE_MS)
    await this.#readAllLists()
    for (const { output, server } of await this.#readAllLists())
      if (output.kind === 'unknown')
        this.#addViolation('a request failed long after the faults ended', `${server}: ${output.why}`)
    for (const { url } of this.#world.network.inProgress)
      this.#addViolation('a server never finished handling a request', url)
    await this.#checkMains()
  }

  /**
   * Checks that each main server has discovered every region. Regions send heartbeats only to the first main server.
   * The other main servers discover a region through the mesh.
   */
  async #checkMains(): Promise<void> {
    for (const main of this.#survivors.filter(({ isMain }) => isMain)) {
      const known = await main.availableRegions()
      const isAvailable = ({ isMain, region }: FleetServer) => !isMain && region !== this.#operator.drained
      for (const server of this.#survivors.filter(isAvailable)) {
        if (!known.includes(server.region))
          this.#addViolation('a main server has not discovered a region', `${main.name}: ${server.name}`)
      }
    }
  }

  /** Reads every session list from every server, to trigger read repair. */
  async #readAllLists(): Promise<readonly Operation[]> {
    const { scheduler, history } = this.#world
    const earlier = history.operations.length
    const ofUsers = new Map(this.#clients.map((client) => [client.userId, client]))
    for (const server of this.#survivors) {
      for (const client of ofUsers.values()) void client.request({ kind: 'user list' }, server)
      const [client] = this.#clients
      for (const { region } of this.#servers) void client?.request({ kind: 'active list', region }, server)
    }
    await scheduler.runUntil(scheduler.nowMs + READ_REPAIR_MS)
    return history.operations.slice(earlier)
  }

  #addViolation(rule: FleetRule, detail: string): void {
    this.#violations.push({ rule, detail })
  }

  #report(): FleetResult {
    const { scheduler, database, plan, history, registry, lost, live, players, faultLog, falseAlarms } =
      this.#world
    const skewMs = plan.skewMs + CLOCK_TOLERANCE_MS
    const view = { replicas: this.#world.health.sites.survivingReplicas, nowMs: scheduler.nowMs }
    const final = new FinalState(database, plan, view, history.operations)
    const regions = this.#servers.map(({ region }) => region)
    for (const region of [this.#operator.drained, lost?.region]) {
      if (
        this.#survivors.every(
          (server) => server.region === region || server.region === this.#operator.drained,
        )
      )
        continue
      for (const { sessionId } of final.activeIn(region))
        this.#addViolation('a drained or failed region still has active sessions', `${region}: ${sessionId}`)
    }
    this.#violations.push(...final.violations())
    this.#violations.push(
      ...checkHistory({
        operations: history.operations,
        sessionSettings: plan.sessionSettings,
        final: final.sessions,
        relocations: final.relocations,
        stored: final.stored,
        retentionMs: plan.retentionMs,
        live,
        players: players.states(view),
        tolerance: {
          skewMs,
          mayListsLag: plan.consistency !== 'QUORUM',
          requestMs: REQUEST_MS + STATEMENT_MS,
          unavailableRegions: (atMs) => faultLog.unavailableRegions(atMs - AFTERMATH_MS, atMs + skewMs),
          lapsedRegions: lapsedRegions(registry, regions, scheduler.nowMs).union(
            falseAlarms.unhealthyRegions,
          ),
          healedMs: this.#healedMs,
          ...(lost && {
            lost: {
              region: lost.region,
              knownFromMs: this.#startsAgainMs,
              knownAt: this.#serversAwareOfLoss,
            },
          }),
        },
      }),
    )
    const stored = [...final.stored.values()].flat()
    return {
      operations: history.operations.length,
      responded: history.operations.filter(({ output }) => output.kind !== 'unknown').length,
      responses: this.#countResponses(),
      sessions: stored.length,
      deleted: stored.filter(({ deletedMs }) => deletedMs < Infinity).length,
      relocations: stored.reduce((sum, { session }) => sum + session.epoch, 0),
      matchmaking: {},
      violations: this.#violations,
    }
  }

  #countResponses(): Counts {
    const counts: Record<string, number> = {}
    for (const { input, output } of this.#world.history.operations) {
      const outcome = output.kind === 'unknown' ? output.why : 'status' in output ? output.status : 'listed'
      const name = `${input.kind}: ${outcome}`
      counts[name] = (counts[name] ?? 0) + 1
    }
    return counts
  }
}
