import type { AppDeps } from '../app.ts'
import type { Features } from './features.ts'
import type { LimitedDeps } from './limited-stores.ts'
import { readiness } from './readiness.ts'

/** Collects what the Express app needs from each feature. */
export function composeApi(deps: LimitedDeps, features: Features): AppDeps {
  const { config, version, acceptWebSocket, metrics, tracer, demo, runtime, log } = deps
  const { requestTimeoutMs, allowedHosts, scoreWriters } = config
  const { auth, cluster, sessions, role, players, matchmaking, requests, feeds, webConsole } = features
  return {
    runtime,
    log,
    version,
    tracer,
    requestTimeoutMs,
    allowedHosts,
    trustedProxies: config.trustedProxies,
    acceptWebSocket,
    access: auth.access,
    guestTokens: deps.guestTokens,
    rateLimiter: auth.rateLimiter,
    ...requests,
    metrics: () => metrics.text(),
    readiness: readiness(deps, cluster.discovery),

    starts: role.starts,
    sessions: sessions.service,
    players,
    scoreWriters,
    ...matchmaking.appDeps,
    feeds,

    regionNames: cluster.regionNames,
    gameRegions: cluster.servers,
    servers: cluster.discovery,
    routingHints: role.routingHints,
    regions: role.regions,
    placement: role.placement,

    consoleFeeds: webConsole.feeds,
    failures: webConsole.failures,
    demo,
    gameDir: config.gameDir,
  }
}
