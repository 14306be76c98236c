import type { Runtime } from '../../base/runtime-port.ts'
import type { Route } from '../../platform/http/router.ts'
import type { RegionInstance } from '../regions/region.ts'
import type { ConsoleFeeds, Demo } from '../console/console-feeds.ts'
import type { LiveFeeds } from '../live/live-feeds.ts'
import { consoleRoute, demoRoute } from './console-routes.ts'
import { gameRegionsRoute } from './game-regions-route.ts'
import { liveRoute } from './live-route.ts'
import { metricsRoute } from '../../platform/http/metrics-route.ts'
import { healthRoute, docsRoutes, openApiRoute, readyRoute } from './operation-routes.ts'
import type {
  MetricsSource,
  PlacementPort,
  Readiness,
  RegionDirectory,
  RegionNamesPort,
  ServerDirectory,
  ServerIdentity,
  SessionsPort,
  StartPort,
} from './ports.ts'
import { drainRoutes } from './drain-routes.ts'
import { placementRoute } from './placement-route.ts'
import { playerRoutes, type PlayersPort } from './player-routes.ts'
import { regionRoutes, serversRoute } from './region-routes.ts'
import { sessionRoutes } from './session-routes.ts'
import { startRoute } from './start-route.ts'

export interface ServerDeps {
  readonly identity: ServerIdentity
  readonly runtime: Runtime
  readonly starts: StartPort
  readonly sessions: SessionsPort
  readonly regionNames: RegionNamesPort
  readonly players: PlayersPort
  readonly feeds: Pick<LiveFeeds, 'admit'>
  /** All regional servers that this one knows. */
  readonly gameRegions: { list(): readonly RegionInstance[] }
  readonly readiness: Readiness
  readonly metrics: MetricsSource
  readonly servers: ServerDirectory
  /** What the pages of the console are told. */
  readonly console?: Pick<ConsoleFeeds, 'admit'>
  /** Under `gamemesh up` only. */
  readonly demo?: Demo
  /** Pages and their files. */
  readonly pages?: readonly Route[]
  /** Main only: without it the paths below /api/regions do not exist. */
  readonly regions?: RegionDirectory
  /** Main only. */
  readonly placement?: PlacementPort
}

export function serverRoutes(parts: ServerDeps): Route[] {
  const { identity, runtime, starts, sessions, readiness, metrics, servers, regions, placement } = parts
  const described = [
    startRoute(starts, runtime),
    ...sessionRoutes(sessions, parts.regionNames),
    liveRoute(parts.feeds),
    ...playerRoutes(parts.players),
    gameRegionsRoute(parts.gameRegions),
    ...(regions ? [...regionRoutes(regions), ...drainRoutes(servers, sessions, parts.regionNames)] : []),
    ...(placement ? [placementRoute(placement, runtime)] : []),
    serversRoute(servers),
    healthRoute,
    readyRoute(readiness),
    metricsRoute(metrics),
  ]
  return [
    ...described,
    openApiRoute(described, identity.version),
    ...docsRoutes,
    ...(parts.console ? [consoleRoute(parts.console)] : []),
    ...(parts.demo ? [demoRoute(parts.demo)] : []),
    ...(parts.pages ?? []),
  ]
}
