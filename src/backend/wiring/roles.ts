import type { PlacementPort, RegionDirectory, StartPort } from '../api/ports.ts'
import type { GameRegionsView } from '../schemas/player.ts'
import type { RegionalConfig } from '../config/server-config.ts'
import { Forwarder } from '../forwarding/forwarder.ts'
import { RegionHeartbeat } from '../forwarding/region-heartbeat.ts'
import { RegionCapacity } from '../regions/dispatch/region-capacity.ts'
import { Breakers } from '../regions/dispatch/breakers.ts'
import type { KnownServers } from '../regions/discovery/known-servers.ts'
import type { OpenMesh } from '../regions/discovery/mesh-port.ts'
import { Placer } from '../regions/placement/placer.ts'
import { CENTRAL_POLICIES } from '../regions/placement/policies.ts'
import { type Relocate, relocateOnMain, relocateOnRegional } from '../regions/failover/relocation.ts'
import { StartDispatcher } from '../regions/dispatch/start-dispatcher.ts'
import type { GaugeSources } from '../telemetry/metrics.ts'
import type { ClusterFeature } from './cluster.ts'
import type { ComposeDeps } from './deps.ts'
import { describeServer } from './describe-server.ts'
import type { SessionsFeature } from './sessions.ts'

/** The behavior that differs between main and regional servers. */
export interface RoleFeature {
  readonly starts: StartPort
  readonly chooseRegion: Relocate
  /** The response fields of `GET /game/regions` that describe this server. */
  readonly routingHints: Omit<GameRegionsView, 'regions'>
  /** Returns the URL that other servers use to reach this server, or undefined if the URL is not known yet. */
  readonly baseUrl: () => string | undefined
  readonly openMesh: OpenMesh
  /** A regional server sends heartbeats in the background. */
  readonly jobs: readonly RegionHeartbeat[]
  /** Only a main server has these. */
  readonly regions?: RegionDirectory
  readonly placement?: PlacementPort
  readonly gauges?: Pick<GaugeSources, 'regionsAlive' | 'breakersOpen'>
}

export function composeRole(
  deps: ComposeDeps,
  cluster: ClusterFeature,
  sessions: SessionsFeature,
): RoleFeature {
  const { config } = deps
  return config.role === 'main'
    ? composeMain(deps, cluster, sessions)
    : composeRegional({ ...deps, config }, cluster, sessions)
}

/**
 * A main server tracks the regional servers and forwards session starts to them. If no region accepts a session, the
 * main server can host the session itself.
 */
function composeMain(
  { config, client, credentials, openMesh, metrics, runtime }: ComposeDeps,
  { servers, regionHealth }: ClusterFeature,
  { service: local }: SessionsFeature,
): RoleFeature {
  const { region, placementPolicy: policy, mainAcceptsSessions: acceptsSessions } = config
  const breakers = new Breakers(runtime, metrics)
  const placer = new Placer({ regions: servers, policy, sessions: local, breakers, runtime })
  const gateway = new Forwarder(client, region, credentials)
  return {
    starts: new StartDispatcher({
      placer,
      gateway,
      breakers,
      events: metrics,
      runtime,
      local,
      acceptsSessions,
    }),
    chooseRegion: relocateOnMain(placer, regionHealth, acceptsSessions ? region : undefined),
    routingHints: CENTRAL_POLICIES.includes(policy) ? { central_placement: true } : {},
    baseUrl: () => config.publicUrl,
    openMesh,
    jobs: [],
    regions: servers,
    placement: placer,
    gauges: {
      regionsAlive: () => countAvailableRegions(servers),
      breakersOpen: () => breakers.openByRegion(servers.list()),
    },
  }
}

function countAvailableRegions(servers: KnownServers): number {
  const available = servers.list().filter(({ liveness }) => liveness === 'available')
  return new Set(available.map(({ region }) => region)).size
}

/** A regional server hosts sessions and sends heartbeats to the main server. */
function composeRegional(
  deps: ComposeDeps & { readonly config: RegionalConfig },
  { servers, regionHealth }: ClusterFeature,
  { service: sessions, activeCount }: SessionsFeature,
): RoleFeature {
  const { config, client, credentials, runtime, log } = deps
  const { region, capacity, mainServerUrl } = config
  const regionCapacity = new RegionCapacity({ region, capacity, sessions, activeCount, servers })
  let baseUrl = config.publicUrl
  const detectBaseUrl = async () => (baseUrl ??= await deps.detectPublicUrl(mainServerUrl))
  const describe = async () => {
    const [url] = await Promise.all([detectBaseUrl(), activeCount.refreshForHeartbeat()])
    return describeServer(config, url, activeCount, deps.isStopping())
  }
  return {
    starts: {
      async start(request, forwarded, context, checkNewcomer) {
        await checkNewcomer()
        return { kind: 'session', result: await regionCapacity.start(request, forwarded, context) }
      },
    },
    chooseRegion: relocateOnRegional(regionCapacity, servers, regionHealth, region),
    routingHints: { server_region: region },
    baseUrl: () => baseUrl,
    // Detect the URL before opening the mesh, so that mesh peers and the main server get the same URL.
    async openMesh(events) {
      await detectBaseUrl().catch(() => {})
      return deps.openMesh(events)
    },
    jobs: [new RegionHeartbeat({ credentials, mainServerUrl, client, runtime, log, describe })],
  }
}
