import type { Logger } from '../../base/logger-port.ts'
import type { Runtime } from '../../base/runtime-port.ts'
import { Access, type AccessDeps } from '../auth/access.ts'
import type { Credentials } from '../auth/cluster-credentials.ts'
import type { PlayerTokens } from '../auth/player-tokens.ts'
import { LoadShedder } from '../../platform/http/middleware/load-shedding.ts'
import { ClusterObserver } from '../console/cluster-observer.ts'
import { SessionAudit } from '../console/session-audit.ts'
import { SessionSample } from '../console/session-sample.ts'
import { ClusterStats } from '../console/cluster-stats.ts'
import { StoreMonitor, type StoreInfo } from '../console/store-monitor.ts'
import { TrafficRecorder } from '../console/traffic-recorder.ts'
import { ConsoleFeeds, type Demo } from '../console/console-feeds.ts'
import { LiveFeeds } from '../live/live-feeds.ts'
import { ChangePublisher, dispatchChanges } from '../live/change-events.ts'
import { PlayerRateLimiter } from '../auth/player-rate-limiter.ts'
import { gameRegionsView } from '../api/views.ts'
import type { AppDeps, RegionDirectory } from '../api/ports.ts'
import { PlayerService } from '../players/player-service.ts'
import type { PlayerStore } from '../players/player-store.ts'
import { Evacuation } from '../regions/evacuation.ts'
import { RegionHealth } from '../regions/region-health.ts'
import type { KnownServers } from '../regions/known-servers.ts'
import type { OpenMesh } from '../regions/mesh-port.ts'
import type { RegionClient } from '../regions/ports.ts'
import type { RegionRegistration } from '../regions/region.ts'
import { RegionNames } from '../regions/region-names.ts'
import { RegionProbe } from '../regions/region-probe.ts'
import type { Relocate } from '../regions/relocation.ts'
import type { ServerRegistry } from '../regions/server-registry.ts'
import { ServerDiscovery } from '../regions/server-discovery.ts'
import { ActiveCount } from '../sessions/active-count.ts'
import { ExpirySweep } from '../sessions/expiry-sweep.ts'
import { RetentionSweep } from '../sessions/retention-sweep.ts'
import { SessionService, type StartGuard } from '../sessions/session-service.ts'
import type { DeletionMarkers, SessionStore } from '../sessions/ports.ts'
import { notifyOfChanges, type SessionListener } from '../sessions/session-events.ts'
import { isLoopback } from '../../platform/config/parsers.ts'
import type { ServerConfig } from '../config/server-config.ts'
import { composeMatchmaking, type MatchmakingPorts } from './matchmaking.ts'
import { describeServer } from './describe-server.ts'
import { readiness } from './readiness.ts'
import type { Metrics } from '../telemetry/metrics.ts'

/** The dependencies that differ between production and the simulation. */
export interface ComposeDeps extends Pick<AppDeps, 'acceptWebSocket' | 'tracer'> {
  readonly config: ServerConfig
  readonly version: string
  readonly runtime: Runtime
  readonly log: Logger
  readonly store: SessionStore
  /** Undefined in the simulation, whose servers collect no statistics for the console. */
  readonly storeInfo?: StoreInfo
  /**
   * The store without instrumentation, so that the session audit does not affect metrics. Undefined in the simulation.
   */
  readonly auditStore?: SessionStore & DeletionMarkers
  readonly players: PlayerStore
  readonly matchmaking: MatchmakingPorts
  readonly client: RegionClient
  /** Servers that share a store find each other through the registry, and then join one mesh. */
  readonly registry: ServerRegistry
  readonly openMesh: OpenMesh
  readonly credentials: Credentials
  readonly tokens?: AccessDeps['tokens']
  /** Verifies player tokens. Undefined if authentication is off. */
  readonly playerTokens?: PlayerTokens
  /** Returns true if the cluster requires authentication but this server has no PLAYER_KEY. */
  readonly isLocked?: () => boolean
  readonly metrics: Metrics
  /** Set only if the server runs under `gamemesh up`. */
  readonly demo?: Demo | undefined
  readonly guardStart?: StartGuard | undefined
  readonly emitSessionEvent?: SessionListener
  /** Returns true once shutdown has begun. */
  readonly isStopping: () => boolean
}

export interface ComposedServer {
  readonly appDeps: AppDeps
  /** Starts the background work: session counts, the expiry sweep, server discovery and heartbeats. */
  start(): void
  /** Stops the background work. A regional server also notifies the main server that it is shutting down. */
  stop(): Promise<void>
}

