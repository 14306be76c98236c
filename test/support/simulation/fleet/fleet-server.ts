import { type AppDeps, createApp } from '#src/backend/app.ts'
import { setInitialTime } from '#src/backend/regions/health/clock-check.ts'
import { between, type RandomStream } from '#src/base/rng.ts'
import type { Runtime } from '#src/base/runtime-port.ts'
import type { PlayerStore } from '#src/backend/players/player-store.ts'
import type { OpenMesh } from '#src/backend/regions/discovery/mesh-port.ts'
import type { RegionClient } from '#src/backend/regions/ports.ts'
import type { ServerRegistry } from '#src/backend/regions/discovery/server-registry.ts'
import { type ComposedServer, composeServer } from '#src/backend/wiring/compose-server.ts'
import type { ComposeDeps } from '#src/backend/wiring/deps.ts'
import type { Allocator, MatchStore, WebhookClient } from '#src/backend/matches/ports.ts'
import type { OnTask } from '#src/backend/matches/tasks/on-task.ts'
import type { Queues } from '#src/backend/matchmaking/queue.ts'
import type { RegionalConfig, ServerConfig } from '#src/backend/config/server-config.ts'
import { openMeshNode } from '#src/backend/startup/mesh-node.ts'
import type { Metrics } from '#src/backend/telemetry/metrics.ts'
import type { SessionStore } from '#src/backend/sessions/ports.ts'
import type { SessionSettings } from '#src/backend/sessions/session.ts'
import type { SweepOptions } from '#src/backend/storage/cassandra/sessions/repair.ts'
import { SessionRepository } from '#src/backend/storage/cassandra/sessions/session-repository.ts'
import type { TablePort } from '#src/backend/storage/cassandra/sessions/table-port.ts'
import { SimClock } from '../world/sim-clock.ts'
import { acceptSimSocket, serveInMemory, type SimHttpServer } from '../world/sim-http.ts'
import { SimProcess, simRuntime } from '../world/sim-process.ts'
import { readRegistry, SimServerRegistry } from './database/sim-registry.ts'
import type { SimDatabase } from './database/sim-database.ts'
import { SimMatchStore } from './database/sim-matches.ts'
import { CassandraPlayerStore } from '#src/backend/storage/cassandra/players/player-store.ts'
import { SimPlayerTables } from './database/sim-players.ts'
import type { DataCenter } from './database/sites.ts'
import { Coordinator } from './database/coordinator.ts'
import { SimTables } from './database/sim-tables.ts'
import { StoreLink } from './database/store-link.ts'
import { CLUSTER_CREDENTIALS, type FleetWorld } from './fleet-world.ts'
import { guestTokens } from './guests.ts'

interface ServerLocation {
  readonly name: string
  readonly region: string
  readonly dc: DataCenter
  /** Absent for a main server. */
  readonly mainUrl?: string
}

/** The queues, the allocator, the webhook receiver and the hook that a game studio provides for matchmaking. */
export interface Studio {
  readonly queues: Queues
  /** Returns an allocator client for the given server process. */
  allocator(simProcess: SimProcess): Allocator
  webhooks(simProcess: SimProcess): WebhookClient
  onTask?(runtime: Runtime): OnTask
}

export const NO_STUDIO: Studio = {
  queues: new Map(),
  allocator: () => ({ allocate: () => Promise.reject(new Error('no queue has an allocator')) }),
  webhooks: () => ({ send: () => Promise.reject(new Error('no queue has a webhook')) }),
}

/**
 * The site of each region. The main servers run in dc1 and dc2. The first region is in dc3, so every site has a server.
 */
const REGION_SITES: readonly DataCenter[] = ['dc3', 'dc2', 'dc1']
/** Sweeps run often enough to repair all damage from faults before a run ends. */
const FAST_SWEEP: SweepOptions = { pageSize: 100, concurrency: 8, pauseMs: 100, passIntervalMs: 8_000 }
/** About one pass per server in a liveness run, which would otherwise spend much of its time on sweeps. */
const RARE_SWEEP: SweepOptions = { ...FAST_SWEEP, passIntervalMs: 90_000 }
const SHORTEST_DOWNTIME_MS = 50
const LONGEST_DOWNTIME_MS = 5_000
const SLOWEST_CLOCK = 0.9998
const FASTEST_CLOCK = 1.0002
const PORT = 8080
const MESH_PORT = 7946
/**
 * The maximum duration of an event loop turn under load.
 */
