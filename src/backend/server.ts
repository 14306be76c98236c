import { Lifecycle } from '../base/lifecycle.ts'
import type { Logger } from '../base/logger-port.ts'
import type { Environment } from '../platform/config/env.ts'
import type { ServerConfig } from './config/server-config.ts'
import { acceptWebSocket } from './live/web-sockets.ts'
import { UndiciRegionClient } from './forwarding/undici-region-client.ts'
import { createLog } from '../platform/log.ts'
import { createMetrics, measuredPlayerStore, measuredSessionStore } from './telemetry/metrics.ts'
import { type ComposeDeps, type ComposedServer, composeMain, composeRegional } from './context.ts'
import type { RequestTracer } from '../platform/http/middleware/request-context.ts'
import { CONSOLE_PATH } from './api/console.ts'
import { LIVE_FEED } from './api/live.ts'
import { createApp } from './app.ts'
import { type HttpServer, listen } from '../platform/http/listen.ts'
import { openStore } from './open-store.ts'
import { openAccess } from './open-access.ts'
import { meshAddresses, openMeshNode } from './mesh-node.ts'
import { publicUrlFinder } from './public-url.ts'
import { type StopRequest, awaitStopRequest } from '../platform/stop-request.ts'
import { linkToSupervisor } from './supervisor-link.ts'
import { systemRuntime } from '../platform/system-runtime.ts'
import { version } from '../platform/version.ts'

/** Time to close everything else, after SHUTDOWN_TIMEOUT_SECONDS for requests. */
const CLOSE_GRACE_MS = 5_000
/** Time for the command to report how it ended. */
const LAST_LINES_MS = 100
/** How long a client may stall on a connection, in addition to the time that an answer may take. */
const STALLED_CLIENT_MS = 10_000

/**
 * Runs the server until SIGTERM or SIGINT; resolves with the exit code. A failed start rejects and leaves nothing open.
 */
export async function runServer(config: ServerConfig): Promise<number> {
  const { tracing } = config.getSecrets()
  const stop = awaitStopRequest()
  const { logger: log, flush } = createLog(config.logLevel, {
    role: config.role,
    region: config.region,
    instance: config.instance,
  })
  const lifecycle = new Lifecycle(log)
  try {
    const tracer = tracing && (await openTracer(config, tracing, lifecycle, log))
    const started = openServer(config, stop, lifecycle, log, tracer)
    // A stop does not wait for a store that is still connecting.
    await Promise.race([started, stop.signal])
    log.info('stopping', { signal: await stop.signal })
    exitAfter(config.shutdownTimeoutMs + CLOSE_GRACE_MS, log, flush)
    await lifecycle.close()
    log.info('stopped')
    return 0
  } catch (error) {
    await lifecycle.close()
    throw error
  } finally {
    await flush()
    // Last, because one Ctrl-C may arrive twice, from the terminal and from npm. The second must not end the process.
    stop.release()
    // A collector that does not answer would keep the process alive.
    if (tracing) setTimeout(() => process.exit(), LAST_LINES_MS).unref()
  }
}

/** Opens in the order of need; `lifecycle` closes in the reverse order. */
async function openServer(
  config: ServerConfig,
  stop: StopRequest,
  lifecycle: Lifecycle,
  log: Logger,
  tracer: RequestTracer | undefined,
): Promise<void> {
  const runtime = systemRuntime({ log, onClockJump: (jumpMs) => logClockJump(jumpMs, log) })
  const metrics = createMetrics(config.region)
  const opened = await openStore(config, runtime, metrics, log)
  lifecycle.opened('session store', () => opened.close())
  // The stop request came while the store was opening.
  if (stop.requested) return
  const store = measuredSessionStore(opened, runtime, metrics)

  const client = new UndiciRegionClient()
  lifecycle.opened('connections to other servers', () => client.close())

  const { secret, ...access } = await openAccess(config, {
    values: opened.clusterValues,
    client,
    runtime,
    log,
    lifecycle,
  })
  let server: HttpServer | undefined
  const httpPort = () => server?.port ?? config.port
  const demo = linkToSupervisor()
  const parts: ComposeDeps = {
    ...access,
    config,
    version: version(),
    runtime,
    log,
    store,
    players: measuredPlayerStore(opened.players, runtime, metrics),
    client,
    registry: opened.serverRegistry,
    async openMesh(events) {
      const addresses = meshAddresses(config)
      const around = { wallMs: () => runtime.wallNowMs(), random: runtime.random('mesh') }
      return openMeshNode({ addresses, httpPort: httpPort(), secret, events, log, around })
    },
    metrics,
    acceptWebSocket,
    ...(demo && { demo }),
    ...(tracer && { tracer }),
    isStopping: () => stop.requested,
  }
  const composed = compose(parts, httpPort)
  server = await listen(createApp(composed.appDeps), {
    host: config.host,
    port: config.port,
    log,
    bounds: { stalledMs: config.requestTimeoutMs + STALLED_CLIENT_MS },
    onConnection: () => composed.appDeps.loadShedder.connectionAccepted(),
    takesUpgrade: ({ method, url = '' }) => method === 'GET' && (LIVE_FEED.test(url) || url === CONSOLE_PATH),
  })
  lifecycle.opened('HTTP server', () => server?.close(config.shutdownTimeoutMs))
  composed.start()
  lifecycle.opened('heartbeat, mesh and counting', () => composed.stop())
  log.info('serving', { host: config.host, port: server.port, storage: config.storage.kind })
}

/** Loads the OpenTelemetry SDK only here: it takes 10 MB and 0.2 s at start. */
async function openTracer(
  config: ServerConfig,
  variables: Environment,
  lifecycle: Lifecycle,
  log: Logger,
): Promise<RequestTracer> {
  const { openTracing } = await import('./telemetry/tracing.ts')
  const { tracer, close } = openTracing(config, variables, log)
  lifecycle.opened('tracing', close)
  return tracer
}

function logClockJump(jumpMs: number, log: Logger): void {
  log.warn(
    'the clock of this machine was set; until it is certain, no session is ended early because of it',
    {
      jump_seconds: Math.round(jumpMs / 1000),
      remedy:
        'check time synchronisation; if the clock is right now, restart this server to follow it at once',
    },
  )
}

function compose(parts: ComposeDeps, port: () => number): ComposedServer {
  const { config } = parts
  if (config.role === 'main') return composeMain(parts)
  const { publicUrl: configured, mainServerUrl } = config
  return composeRegional({
    ...parts,
    config,
    publicUrl: publicUrlFinder({ configured, mainServerUrl, host: config.host, port }),
  })
}

function exitAfter(ms: number, log: Logger, flush: () => Promise<void>): void {
  setTimeout(() => {
    log.error('stopping took too long; ending now', { ms })
    void flush().finally(() => process.exit(1))
  }, ms).unref()
}
