import { between, integerBelow, type RandomStream } from '#src/base/rng.ts'
import { testQueues } from '#support/memory-matches.ts'
import { pick } from '../fleet-plan.ts'
import { FleetServer, NO_STUDIO, type Sabotage, serverOrigin, type Studio } from '../fleet-server.ts'
import { type FleetResult, type FleetWorld, matchResult } from '../fleet-world.ts'
import { sizedRules } from '../guests.ts'
import { ClusterTime } from './cluster-time.ts'
import { FailoverClient } from './failover-client.ts'
import { startWithFault } from './lasting-faults.ts'
import { type Game, LivenessHistory, type Role } from './liveness-history.ts'
import { LivenessPlayer, type PlayerOptions } from './liveness-player.ts'
import { type Action, LIVENESS_RULES } from './liveness-rules.ts'
import {
  CLOCK_FAULTS,
  CLUSTER_FAULTS,
  describeServers,
  hasFault,
  INTERRUPTIONS,
  lastChangeMs,
  MESH_FAULTS,
  type PlannedServer,
  STORE_LOSSES,
} from './planned-server.ts'

const STARTUP_MS = 6_000
/** New players arrive until well after the last fault has begun, and a failed server's lease has expired. */
const LAST_ARRIVAL_MS = 75_000
const ARRIVAL_INTERVAL_MS = 5_000
/** A server counts as healthy this long after an interruption. */
const RECOVERY_MS = 20_000
const LONGEST_TASK_MS = 2_000
const MAX_MOVES = 5

/** Keeps starting games at the healthy servers, while the faults of the other servers never end. */
export class LivenessFleet {
  readonly #world: FleetWorld
  readonly #servers: readonly PlannedServer[]
  readonly #sabotage: Sabotage
  readonly #random: RandomStream
  readonly #history: LivenessHistory
  readonly #time: ClusterTime
  readonly #machines = new Map<string, FleetServer>()
  readonly #prober: FailoverClient<never>

  constructor(world: FleetWorld, servers: readonly PlannedServer[], sabotage: Sabotage) {
    this.#world = world
    this.#servers = servers
    this.#sabotage = sabotage
    this.#random = world.random('games')
    const faults = servers.flatMap(({ fault }) => fault ?? [])
    this.#time = new ClusterTime(faults)
    this.#history = new LivenessHistory(world, faults, this.#time)
    this.#prober = new FailoverClient(world, 'prober', [])
  }

