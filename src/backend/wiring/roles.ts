import { Forwarder } from '../forwarding/forwarder.ts'
import { Heartbeat } from '../forwarding/heartbeat.ts'
import { StartSender } from '../forwarding/start-sender.ts'
import { Admission } from '../regions/admission.ts'
import { Breakers } from '../regions/breakers.ts'
import { KnownServers } from '../regions/known-servers.ts'
import { Placer } from '../regions/placement/placer.ts'
import { CENTRAL_POLICIES } from '../regions/placement/policies.ts'
import { MAIN_REGION } from '../regions/region.ts'
import { relocateOnMain, relocateOnRegional } from '../regions/relocation.ts'
import { StartDispatcher } from '../regions/start-dispatcher.ts'
import type { RegionalConfig } from '../config/server-config.ts'
import { type ComposeDeps, type ComposedServer, composeServer, type Role } from './compose-server.ts'

/**
 * Builds a main server, which tracks the regional servers and forwards session starts to them. If no region
 * accepts a session, the main server can host the session itself.
 */
export function composeMain(deps: ComposeDeps): ComposedServer {
  const { config, runtime, client, metrics } = deps
  const servers = new KnownServers(runtime, [MAIN_REGION, config.region])
  const breakers = new Breakers(runtime, metrics)
  return composeServer(deps, {
    servers,
    regions: servers,
    breakersOpen: () => breakers.openByRegion(servers.list()),
    regionsAlive: () => countAvailableRegions(servers),
    baseUrl: () => config.publicUrl,
    serve(local, regionHealth) {
      const policy = config.placementPolicy
      const placement = new Placer({ regions: servers, policy, sessions: local, breakers, runtime })
      const starts = new StartDispatcher({
        placer: placement,
        gateway: new Forwarder(new StartSender(client, runtime), config.region, deps.credentials),
        breakers,
        events: metrics,
        runtime,
        local,
        acceptsSessions: config.mainAcceptsSessions,
      })
      return {
        starts,
        placement,
        routingHints: CENTRAL_POLICIES.includes(policy) ? { central_placement: true } : {},
        chooseRegion: relocateOnMain(
          placement,
          regionHealth,
          config.mainAcceptsSessions ? config.region : undefined,
        ),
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
  /**
   * Resolves with the URL that the main server uses to reach this server. Rejects if the URL cannot be detected yet.
   */
  readonly publicUrl: () => Promise<string>
}

/** Builds a regional server. A regional server hosts sessions and sends heartbeats to the main server. */
export function composeRegional(deps: RegionalDeps): ComposedServer {
  const { config, runtime, log, client, credentials, openMesh } = deps
  let baseUrl = config.publicUrl
  const publicUrl = async () => (baseUrl = await deps.publicUrl())
  const servers = new KnownServers(runtime)
  const role: Role = {
    servers,
    baseUrl: () => baseUrl,
    serve(sessions, regionHealth, activeCount) {
      const { region, capacity } = config
      const admission = new Admission({ region, capacity, sessions, activeCount, servers })
      return {
        starts: {
          start: async (request, forwarded, context) => ({
            kind: 'session',
            result: await admission.start(request, forwarded, context),
          }),
        },
        routingHints: { server_region: region },
        chooseRegion: relocateOnRegional(admission, servers, regionHealth, region),
      }
    },
  }
  const server = composeServer(
    {
      ...deps,
      // Detect the public URL before opening the mesh, so that mesh peers and the main server get the same
      // URL.
      openMesh: async (events) => {
        await publicUrl().catch(() => {})
        return openMesh(events)
      },
    },
    role,
  )
  const heartbeat = new Heartbeat({
    credentials,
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
    appDeps: server.appDeps,
    start() {
      server.start()
      heartbeat.start()
    },
    async stop() {
      await Promise.all([heartbeat.stop(), server.stop()])
    },
  }
}
