import cluster from 'node:cluster'
import type { Express, RequestHandler } from 'express'
import { Lifecycle } from '../base/lifecycle.ts'
import type { Logger } from '../base/logger-port.ts'
import type { Role } from '../platform/http/callers.ts'
import { type HttpServer, listen } from '../platform/http/listen.ts'
import { createLog } from '../platform/log.ts'
import { version } from '../platform/version.ts'
import { CONSOLE_PATH } from './api/routes/console.ts'
import type { SessionsPort } from './api/ports.ts'
import { LIVE_FEED } from './api/routes/live.ts'
import { createMiddleware } from './api/middleware/middleware.ts'
import { createApp } from './app.ts'
import { devHooks } from './config/dev-hooks.ts'
import type { ServerConfig } from './config/server-config.ts'
import type { Hooks } from './hooks.ts'
import { openServices } from './startup/open-services.ts'
import { composeServer } from './wiring/compose-server.ts'

export interface ServerOptions<Game = unknown> extends Hooks<Game> {
  /** Adds your own routes and middleware. They run after the built-in routes. */
  readonly routes?: (app: Express, context: RouteContext) => unknown
}

/** The second argument of `routes`. */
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
  /**
   * Reads and updates sessions in any region, with `find`, `listByUser`, `listActive`, `countActive`,
   * `listRelocations`, `keepAlive`, `exit` and `eraseUser`. Pass `res.locals.context` to each method.
   */
  readonly sessions: Omit<SessionsPort, 'relocate'>
}

/**
 * Middleware that is generic over the route's parameters, so that Express still infers `req.params` from the
 * path.
 */
export type RouteMiddleware = <Params>(...args: Parameters<RequestHandler<Params>>) => unknown

/** What `createServer` returns. */
export interface Server {
  /** The Express app, with the built-in routes and yours. */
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
/** The server accepts requests while a shutdown waits for moves, so the last ones still need time to finish. */
const MIN_REQUEST_GRACE_MS = 1_000

/** Workers share a port, and so a mesh name. They would miss each other's moves, and mark connected players away. */
const CLUSTER_WORKER_ERROR =
  "a server cannot run as a node:cluster worker, which is what PM2's cluster mode (-i) starts; use fork mode, and give each server its own PORT (see docs/operate/one-server.md)"

/**
 * Opens the store and builds the Express app. If Cassandra is down, it waits for `STORAGE_WAIT_SECONDS`, or until
 * `signal` aborts. On failure, it closes everything that it has opened.
 */
export async function createServer<Game = unknown>(
  config: ServerConfig,
  options: ServerOptions<Game> = {},
  signal?: AbortSignal,
): Promise<Server> {
  if (cluster.isWorker) throw new Error(CLUSTER_WORKER_ERROR)

  const { role, region, instance, host, requestTimeoutMs, shutdownTimeoutMs } = config
  const { logger: log, flush } = createLog(config.logLevel, { role, region, instance })
  const lifecycle = new Lifecycle(log)
  let http: HttpServer | undefined
  let listening: Promise<{ readonly port: number }> | undefined
  let closing: Promise<void> | undefined
  let closeByMs = 0

  async function shutDown(): Promise<void> {
    closeByMs = performance.now() + shutdownTimeoutMs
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
    const state = { port: () => http?.port ?? config.port, isStopping: () => closing !== undefined, signal }
    const composedServer = composeServer(await openServices(config, options, { ...state, log, lifecycle }))
    const { sessions, loadShedder } = composedServer.appDeps
    const app = createApp(composedServer.appDeps)
    const { allow, json, shedLoad } = createMiddleware(composedServer.appDeps)
    await options.routes?.(app, { allow, json, shedLoad, sessions } as RouteContext)

    async function start() {
      await composedServer.prepare()
      const server = await listen(app, {
        host,
        port: config.port,
        log,
        limits: { stalledMs: requestTimeoutMs + STALLED_CLIENT_MS },
        onConnection: () => loadShedder.connectionAccepted(),
        shouldUpgrade: ({ method, url = '' }) =>
          method === 'GET' && (LIVE_FEED.test(url) || url === CONSOLE_PATH),
      })
      let httpClosing: Promise<void> | undefined
      // The wait for moves uses the same time limit, so requests get what is left of it.
      const closeHttp = () =>
        (httpClosing ??= server.close(Math.max(MIN_REQUEST_GRACE_MS, closeByMs - performance.now())))
      lifecycle.opened('HTTP server', closeHttp)
      if (closing) throw new Error('the server was closed before it started listening')
      http = server
      composedServer.start()
      lifecycle.opened('background work', () => composedServer.stop(() => void closeHttp()))
      log.info('serving', { version: version(), host, port: server.port, storage: config.storage.kind })
      devHooks.onListening?.(server.port, close)
      return { port: server.port }
    }

    return { app, log, listen: () => (listening ??= start().catch(closeAndRethrow)), close }
  } catch (error) {
    return closeAndRethrow(signal?.aborted ? signal.reason : error)
  }
}
