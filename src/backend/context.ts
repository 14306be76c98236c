import type { Logger } from '../base/logger-port.ts'
import type { Runtime } from '../base/runtime-port.ts'
import { Access } from './auth/access.ts'
import type { Credentials } from './auth/cluster-credentials.ts'
import type { PlayerTokens } from './auth/player-tokens.ts'
import { LoadShedder } from '../platform/http/middleware/load-shedding.ts'
import { Forwarder } from './forwarding/forwarder.ts'
import { Heartbeat } from './forwarding/heartbeat.ts'
import { StartSender } from './forwarding/start-sender.ts'
import { ConsoleFeeds, type Demo } from './console/console-feeds.ts'
import { LiveFeeds } from './live/live-feeds.ts'
import { News, readNews } from './live/change-events.ts'
import { PlayerRateLimiter } from './auth/player-rate-limiter.ts'
import { gameRegionsView } from './api/views.ts'
import type { AppDeps, PlacementPort, RegionDirectory, StartPort } from './api/deps.ts'
import { MAX_BATCH_STARTS } from './api/schemas/start-batch.ts'
import { PlayerService } from './players/player-service.ts'
import type { PlayerStore } from './players/player-store.ts'
import { Admission } from './regions/admission.ts'
import { Breakers } from './regions/breakers.ts'
import { Evacuation } from './regions/evacuation.ts'
import { GoneRegions } from './regions/unavailable-regions.ts'
import { KnownServers } from './regions/known-servers.ts'
import type { OpenMesh } from './regions/mesh-port.ts'
import { Placer } from './regions/placement/placer.ts'
import type { RegionClient } from './regions/ports.ts'
import { MAIN_REGION, type RegionRegistration } from './regions/region.ts'
import { RegionNames } from './regions/region-names.ts'
import { type Relocate, relocateOnMain, relocateOnRegional } from './regions/relocation.ts'
import { type ServerRegistry, withoutUnauthenticated } from './regions/server-registry.ts'
import { ServerFinder } from './regions/server-finder.ts'
import { StartDispatcher } from './regions/start-dispatcher.ts'
import { ActiveCount } from './sessions/active-count.ts'
import { ExpirySweep } from './sessions/expiry-sweep.ts'
import { SessionService } from './sessions/session-service.ts'
import type { SessionEvents, SessionStore } from './sessions/ports.ts'
import type { Session } from './sessions/session.ts'
import { isLoopback } from '../platform/config/parsers.ts'
import type { RegionalConfig, ServerConfig } from './config/server-config.ts'
import { readiness } from './readiness.ts'
import type { Metrics } from './telemetry/metrics.ts'

/** The parts that differ between production and simulation. */
export interface ComposeDeps extends Pick<AppDeps, 'acceptWebSocket' | 'tracer'> {
  readonly config: ServerConfig
  readonly version: string
  readonly runtime: Runtime
  readonly log: Logger
  readonly store: SessionStore
  readonly players: PlayerStore
  readonly client: RegionClient
  /** By the book and the mesh the servers of one store find each other. */
  readonly registry: ServerRegistry
  readonly openMesh: OpenMesh
  readonly proofs: Credentials
  /** Absent in an open cluster. */
  readonly playerTokens?: PlayerTokens
  /** True when the cluster is protected and this server is not. */
  readonly isLocked?: () => boolean
  readonly metrics: Metrics
  /** Absent unless the server runs under `gamemesh up`. */
  readonly demo?: Demo
  /** True from the moment the server was asked to stop. */
  readonly isStopping: () => boolean
}

export interface ComposedServer {
  readonly appDeps: AppDeps
  /** Starts the background work: counting, the expiry sweep, the search for other servers, heartbeats. */
  start(): void
  /** Stops it. A regional server tells main that it leaves. */
  stop(): Promise<void>
}

/** A main server: knows the regional servers, routes starts to regions, and runs in its own region what no region takes. */
export function composeMain(parts: ComposeDeps): ComposedServer {
  const { config, runtime, client, metrics } = parts
  const servers = new KnownServers(runtime, [MAIN_REGION, config.region])
  const breakers = new Breakers(runtime, metrics)
  return composeServer(parts, {
    servers,
    regions: servers,
    breakersOpen: () => breakers.openByRegion(servers.list()),
    regionsAlive: () => countAvailableRegions(servers),
    baseUrl: () => config.publicUrl,
    serve(local, gone) {
      const policy = config.placementPolicy
      const placement = new Placer({ regions: servers, policy, sessions: local, breakers, runtime })
      const starts = new StartDispatcher({
        placer: placement,
        gateway: new Forwarder(new StartSender(client, runtime), config.region, parts.proofs),
        breakers,
        events: metrics,
        runtime,
        local,
        acceptsSessions: config.mainAcceptsSessions,
      })
      return {
        starts,
        placement,
        placeFor: relocateOnMain(placement, gone, config.mainAcceptsSessions ? config.region : undefined),
      }
    },
  })
}