/** The behavior that differs between main and regional servers. */
export interface Role {
  readonly servers: KnownServers
  /** Returns the URL that other servers use to reach this server, or undefined if the URL is not known yet. */
  readonly baseUrl: () => string | undefined
  readonly serve: (
    local: SessionService,
    regionHealth: RegionHealth,
    activeCount: ActiveCount,
  ) => Pick<AppDeps, 'starts' | 'placement' | 'routingHints'> & { readonly chooseRegion: Relocate }
  readonly regions?: RegionDirectory
  readonly regionsAlive?: () => number
  readonly breakersOpen?: () => ReadonlyMap<string, number>
}

interface SelfDescription {
  readonly activeCount: ActiveCount
  /** Returns the registration that this server publishes to the other servers. */
  readonly describe: (baseUrl: string) => RegionRegistration
}

export function composeServer(deps: ComposeDeps, role: Role): ComposedServer & SelfDescription {
  const { config, runtime, log, store, metrics, registry, openMesh } = deps
  const { servers } = role
  const regionHealth = new RegionHealth(servers, runtime)
  const changes = new ChangePublisher(runtime, (text, toAll) => discovery.broadcast(text, toAll))
  const sessionsMoved = (from: string, to: string, count: number) => {
    consoleFeeds.log.moved(from, to, count)
    observer.sessionsMoved()
    if (to === config.region) activeCount.recordAdded(count)
  }
  const traffic = new TrafficRecorder(runtime)
  const sample = new SessionSample(runtime)
  const audit = deps.auditStore && new SessionAudit({ store: deps.auditStore, runtime, log })
  const events = notifyOfChanges(metrics, (type, session) => {
    sample.record(session)
    // A new session has no subscribers yet, so no change event is needed.
    if (type === 'started') traffic.sessionCreated()
    else {
      feeds.sessionUpdated(session)
      changes.sessionChanged(session)
    }
    if (type === 'moved' && session.lastMove) sessionsMoved(session.lastMove.from, session.lastMove.to, 1)
    deps.emitSessionEvent?.(type, session)
  })
  const sessions = new SessionService(store, runtime, config.region, events, regionHealth, deps.guardStart)
  const players = new PlayerService(deps.players, runtime, () => [feeds.players, changes])
  const activeCount = new ActiveCount(store, runtime, config.region)
  const { chooseRegion, ...startDeps } = role.serve(sessions, regionHealth, activeCount)
  const sweep =
    config.rules.ttlMs === 0 ? undefined : new ExpirySweep(store, runtime, config.region, config.rules, log)
  const retention =
    config.retentionMs === 0 ? undefined : new RetentionSweep(store, config.retentionMs, runtime, log)
  metrics.observe({
    activeSessions: () => activeCount.current,
    liveFeeds: () => feeds.size,
    regionAvailability: () => regionHealth.availabilityByRegion(),
    ...(role.regionsAlive && { regionsAlive: role.regionsAlive }),
    ...(role.breakersOpen && { breakersOpen: role.breakersOpen }),
  })
  const describe = (baseUrl: string) => describeServer(config, baseUrl, activeCount, deps.isStopping())
  const discovery: ServerDiscovery = new ServerDiscovery({
    registry,
    openMesh,
    servers,
    regionHealth,
    describe: (origin) => ({
      ...describe(role.baseUrl() ?? origin),
      role: config.role,
      ...matchmaking.descriptor,
      ...(feeds.size + (matchmaking.followedTickets?.size ?? 0) > 0 && { hasFeeds: true }),
      ...(config.role === 'main' && !config.mainAcceptsSessions && { capacity: 0 }),
    }),
    onBroadcast: (text) =>
      dispatchChanges(text, {
        sessionChanged: (id, version) => feeds.sessionChanged(id, version),
        playerChanged: (id, state) => feeds.players.playerChanged(id, state),
        playerRemoved: (id, timestamp) => feeds.players.playerRemoved(id, timestamp),
        ticketChanged: (id, position) => matchmaking.followedTickets?.changed(id, position),
        sessionsMoved,
      }),
    onMessage: (text) => matchmaking.receiveOffers(text),
    onQueuesQuery: (): object => matchmaking.queueReport(),
    onStatsQuery: (request) => stats?.report(request),
    runtime,
    log,
  })
  const matchmaking = composeMatchmaking({
    ...deps.matchmaking,
    region: config.region,
    servers,
    mesh: discovery,
    publish: (userId, position) => changes.ticketChanged(userId, position),
    runtime,
    log,
  })
  const { failoverAfterMs, movesPerSecond } = config
  const evacuation = new Evacuation({
    store,
    regions: regionHealth,
    failoverAfterMs,
    movesPerSecond,
    events,
    runtime,
    log,
  })
  const access = new Access({
    credentials: deps.credentials,
    tokens: deps.tokens,
    clock: runtime,
    region: config.region,
    isLocal: isLoopback(config.host),
    hostNames: config.allowedHosts,
    ...(deps.playerTokens && { players: deps.playerTokens }),
    ...(deps.isLocked && { isLocked: deps.isLocked }),
  })
  const identify =
    deps.playerTokens &&
    ((token: string) => access.identify({ headers: { authorization: `Bearer ${token}` } }))
  const rateLimiter = new PlayerRateLimiter(runtime)
  const probe = new RegionProbe({ mesh: discovery, runtime })
  const feeds: LiveFeeds = new LiveFeeds({
    store,
    players,
    tickets: matchmaking.followedTickets,
    scoreWriters: config.scoreWriters,
    rateLimiter,
    regions: regionHealth,
    chooseRegion,
    isSilent: (region) => probe.isSilent(region),
    regionUrl: (region) => gameRegionsView(servers.list()).regions.find((one) => one.region === region)?.url,
    ...(identify && { identify }),
    ttlMs: config.rules.ttlMs,
    events,
    runtime,
    log,
  })
  const identity = { role: config.role, region: config.region, version: deps.version }
  const stats: ClusterStats | undefined =
    deps.storeInfo &&
    new ClusterStats({
      region: config.region,
      mesh: discovery,
      traffic,
      sample,
      audit,
      store: new StoreMonitor(store, deps.storeInfo, runtime),
      activeSessions: () => activeCount.current,
      isWatched: () => consoleFeeds.isWatched,
      runtime,
    })
  const observer: ClusterObserver = new ClusterObserver({
    servers,
    mesh: discovery,
    regionHealth,
    store,
    runtime,
  })
  const consoleFeeds: ConsoleFeeds = new ConsoleFeeds({
    stats,
    identity,
    observer,
    isDiscovering: () => discovery.isDiscovering,
    queryViews: () => discovery.queryViews(),
    ...(identify && { identify }),
    ...(deps.demo && { demo: deps.demo }),
    runtime,
  })
  const appDeps: AppDeps = {
    ...startDeps,
    ...matchmaking.appDeps,
    runtime,
    log,
    version: deps.version,
    requestTimeoutMs: config.requestTimeoutMs,
    allowedHosts: config.allowedHosts,
    access,
    rateLimiter,
    loadShedder: new LoadShedder({ runtime, log, requestTimeoutMs: config.requestTimeoutMs }),
    acceptWebSocket: deps.acceptWebSocket,
    events: {
      requestFinished(route, method, status, seconds) {
        metrics.requestFinished(route, method, status, seconds)
        traffic.requestFinished(route, status, seconds)
      },
    },
    tracer: deps.tracer,
    metrics: () => metrics.text(),
    readiness: readiness(deps, () => config.role === 'main' && discovery.isDiscovering),
    sessions,
    players,
    scoreWriters: config.scoreWriters,
    feeds,
    consoleFeeds,
    regionNames: new RegionNames({ localRegion: config.region, servers, registry, regionHealth, store }),
    gameRegions: servers,
    servers: discovery,
    regions: role.regions,
    demo: deps.demo,
  }
  return {
    appDeps,
    activeCount,
    describe,
    start() {
      discovery.start()
      activeCount.start()
      sweep?.start()
      retention?.start()
      evacuation.start()
      matchmaking.start()
      feeds.start()
      consoleFeeds.start()
      stats?.start()
    },
    async stop() {
      // Leave the mesh before closing the WebSockets, so that disconnected clients are not directed back to
      // this server.
      await Promise.all([
        evacuation.stop(),
        discovery.stop(),
        activeCount.stop(),
        sweep?.stop(),
        retention?.stop(),
        matchmaking.stop(),
        stats?.stop(),
        audit?.stop(),
      ])
      await Promise.all([feeds.stop(), consoleFeeds.stop()])
    },
  }
}
