import { RealTimeGuard } from '../world/real-time-guard.ts'
import type { Counts, Violation } from '../world/trace.ts'
import { FIRST_LEASE_MS, lapsedRegions } from './database/sim-registry.ts'
import { FinalState } from './final-state.ts'
import { FleetClient } from './fleet-client.ts'
import { FleetEraser } from './fleet-eraser.ts'
import { FleetOperator } from './fleet-operator.ts'
import { randomPlan, type FleetPlan } from './fleet-plan.ts'
import { createServers, type FleetServer, type Sabotage } from './fleet-server.ts'
import { type FleetResult, FleetWorld } from './fleet-world.ts'
import { checkHistory } from './history/check-history.ts'
import { MatchFleet } from './matches/match-fleet.ts'
import { WorldFaults } from './world-faults.ts'

interface FleetOptions {
  readonly seed: number
  /** How long there are faults, in virtual time. */
  readonly seconds: number
  readonly sabotage?: Sabotage
  /** In place of what the seed draws. */
  readonly plan?: Partial<FleetPlan> | undefined
  /** Gets each line of the trace. */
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

/** After the faults: clients have their answers by then, retries included. */
const FINISH_MS = 20_000
/** Sweeps have repaired everything by then: late writes, then two passes. */
const SETTLE_MS = 26_000
/** Reads of all lists repair what they touch within this time. */
const READ_REPAIR_MS = 6_000
/** After the faults: the servers have found each other again. */
const LOSS_KNOWN_MS = 8_000
/** A server that has just started does not know the others yet. */
const OTHERS_KNOWN_MS = 6_000
const REQUEST_MS = 5_000
const STATEMENT_MS = 2_000
const CLOCK_TOLERANCE_MS = 60
/** One client of each. */
const USERS_WITH_FEEDS = 2

/**
 * The whole backend in one process and virtual time: main, regions and clients with production composition and session
 * repository on a simulated clock, network and database. First the faults of the seed are injected, then they end and
 * everything must converge; then the history of all client operations is checked. One seed always gives the same trace.
 */
export async function runFleet(options: FleetOptions): Promise<FleetReport> {
  const { seed, seconds, sabotage = {}, show } = options
  const guard = new RealTimeGuard()
  guard.watch()
  try {
    const plan = { ...randomPlan(seed, seconds * 1000), ...options.plan }
    const world = new FleetWorld(seed, plan, show)
    const fleet = plan.matches
      ? new MatchFleet(world, plan.matches, sabotage)
      : new SessionFleet(world, sabotage)
    const result = await fleet.run(seconds * 1000)
    return {
      ...result,
      seed,
      traceHash: world.trace.hash(),
      traceLength: world.trace.length,
      virtualMs: world.scheduler.nowMs,
      faults: world.injectedFaults.counts(),
      crashPoints: world.crashPointsHit.counts(),
      violations: [
        ...guard.end().map((detail) => ({ rule: 'real time or chance was used', detail })),
        ...world.errors.map((detail) => ({ rule: 'a server logged a fault of its own', detail })),
        ...result.violations,
      ],
    }
  } finally {
    guard.end()
  }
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
  /** The servers that know of the loss by then. */
  #knowLoss: ReadonlySet<string> = new Set()

  constructor(world: FleetWorld, sabotage: Sabotage) {
    const { plan } = world
    this.#world = world
    this.#servers = createServers(world, sabotage)
    this.#clients = Array.from({ length: plan.clientCount }, (_, index) => {
      const user = Math.floor(index / plan.clientsPerUser)
      const hasFeed = user < USERS_WITH_FEEDS && index % plan.clientsPerUser === 0
      return new FleetClient(world, `client-${index}`, `user-${user}`, this.#servers, hasFeed)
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

  /** Every user starts again, at servers that know of the loss: they were there when it happened. */
  async #startAgain(): Promise<void> {
    const { scheduler, lost } = this.#world
    if (!lost) return
    await scheduler.runUntil(scheduler.nowMs + LOSS_KNOWN_MS)
    const left = this.#survivors.filter(
      ({ isMain, isOld, upSinceMs }) => !isMain && !isOld && upSinceMs < lost.atMs - OTHERS_KNOWN_MS,
    )
    this.#startsAgainMs = this.#world.trueMs
    this.#knowLoss = new Set(left.map(({ name }) => name))
    for (const client of this.#clients)
      for (const server of left) void client.request({ kind: 'start' }, server)
  }

  /** Every client gets its answer. */
  async #finish(): Promise<void> {
    const { scheduler } = this.#world
    for (const client of this.#clients) void client.finish()
    await scheduler.runUntil(scheduler.nowMs + FINISH_MS)
    for (const client of this.#clients) {
      if (!client.isDone) this.#addViolation('a client waits for ever', client.name)
    }
  }

  async #settle(): Promise<void> {
    const { scheduler, database, health } = this.#world
    // Cassandra's Paxos repair completes the rounds of partitions that get no more requests.
    for (const user of database.users()) user.settle(health.sites.survivingReplicas, scheduler.nowMs)
    health.sites.repair(scheduler.nowMs)
    await scheduler.runUntil(scheduler.nowMs + SETTLE_MS)
    await this.#readAllLists()
    await this.#readAllLists()
    for (const { url } of this.#world.network.inProgress)
      this.#addViolation('a server works on a request for ever', url)
    await this.#checkMains()
  }

  /** Heartbeats go to the first main. The others know a region by the mesh, or by the first main if it is no member. */
  async #checkMains(): Promise<void> {
    const [first] = this.#servers
    const canRelay = first && !first.isOld && !first.isLost
    for (const main of this.#survivors.filter(({ isMain }) => isMain)) {
      const known = await main.availableRegions()
      const isAvailable = ({ isMain, region }: FleetServer) => !isMain && region !== this.#operator.drained
      for (const server of this.#survivors.filter(isAvailable)) {
        const isNotified = main === first || (!main.isOld && (!server.isOld || canRelay))
        if (isNotified && !known.includes(server.region))
          this.#addViolation('a main server does not know a region', `${main.name}: ${server.name}`)
      }
    }
  }

  /** Reads every list at every server. */
  async #readAllLists(): Promise<void> {
    const { scheduler } = this.#world
    const ofUsers = new Map(this.#clients.map((client) => [client.userId, client]))
    for (const server of this.#survivors) {
      for (const client of ofUsers.values()) void client.request({ kind: 'list of user' }, server)
      const [client] = this.#clients
      for (const { region } of this.#servers) void client?.request({ kind: 'active list', region }, server)
    }
    await scheduler.runUntil(scheduler.nowMs + READ_REPAIR_MS)
  }

  #addViolation(rule: string, detail: string): void {
    this.#violations.push({ rule, detail })
  }

  #report(): FleetResult {
    const { scheduler, database, plan, history, registry, lost, live, players } = this.#world
    const view = { replicas: this.#world.health.sites.survivingReplicas, nowMs: scheduler.nowMs }
    const final = new FinalState(database, plan, view, history.operations)
    const regions = this.#servers.map(({ region }) => region)
    for (const region of [this.#operator.drained, lost?.region]) {
      // Servers of earlier versions move no sessions, and may be unknown to those that do.
      const left = this.#survivors.filter(({ isOld }) => !isOld)
      if (left.every((server) => server.region === region || server.region === this.#operator.drained))
        continue
      for (const { sessionId } of final.activeIn(region))
        this.#addViolation('a drained or failed region has sessions', `${region}: ${sessionId}`)
    }
    this.#violations.push(...final.violations(this.#faults.jumpedMs))
    this.#violations.push(
      ...checkHistory({
        operations: history.operations,
        rules: plan.rules,
        final: final.sessions,
        moves: final.moves,
        stored: final.stored,
        retentionMs: plan.retentionMs,
        live,
        players,
        tolerance: {
          skewMs: plan.skewMs + CLOCK_TOLERANCE_MS,
          jumpMs: this.#faults.jumpedMs,
          mayListsLag: plan.consistency !== 'QUORUM',
          requestMs: REQUEST_MS + STATEMENT_MS,
          unavailableRegions: this.#unavailableRegions(),
          lapsedRegions: lapsedRegions(registry, regions, scheduler.nowMs),
          hasFeeds: this.#survivors.some(({ isOld }) => !isOld),
          healedMs: this.#healedMs,
          ...(lost && {
            lost: { region: lost.region, knownFromMs: this.#startsAgainMs, knownAt: this.#knowLoss },
          }),
        },
      }),
    )
    const stored = [...final.stored.values()].flat()
    return {
      operations: history.operations.length,
      answered: history.operations.filter(({ output }) => output.kind !== 'unknown').length,
      answers: this.#answers(),
      sessions: stored.length,
      deleted: stored.filter(({ deletedMs }) => deletedMs < Infinity).length,
      moves: stored.reduce((sum, { session }) => sum + session.epoch, 0),
      matchmaking: {},
      violations: this.#violations,
    }
  }

  /** Where messages are lost or late, any server may seem to be dead. */
  #unavailableRegions(): ReadonlySet<string> {
    const { plan, unavailableRegions } = this.#world
    const isReliable = plan.links.lossShare === 0 && plan.links.heldUpShare === 0
    return isReliable ? unavailableRegions : new Set(this.#servers.map(({ region }) => region))
  }

  #answers(): Counts {
    const counts: Record<string, number> = {}
    for (const { input, output } of this.#world.history.operations) {
      const outcome = output.kind === 'unknown' ? output.why : 'status' in output ? output.status : 'listed'
      const name = `${input.kind}: ${outcome}`
      counts[name] = (counts[name] ?? 0) + 1
    }
    return counts
  }
}