function countAvailableRegions(servers: KnownServers): number {
  const available = servers.list().filter(({ liveness }) => liveness === 'available')
  return new Set(available.map(({ region }) => region)).size
}

interface RegionalDeps extends ComposeDeps {
  readonly config: RegionalConfig
  /** The address under which main reaches this server. Rejects while it cannot be determined. */
  readonly publicUrl: () => Promise<string>
}

/** A regional server: runs the starts that reach it up to its capacity, and keeps itself registered at main. */
export function composeRegional(parts: RegionalDeps): ComposedServer {
  const { config, runtime, log, client, proofs, openMesh } = parts
  let baseUrl = config.publicUrl
  const publicUrl = async () => (baseUrl = await parts.publicUrl())
  const servers = new KnownServers(runtime)
  const role: Role = {
    servers,
    baseUrl: () => baseUrl,
    serve(sessions, gone, activeCount) {
      const { region, capacity } = config
      const admission = new Admission({ region, capacity, sessions, activeCount, servers })
      return {
        starts: {
          start: async (request, forwarded, context) => ({
            kind: 'session',
            result: await admission.start(request, forwarded, context),
          }),
        },
        placeFor: relocateOnRegional(admission, gone, region),
      }
    },
  }
  const server = composeServer(
    {
      ...parts,
      // The mesh and main then know this server by one address, unless main is out of reach.
      openMesh: async (events) => {
        await publicUrl().catch(() => {})
        return openMesh(events)
      },
    },
    role,
  )
  const heartbeat = new Heartbeat({
    proofs,
    mainServerUrl: config.mainServerUrl,
    client,
    runtime,
    log,
    describe: async () => {
      const [url] = await Promise.all([publicUrl(), server.activeCount.latest()])
      return server.describe(url)
    },
  })
  return {
    ...server,
    start() {
      server.start()
      heartbeat.start()
    },
    async stop() {
      await Promise.all([heartbeat.stop(), server.stop()])
    },
  }
}

/** Passes events on, and tells which sessions have changed. */
function tellingEvents(events: SessionEvents, changed: (session: Session) => void): SessionEvents {
  return {
    sessionStarted: (outcome) => events.sessionStarted(outcome),
    sessionExited(outcome, session) {
      events.sessionExited(outcome, session)
      if (outcome === 'ended') changed(session)
    },
    sessionReplaced(ended) {
      events.sessionReplaced(ended)
      changed(ended)
    },
    sessionMoved(session) {
      events.sessionMoved(session)
      changed(session)
    },
  }
}

/** The differences between main and regional servers. */
interface Role {
  readonly servers: KnownServers
  /** Where others reach this server, if that is known. */
  readonly baseUrl: () => string | undefined
  readonly serve: (
    local: SessionService,
    gone: GoneRegions,
    activeCount: ActiveCount,
  ) => {
    readonly starts: StartPort
    readonly placement?: PlacementPort
    readonly placeFor: Relocate
  }
  readonly regions?: RegionDirectory
  readonly regionsAlive?: () => number
  readonly breakersOpen?: () => ReadonlyMap<string, number>
}

interface Described {
  readonly activeCount: ActiveCount
  /** What this server says about itself to the others. */
  readonly describe: (baseUrl: string) => RegionRegistration
}

