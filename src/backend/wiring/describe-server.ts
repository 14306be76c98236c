import type { ServerConfig } from '../config/server-config.ts'
import type { RegionRegistration } from '../regions/region.ts'
import type { ActiveCount } from '../sessions/active-count.ts'

/** Returns the registration that this server publishes in heartbeats, the registry and the mesh. */
export function describeServer(
  config: ServerConfig,
  baseUrl: string,
  activeCount: ActiveCount,
  isStopping: boolean,
): RegionRegistration {
  return {
    region: config.region,
    instance: config.instance,
    baseUrl,
    intervalMs: config.registerIntervalMs,
    draining: isStopping,
    isAuthenticated: true,
    ...(config.capacity !== undefined && { capacity: config.capacity }),
    ...activeCount.current,
    ...(config.location && { location: config.location }),
    ...(config.playerUrl !== undefined && { playerUrl: config.playerUrl }),
  }
}
