import type { Express, RequestHandler } from 'express'
import { Lifecycle } from '../base/lifecycle.ts'
import type { Logger } from '../base/logger-port.ts'
import type { Role } from '../platform/http/callers.ts'
import { type HttpServer, listen } from '../platform/http/listen.ts'
import { createLog } from '../platform/log.ts'
import { systemRuntime } from '../platform/system-runtime.ts'
import { version } from '../platform/version.ts'
import { CONSOLE_PATH } from './api/console.ts'
import type { SessionsPort } from './api/ports.ts'
import { LIVE_FEED } from './api/live.ts'
import { createMiddleware } from './api/middleware.ts'
import { createApp } from './app.ts'
import type { ServerConfig } from './config/server-config.ts'
import type { ComposeDeps, ComposedServer } from './wiring/compose-server.ts'
import { composeMain, composeRegional } from './wiring/roles.ts'
import { HttpAllocator } from './forwarding/http-allocator.ts'
import { UndiciRegionClient } from './forwarding/undici-region-client.ts'
import { type BeforeStart, emitSessionEvents, guardStarts, type OnSessionEvent } from './hooks.ts'
import { acceptWebSocket } from './live/web-sockets.ts'
import { meshAddresses, openMeshNode } from './startup/mesh-node.ts'
import { openAccess } from './startup/open-access.ts'
import { openStore } from './startup/open-store.ts'
import { publicUrlFinder } from './startup/public-url.ts'
import type { StoreEvents } from './sessions/ports.ts'
import { linkToSupervisor } from './startup/supervisor-link.ts'
import {
  createMetrics,
  instrumentMatchStore,
  instrumentPlayerStore,
  instrumentSessionStore,
} from './telemetry/metrics.ts'
import type { Tracing } from './telemetry/tracing.ts'

export interface ServerOptions {
  /** Adds your own routes and middleware. They run after the built-in routes. */
  readonly routes?: (app: Express, context: RouteContext) => unknown
  readonly beforeStart?: BeforeStart
  readonly onSessionEvent?: OnSessionEvent
}

export interface RouteContext {
  /** Middleware that accepts only callers with one of these roles, and stores the caller in `res.locals.caller`. */
  readonly allow: (...roles: Role[]) => RouteMiddleware
  /** Middleware that parses a JSON object of up to 16 KiB into `req.body`. */
  readonly json: RouteMiddleware
  /**
   * Middleware for routes that use `sessions`. It responds with 503 when the server is overloaded. Add it after all
   * other middleware.
   */
  readonly shedLoad: RouteMiddleware
  /** Reads and updates sessions in any region. Pass `res.locals.context` to each method. */
  readonly sessions: Omit<SessionsPort, 'move'>
}

/**
 * Middleware that is generic over the route's parameters, so that Express still infers `req.params` from the
 * path.
 */
export type RouteMiddleware = <Params>(...args: Parameters<RequestHandler<Params>>) => unknown

export interface Server {
  readonly app: Express
  /** Writes JSON lines to stdout. */
  readonly log: Logger
  /**
   * Listens on the configured host and port, and joins the cluster. If listening fails, the server is closed.
   */
  listen(): Promise<{ readonly port: number }>
  /** Leaves the cluster, lets requests in flight finish, and closes the store. */
  close(): Promise<void>
}

/** A stalled client is disconnected after the request timeout plus this margin. */
const STALLED_CLIENT_MS = 10_000

/** Opens the store and builds the Express app. On failure, it closes everything that it has opened. */
export async function createServer(config: ServerConfig, options: ServerOptions = {}): Promise<Server> {
  const { role, region, instance, host, requestTimeoutMs, shutdownTimeoutMs } = config
  const { logger: log, flush } = createLog(config.logLevel, { role, region, instance })
  const lifecycle = new Lifecycle(log)
  let http: HttpServer | undefined
  let listening: Promise<{ readonly port: number }> | undefined
  let closing: Promise<void> | undefined

  async function shutDown(): Promise<void> {
    await lifecycle.close()
    if (http) log.info('stopped')
    await flush()
  }
  const close = () => (closing ??= shutDown())
  async function closeAndRethrow(error: unknown): Promise<never> {
    await close()
    throw error
  }

  try {
    const state = { port: () => http?.port ?? config.port, isStopping: () => closing !== undefined }
    const composedServer = await openServices(config, options, { ...state, log, lifecycle })
    const { sessions, loadShedder } = composedServer.appDeps
    const app = createApp(composedServer.appDeps)
    const { allow, json, shedLoad } = createMiddleware(composedServer.appDeps)
    await options.routes?.(app, { allow, json, shedLoad, sessions } as RouteContext)

    async function start() {
      const server = await listen(app, {
        host,
        port: config.port,
        log,
        limits: { stalledMs: requestTimeoutMs + STALLED_CLIENT_MS },
        onConnection: () => loadShedder.connectionAccepted(),
        shouldUpgrade: ({ method, url = '' }) =>
          method === 'GET' && (LIVE_FEED.test(url) || url === CONSOLE_PATH),
      })
      lifecycle.opened('HTTP server', () => server.close(shutdownTimeoutMs))
      if (closing) throw new Error('the server was closed before it started listening')
      http = server
      composedServer.start()
      lifecycle.opened('background work', () => composedServer.stop())
      log.info('serving', { host, port: server.port, storage: config.storage.kind })
      return { port: server.port }
    }

    return { app, log, listen: () => (listening ??= start().catch(closeAndRethrow)), close }
  } catch (error) {
    return closeAndRethrow(error)
  }
}