function composeServer(parts: ComposeDeps, role: Role): ComposedServer & Described {
  const { config, runtime, log, store, metrics, openMesh } = parts
  const registry = parts.playerTokens ? withoutUnauthenticated(parts.registry) : parts.registry
  const { servers } = role
  const gone = new GoneRegions(servers, runtime)
  const news = new News(runtime, (text, isForAll) => finder.tellNews(text, isForAll))
  const sessionsMoved = (from: string, to: string, sessions: number) => {
    consoles.log.moved(from, to, sessions)
    if (to === config.region) activeCount.noteAdded(sessions)
  }
  const events = tellingEvents(metrics, (session) => {
    feeds.sessionSeen(session)
    news.sessionChanged(session)
    if (session.status === 'active' && session.lastMove)
      sessionsMoved(session.lastMove.from, session.lastMove.to, 1)
  })
  const games = new SessionService(store, runtime, config.region, events, gone)
  const players = new PlayerService(parts.players, runtime, (id, state) => {
    feeds.playerChanged(id, state)
    news.playerChanged(id, state)
  })
  const activeCount = new ActiveCount(store, runtime, config.region)
  const { placeFor, ...starting } = role.serve(games, gone, activeCount)
  const sweep =
    config.rules.ttlMs === 0 ? undefined : new ExpirySweep(store, runtime, config.region, config.rules, log)
  metrics.observe({
    activeSessions: () => activeCount.current,
    liveFeeds: () => feeds.size,
    ...(role.regionsAlive && { regionsAlive: role.regionsAlive }),
    ...(role.breakersOpen && { breakersOpen: role.breakersOpen }),
  })
  const describe = (baseUrl: string): RegionRegistration => ({
    region: config.region,
    instance: config.instance,
    baseUrl,
    intervalMs: config.registerIntervalMs,
    draining: parts.isStopping(),
    isProven: true,
    startsPerBatch: MAX_BATCH_STARTS,
    ...(config.capacity !== undefined && { capacity: config.capacity }),
    ...(activeCount.current !== undefined && {
      activeSessions: activeCount.current,
      countedAt: activeCount.countedAtMs,
    }),
    ...(config.location && { location: config.location }),
    ...(config.playerUrl !== undefined && { playerUrl: config.playerUrl }),
  })
  const finder = new ServerFinder({
    registry,
    openMesh,
    servers,
    gone,
    describe: (origin) => ({
      ...describe(role.baseUrl() ?? origin),
      role: config.role,
      ...(feeds.size > 0 && { hasFeeds: true }),
      ...(config.role === 'main' && !config.mainAcceptsSessions && { capacity: 0 }),
    }),
    heardNews: (text) =>
      readNews(text, {
        sessionChanged: (id, version) => feeds.sessionChanged(id, version),
        playerChanged: (id, state) => feeds.playerChanged(id, state),
        sessionsMoved,
      }),
    runtime,
    log,
  })
  const { failoverAfterMs, movesPerSecond } = config
  const evacuation = new Evacuation({
    store,
    regions: gone,
    failoverAfterMs,
    movesPerSecond,
    events,
    runtime,
    log,
  })
  const access = new Access({
    proofs: parts.proofs,
    region: config.region,
    isLocal: isLoopback(config.host),
    hostNames: config.allowedHosts,
    ...(parts.playerTokens && { players: parts.playerTokens }),
    ...(parts.isLocked && { isLocked: parts.isLocked }),
  })
  const identify =
    parts.playerTokens &&
    ((token: string) => access.identify({ headers: { authorization: `Bearer ${token}` } }))
  const rateLimiter = new PlayerRateLimiter(runtime)
  const feeds: LiveFeeds = new LiveFeeds({
    store,
    players,
    rateLimiter,
    regions: gone,
    placeFor,
    urlOf: (region) => gameRegionsView(servers.list()).regions.find((one) => one.region === region)?.url,
    ...(identify && { identify }),
    ttlMs: config.rules.ttlMs,
    events,
    runtime,
    log,
  })
  const identity = { role: config.role, region: config.region, version: parts.version }
  const consoles: ConsoleFeeds = new ConsoleFeeds({
    identity,
    servers,
    members: () => finder.members(),
    askViews: () => finder.askViews(),
    ...(identify && { identify }),
    ...(parts.demo && { demo: parts.demo }),
    runtime,
  })
  const appDeps: AppDeps = {
    ...starting,
    runtime,
    log,
    version: parts.version,
    requestTimeoutMs: config.requestTimeoutMs,
    allowedHosts: config.allowedHosts,
    access,
    rateLimiter,
    loadShedder: new LoadShedder({ runtime, log, requestTimeoutMs: config.requestTimeoutMs }),
    acceptWebSocket: parts.acceptWebSocket,
    events: metrics,
    tracer: parts.tracer,
    metrics: () => metrics.text(),
    readiness: readiness(parts, () => config.role === 'main' && finder.isLooking),
    sessions: games,
    players,
    feeds,
    consoleFeeds: consoles,
    regionNames: new RegionNames({ ownRegion: config.region, servers, registry, store }),
    gameRegions: servers,
    servers: finder,
    regions: role.regions,
    demo: parts.demo,
  }
  return {
    appDeps,
    activeCount,
    describe,
    start() {
      finder.start()
      activeCount.start()
      sweep?.start()
      evacuation.start()
      feeds.start()
      consoles.start()
    },
    async stop() {
      // The mesh tells the other servers first that this one leaves, so that no client is sent back here.
      await Promise.all([evacuation.stop(), finder.stop(), activeCount.stop(), sweep?.stop()])
      await Promise.all([feeds.stop(), consoles.stop()])
    },
  }
}