const LONGEST_TURN_MS = 60

interface RegionListBody {
  readonly regions: readonly { readonly region: string; readonly status: string }[]
}

interface Running {
  readonly simProcess: SimProcess
  readonly runtime: Runtime
  readonly composed: ComposedServer
  readonly http: SimHttpServer
  readonly repository: SessionRepository
  isStopping: boolean
}

export function serverOrigin(name: string): string {
  return `http://${name}:${PORT}`
}

/** Returns two main servers, followed by the plan's regional servers. */
export function createServers(world: FleetWorld, sabotage: Sabotage, studio = NO_STUDIO): FleetServer[] {
  const create = (location: ServerLocation) => new FleetServer(world, location, sabotage, studio)
  const main = create({ name: 'main', region: 'main', dc: 'dc1' })
  const regions = REGION_SITES.slice(0, world.plan.regionCount).map((dc, index) =>
    create({ name: `region${index}`, region: `region${index}`, dc, mainUrl: main.origin }),
  )
  return [main, create({ name: 'main2', region: 'main', dc: 'dc2' }), ...regions]
}

/** One server on its own machine. If the server's process dies, it restarts automatically. */
export class FleetServer {
  readonly name: string
  readonly origin: string
  readonly clock: SimClock
  readonly storeLink = new StoreLink()
  readonly #world: FleetWorld
  readonly #location: ServerLocation
  readonly #sabotage: Sabotage
  readonly #studio: Studio
  readonly #random: RandomStream
  #running: Running | undefined
  #incarnations = 0
  #isLost = false
  #isOff = false
  #endDowntime = () => {}
  upSinceMs = 0
  longestTurnMs = LONGEST_TURN_MS