  async run(): Promise<FleetResult> {
    const { scheduler, trace } = this.#world
    const history = this.#history
    trace.add('world', describeServers(this.#servers))
    this.#startServers()
    await scheduler.runUntil(STARTUP_MS)

    // These players only stay connected, for longer than the short TTL.
    for (const { name } of this.#healthy)
      void this.#player({ userId: `idle-at-${name}`, origins: [serverOrigin(name)] }).connect()
    for (const server of this.#servers) this.#waitForDisconnect(server)

    const lastArrivalMs = Math.max(LAST_ARRIVAL_MS, this.#time.rightAgainAtMs + 2 * ARRIVAL_INTERVAL_MS)
    for (let round = 1; scheduler.nowMs < lastArrivalMs || history.hasOpenDuties; round++) {
      if (scheduler.nowMs < lastArrivalMs && !this.#time.isSuspended(scheduler.nowMs)) {
        void this.#playGame(round)
        this.#startThroughMains(round)
      }
      for (const server of this.#healthy) void this.#probe(server)
      await scheduler.runUntil(scheduler.nowMs + between(this.#random, 0.5, 1.5) * ARRIVAL_INTERVAL_MS)
      history.checkLimits()
    }

    const fulfilled = history.fulfilled.counts()
    return matchResult(fulfilled['move'] ?? 0, history.violations, fulfilled)
  }

  /** The servers that are healthy now, and stay healthy. */
  get #healthy(): PlannedServer[] {
    const { nowMs } = this.#world.scheduler
    return this.#servers.filter((server) => {
      const { fault } = server
      if (!fault) return true
      if (hasFault(server, INTERRUPTIONS)) return nowMs >= lastChangeMs(fault) + RECOVERY_MS

      const isUp = fault.onset !== 'from a restart' || nowMs >= fault.atMs + STARTUP_MS
      return isUp && hasFault(server, [...CLOCK_FAULTS, ...CLUSTER_FAULTS])
    })
  }

  #startServers(): void {
    const studio = this.#world.plan.lacksQueues ? NO_STUDIO : this.#studio()
    for (const { fault, ...location } of this.#servers) {
      const main = location.region !== 'main' && { mainUrl: serverOrigin('main') }
      const server = new FleetServer(this.#world, { ...location, ...main }, this.#sabotage, studio)
      this.#machines.set(server.name, server)
      if (fault) startWithFault(this.#world, server, fault)
      else server.start()
    }
  }

  #studio(): Studio {
    const queue = { ...sizedRules(this.#world, LIVENESS_RULES), webhook: 'http://studio' }
    return {
      ...NO_STUDIO,
      queues: testQueues({ ...queue, name: 'live' }, { ...queue, name: 'async', isAsync: true }),
      webhooks: (simProcess) => ({
        send: async (_url, _id, body) => {
          this.#world.trace.add(simProcess.name, `calls the webhook ${body}`)
          this.#history.recordWebhook(JSON.parse(body))
        },
      }),
      onTask: (runtime) => async (): Promise<Action> => {
        await runtime.sleep(between(runtime.random('hook'), 0, LONGEST_TASK_MS))
        return { sentAtMs: this.#world.scheduler.nowMs }
      },
    }
  }

  /** A server that loses the store must send its players elsewhere. Their sockets still work, so they would stay. */
  #waitForDisconnect(server: PlannedServer): void {
    const { name, fault } = server
    if (fault?.onset !== 'while running' || !hasFault(server, STORE_LOSSES)) return
    if (!this.#canNoticeFault(server)) return

    const player = this.#player({ userId: `stranded-at-${name}`, origins: [serverOrigin(name)] })
    void player.waitForDisconnect(fault.atMs)
  }

  /** A server that is cut off notices that only by the silence of other regions. */
  #canNoticeFault({ region, fault }: PlannedServer): boolean {
    return fault?.name !== 'cut off' || this.#servers.some((other) => other.region !== region)
  }

  async #playGame(round: number): Promise<void> {
    const random = this.#random
    const healthy = this.#healthy.map(({ name }) => name)
    const home = pick(random, healthy)
    const away = pick(random, healthy.length > 1 ? healthy.filter((name) => name !== home) : healthy)
    const role = pick(random, this.#opponentRoles())
    const faulty = this.#servers.filter(({ fault }) => fault)
    const visited = role === 'settled' ? away : pick(random, faulty).name

    const game: Game = {
      name: `game${round}`,
      queue: pick(random, ['live', 'live', 'async'] as const),
      userIds: [`${round}a-settled-at-${home}`, `${round}b-${role}-at-${visited}`],
      opponentRole: role,
      taskTurn: 1 + integerBelow(random, MAX_MOVES),
      idleTurn: 1 + integerBelow(random, MAX_MOVES + 1),
      isAttended: random.next() < 0.5,
    }
    this.#history.addGame(game)

    const route = role === 'roaming' ? new Set([visited, ...this.#servers.map(({ name }) => name)]) : [away]
    const target = role === 'hostile' ? serverOrigin(visited) : undefined
    const players = [
      this.#player({ game, userId: game.userIds[0], origins: [serverOrigin(home)] }),
      this.#player({ game, userId: game.userIds[1], origins: Array.from(route, serverOrigin), target }),
    ]
    await Promise.all(players.map((player) => player.connect()))
    if (this.#world.plan.lacksQueues) return
    for (const player of players) void player.play(game)
  }

  #opponentRoles(): Role[] {
    const healthyCount = this.#servers.filter(
      (server) => !server.fault || hasFault(server, CLUSTER_FAULTS),
    ).length
    if (healthyCount === this.#servers.length) return ['settled']

    // With one healthy server, both sides of a broken mesh look alike, so neither knows to send its players away.
    const isAmbiguous = healthyCount === 1 && this.#servers.some((server) => hasFault(server, MESH_FAULTS))
    return ['settled', 'settled', 'hostile', isAmbiguous ? 'settled' : 'roaming']
  }

  /** A main server places these sessions in any region. It must do so even after it has lost the store. */
  #startThroughMains(round: number): void {
    const hasHealthyRegion = this.#servers.some(({ region, fault }) => region !== 'main' && !fault)

    for (const server of this.#servers.filter(({ region }) => region === 'main')) {
      const { name, fault } = server
      const player = this.#player({ userId: `${round}-through-${name}`, origins: [serverOrigin(name)] })
      if (this.#healthy.includes(server)) void player.start()
      else if (hasHealthyRegion && fault?.name === 'no store' && fault.onset === 'while running')
        void player.start('forwarded start')
    }
  }

  async #probe(server: PlannedServer): Promise<void> {
    const { name, fault } = server
    const { scheduler } = this.#world
    const sentAtMs = scheduler.nowMs
    this.#history.recordTime(server, this.#machines.get(name)?.timeErrorMs ?? 0)

    const response = await this.#prober.sendOnce(serverOrigin(name), { method: 'GET', path: '/ready' })
    if (response?.status !== 200 && !this.#time.isSuspended(sentAtMs, scheduler.nowMs))
      this.#history.recordUnready(name, fault !== undefined, response?.body ?? 'no response')
  }

  #player(options: PlayerOptions): LivenessPlayer {
    return new LivenessPlayer(this.#world, this.#history, options)
  }
}