interface ServerState {
  readonly log: Logger
  readonly lifecycle: Lifecycle
  /** Returns the bound port, or the configured port if the server is not listening yet. */
  readonly port: () => number
  readonly isStopping: () => boolean
}

/**
 * Opens the tracer, the store and the HTTP client, and builds the server. `lifecycle` closes these resources in reverse
 * order.
 */
async function openServices(
  config: ServerConfig,
  { beforeStart, onSessionEvent }: ServerOptions,
  { log, lifecycle, port, isStopping }: ServerState,
): Promise<ComposedServer> {
  const tracer = await openTracer(config, lifecycle, log)
  const runtime = systemRuntime({ log, onClockJump: (jumpMs) => logClockJump(jumpMs, log) })
  const metrics = createMetrics(config.region)
  const emit = emitSessionEvents(onSessionEvent, log)
  const storeEvents: StoreEvents = {
    sessionExpired(session) {
      metrics.sessionExpired(session)
      emit('ended', session)
    },
  }
  const store = await openStore(config, runtime, storeEvents, log)
  lifecycle.opened('session store', () => store.close())
  const client = new UndiciRegionClient()
  lifecycle.opened('connections to other servers', () => client.close())
  const values = store.clusterValues
  const { secret, ...access } = await openAccess(config, { values, client, runtime, log, lifecycle })
  const { queues = new Map(), webhookSecrets = [] } = config.getSecrets()
  const allocator = new HttpAllocator(webhookSecrets)

  const deps: ComposeDeps = {
    ...access,
    config,
    version: version(),
    runtime,
    log,
    store: instrumentSessionStore(store, runtime, metrics),
    auditStore: store,
    players: instrumentPlayerStore(store.players, runtime, metrics),
    client,
    registry: store.serverRegistry,
    matchmaking: {
      queues,
      store: instrumentMatchStore(store.matches, runtime, metrics),
      allocator,
      metrics: metrics.matches,
      tracer,
    },
    async openMesh(events) {
      const addresses = meshAddresses(config)
      const overrides = { wallMs: () => runtime.wallNowMs(), random: runtime.random('mesh') }
      return openMeshNode({ addresses, httpPort: port(), secret, events, log, overrides })
    },
    storeInfo: { kind: config.storage.kind, nodes: store.nodes },
    metrics,
    tracer,
    acceptWebSocket,
    demo: linkToSupervisor(),
    guardStart: beforeStart && guardStarts(beforeStart, config.region),
    emitSessionEvent: emit,
    isStopping,
  }
  if (config.role === 'main') return composeMain(deps)
  const { publicUrl: configured, mainServerUrl, host } = config
  return composeRegional({
    ...deps,
    config,
    publicUrl: publicUrlFinder({ configured, mainServerUrl, host, port }),
  })
}

/**
 * Imports the OpenTelemetry SDK only if tracing is on, because the SDK adds 10 MB of memory and 0.2 s of
 * startup time.
 */
async function openTracer(
  config: ServerConfig,
  lifecycle: Lifecycle,
  log: Logger,
): Promise<Tracing['tracer'] | undefined> {
  const { tracing } = config.getSecrets()
  if (!tracing) return undefined
  const { openTracing } = await import('./telemetry/tracing.ts')
  const { tracer, close } = openTracing(config, tracing, log)
  lifecycle.opened('tracing', close)
  return tracer
}

function logClockJump(jumpMs: number, log: Logger): void {
  log.warn('the system clock jumped; the jump will not cause sessions to expire early', {
    jump_seconds: Math.round(jumpMs / 1000),
    remedy:
      'check time synchronization; if the clock is correct now, restart this server so that it uses the new time immediately',
  })
}