  constructor(world: FleetWorld, location: ServerLocation, sabotage: Sabotage, studio: Studio) {
    this.name = location.name
    this.origin = serverOrigin(location.name)
    this.#world = world
    this.#location = location
    this.#sabotage = sabotage
    this.#studio = studio
    this.#random = world.random(`machine ${location.name}`)
    const { skewMs } = world.plan
    const offsetMs = between(this.#random, -skewMs, skewMs)
    this.clock = new SimClock(world.scheduler, offsetMs, between(this.#random, SLOWEST_CLOCK, FASTEST_CLOCK))
  }

  get isMain(): boolean {
    return this.#location.mainUrl === undefined
  }

  get region(): string {
    return this.#location.region
  }

  get dc(): DataCenter {
    return this.#location.dc
  }

  get isLost(): boolean {
    return this.#isLost
  }

  get simProcess(): SimProcess | undefined {
    return this.#running?.simProcess
  }

  /** How far the server's time is ahead of the store's clock. It is zero while the server is down. */
  get timeErrorMs(): number {
    return this.#running ? this.#running.runtime.wallNowMs() - this.#storeNowMs() : 0
  }

  /** Destroys the machine, so the server never restarts. */
  lose(): void {
    this.#isLost = true
    this.#running?.simProcess.kill()
  }

  /** Kills the server, which then stays down until `start` is called. */
  powerOff(): void {
    this.#isOff = true
    this.#running?.simProcess.kill()
  }

  start(): void {
    const world = this.#world
    if (this.#isLost) return
    this.#isOff = false
    this.#endDowntime()
    const simProcess = new SimProcess(this.name, world.scheduler, this.#incarnations++)
    this.upSinceMs = world.scheduler.nowMs
    const running = this.#compose(simProcess)
    this.#running = running
    world.trace.add(this.name, `starts ${simProcess.id}`)
    simProcess.onDeath(() => {
      world.trace.add(this.name, 'dies')
      this.#endDowntime = world.faultLog.begin('unreachable', [this])
      this.#running = undefined
      if (this.#isOff) return
      const downMs = between(this.#random, SHORTEST_DOWNTIME_MS, LONGEST_DOWNTIME_MS)
      world.scheduler.after(downMs, () => this.start())
    })
    world.network.listen(this.origin, simProcess, running.http)
    running.repository.run()
    running.composed.start()
  }

  /** Returns the regions to which this main server would forward start requests. */
  async availableRegions(): Promise<readonly string[]> {
    const response = await this.#running?.http.handle({
      method: 'GET',
      target: '/api/regions',
      headers: { host: this.name, ...this.#world.operatorHeaders },
    })
    const { regions }: RegionListBody = JSON.parse(String(response?.body))
    return regions.flatMap(({ region, status }) => (status === 'available' ? region : []))
  }

  /** Shuts down gracefully, as on SIGTERM. */
  async stop(): Promise<void> {
    const running = this.#running
    if (!running || running.isStopping) return
    running.isStopping = true
    running.simProcess.onDeath(this.#world.faultLog.begin('unreachable', [this]))
    this.#world.network.stopListening(this.origin)
    await running.composed.stop()
    await running.repository.close()
    running.simProcess.kill()
  }

  #compose(simProcess: SimProcess): Running {
    const { scheduler, seed, plan, database, health, crashes, injectedFaults, network } = this.#world
    const healthy = busy(simRuntime({ scheduler: simProcess, seed, simProcess, clock: this.clock }), this)
    const runtime = this.#sabotage.runtime?.(healthy) ?? healthy
    this.#setInitialTime(runtime)
    const log = this.#world.logger(this.name)
    const server = { name: this.name, runtime, sessionSettings: plan.sessionSettings, database }
    const random = this.#world.random(`statements of ${simProcess.id}`)
    const { dc } = this.#location
    const connection = {
      health,
      scheduler,
      simProcess,
      dc,
      link: this.storeLink,
      consistency: plan.consistency,
      random,
      crashes,
      injectedFaults,
      trace: this.#world.trace,
    }
    const tables = new SimTables(database, plan.consistency, new Coordinator(connection))
    const matches = new SimMatchStore({
      ...connection,
      tables: this.#world.matches,
      clock: { wallMs: () => runtime.wallNowMs() },
    })
    const allocator = this.#studio.allocator(simProcess)
    const webhooks = this.#studio.webhooks(simProcess)
    const repository = new SessionRepository({
      tables: this.#sabotage.tables?.(tables, server) ?? tables,
      sessionSettings: plan.sessionSettings,
      runtime,
      events: noMetrics,
      log,
      sweep: plan.liveness ? RARE_SWEEP : FAST_SWEEP,
    })
    const client = network.client(simProcess)
    const address = `${this.name}:${MESH_PORT}`
    const { mesh, registry: table } = this.#world
    const registry = new SimServerRegistry({
      ...connection,
      table,
      storeNowMs: () => this.#storeNowMs(),
      clockErrorMs: () => this.#world.storeClockErrorMs,
    })
    const playerTables = new SimPlayerTables(
      this.#world.players,
      plan.consistency,
      new Coordinator(connection),
    )
    const players = new CassandraPlayerStore({ tables: playerTables, runtime, log })
    const reportDiscard = (kind: string) => log.error('a server discarded data of its own version', { kind })
    const openMesh: OpenMesh = (events) =>
      openMeshNode({
        addresses: { listen: address, advertise: address },
        httpPort: PORT,
        events: mesh.withRepeats(events, simProcess),
        reportDiscard,
        log,
        overrides: mesh.overrides(address, simProcess, runtime),
      })
    const deps: ComposeDeps = {
      matchmaking: {
        queues: this.#studio.queues,
        store: this.#sabotage.matches?.(matches, server) ?? matches,
        allocator: this.#sabotage.allocator?.(allocator, server) ?? allocator,
        webhooks: this.#sabotage.webhooks?.(webhooks, server) ?? webhooks,
        onTask: this.#studio.onTask?.(runtime),
        tokenKey: 'simulated',
      },
      config: this.#config(),
      version: 'simulated',
      generation: 0,
      runtime,
      log,
      store: this.#sabotage.store?.(repository, server) ?? repository,
      players: this.#sabotage.players?.(players, server) ?? players,
      client: this.#sabotage.client?.(client, server) ?? client,
      registry: this.#sabotage.registry?.(registry, server) ?? registry,
      openMesh: this.#sabotage.mesh?.(openMesh, server) ?? openMesh,
      detectPublicUrl: async () => this.origin,
      metrics: {
        ...noMetrics,
        observe: (gauges) => this.#world.falseAlarms.watch(this, simProcess, gauges.health),
      },
      reportDiscard,
      acceptWebSocket: acceptSimSocket,
      credentials: CLUSTER_CREDENTIALS,
      ...(plan.hasGuests && { playerTokens: guestTokens(runtime) }),
      isStopping: () => this.#running?.isStopping ?? false,
    }
    const composed = composeServer(deps)
    const appDeps = this.#sabotage.app?.(composed.appDeps, server) ?? composed.appDeps
    const app = serveInMemory(createApp(appDeps))
    const http = plan.hasGuests ? this.#world.guestLimits.watch(this, appDeps, app) : app
    return {
      simProcess,
      runtime,
      repository,
      composed,
      http: this.#sabotage.http?.(http, server) ?? http,
      isStopping: false,
    }
  }

  /**
   * Servers follow the store's clock, so each one misreads it by its machine's skew. They would otherwise have no skew.
   */
  #storeNowMs(): number {
    return this.clock.wallMs() - this.clock.errorMs + this.#world.storeClockErrorMs
  }

  /** A real server does this while it opens the store, which takes no time in the simulation. */
  #setInitialTime(runtime: Runtime): void {
    const { registry, scheduler } = this.#world
    const store = { leadMs: this.#storeNowMs() - runtime.wallNowMs(), errorMs: 0 }
    setInitialTime(runtime, store, readRegistry(registry, scheduler.nowMs + this.#world.storeClockErrorMs))
  }

  #config(): ServerConfig {
    const { region, mainUrl } = this.#location
    const { sessionSettings, retentionMs } = this.#world.plan
    const common = { ...COMMON_CONFIG, region, sessionSettings, retentionMs }
    if (mainUrl === undefined) return { ...common, role: 'main' }
    return { ...common, role: 'regional', mainServerUrl: mainUrl } satisfies RegionalConfig
  }
}

function busy(runtime: Runtime, server: FleetServer): Runtime {
  const random = runtime.random('turns')
  const turnMs = () => between(random, 0, server.longestTurnMs)
  return { ...runtime, sleep: (ms, signal) => runtime.sleep(ms === 0 ? turnMs() : ms, signal) }
}

const COMMON_CONFIG = {
  instance: 'default',
  host: 'localhost',
  port: PORT,
  allowedHosts: [],
  registerIntervalMs: 2_000,
  requestTimeoutMs: 5_000,
  storageWaitMs: 15_000,
  shutdownTimeoutMs: 5_000,
  storage: { kind: 'embedded', dataDir: 'virtual' },
  placementPolicy: 'round-robin',
  failoverAfterMs: 6_000,
  relocationsPerSecond: 50,
  maxWebSockets: 20_000,
  mainAcceptsSessions: true,
  allowsGuests: false,
  trustedProxies: 0,
  scoreWriters: 'players',
  logLevel: 'debug',
  getSecrets: () => ({}),
} as const satisfies Partial<ServerConfig>

const noMetrics: Metrics = {
  requestFinished: () => {},
  sessionStarted: () => {},
  sessionExited: () => {},
  sessionReplaced: () => {},
  sessionRelocated: () => {},
  sessionExpired: () => {},
  startForwarded: () => {},
  breakerChanged: () => {},
  changeEventDropped: () => {},
  limitReached: () => {},
  dataDiscarded: () => {},
  storeOperationFinished: () => {},
  observe: () => {},
  text: async () => ({ contentType: 'text/plain', text: '' }),
}

export interface SabotagedServer {
  readonly name: string
  readonly runtime: Runtime
  readonly sessionSettings: SessionSettings
  readonly database: SimDatabase
}

/** Wrappers that plant a bug in a server's dependencies. */
export interface Sabotage {
  runtime?(runtime: Runtime): Runtime
  tables?(tables: SimTables, server: SabotagedServer): TablePort
  store?(store: SessionStore, server: SabotagedServer): SessionStore
  client?(client: RegionClient, server: SabotagedServer): RegionClient
  players?(players: PlayerStore, server: SabotagedServer): PlayerStore
  matches?(store: MatchStore, server: SabotagedServer): MatchStore
  allocator?(allocator: Allocator, server: SabotagedServer): Allocator
  webhooks?(webhooks: WebhookClient, server: SabotagedServer): WebhookClient
  registry?(registry: ServerRegistry, server: SabotagedServer): ServerRegistry
  mesh?(openMesh: OpenMesh, server: SabotagedServer): OpenMesh
  app?(deps: AppDeps, server: SabotagedServer): AppDeps
  http?(http: SimHttpServer, server: SabotagedServer): SimHttpServer
}
