import type { RegionInstance, RegionRegistration } from './region.ts'

/**
 * Computes the load of regions. A session belongs to a region, and any server in that region can serve it. A
 * region's capacity is therefore the sum of its servers' capacities.
 */

/**
 * Groups servers by region. A region's unauthenticated servers form a separate group, so that a fake
 * registration cannot distort the load of the authenticated servers.
 */
export function serversByRegion(instances: readonly RegionInstance[]): RegionInstance[][] {
  return [...Map.groupBy(instances, groupKey).values()]
}

/**
 * Returns the key of a server's group. Region names contain no spaces, so the suffix cannot cause a
 * collision.
 */
export function groupKey({ region, isAuthenticated }: RegionInstance): string {
  return isAuthenticated ? region : `${region} unauthenticated`
}

/**
 * Returns the server with the newest session count. If no server has reported a count, the returned server
 * has no `activeSessions`.
 */
export function serverWithNewestCount(servers: readonly RegionInstance[]): RegionInstance | undefined {
  if (servers.length === 1) return servers[0]
  const serversWithCount = servers.filter(({ activeSessions }) => activeSessions !== undefined)
  const [first, ...others] = serversWithCount.length > 0 ? serversWithCount : servers
  return others.reduce(
    (newest, server) => (newest && newest.countedAtMs >= server.countedAtMs ? newest : server),
    first,
  )
}

/** Returns the servers' combined capacity, or undefined if any of them is unlimited. */
export function totalCapacity(servers: readonly RegionRegistration[]): number | undefined {
  let sum = 0
  for (const { capacity } of servers) {
    if (capacity === undefined) return undefined
    sum += capacity
  }
  return sum
}

/**
 * Returns a server's share of its region's sessions, from 0 to 1. Shares are equal if any server is
 * unlimited.
 */
export function capacityShare({ capacity }: RegionInstance, servers: readonly RegionInstance[]): number {
  const total = totalCapacity(servers)
  return total && capacity !== undefined ? capacity / total : 1 / servers.length
}

export function acceptsSessions({ liveness, draining }: RegionInstance): boolean {
  return liveness === 'available' && !draining
}

/**
 * Divides each region's active sessions among its servers. The shares are whole numbers that add up to the region's
 * total. Draining and unavailable servers get 0 sessions, unless the region has no other servers.
 */
export function sessionsByServer(
  instances: readonly RegionInstance[],
): ReadonlyMap<RegionInstance, number | undefined> {
  return new Map(serversByRegion(instances).flatMap(divideSessions))
}

function divideSessions(servers: readonly RegionInstance[]): [RegionInstance, number | undefined][] {
  const activeSessions = serverWithNewestCount(servers)?.activeSessions
  if (activeSessions === undefined) return servers.map((server) => [server, undefined])
  const available = servers.filter(acceptsSessions)
  const servingServers = available.length > 0 ? available : servers
  let cumulativeShare = 0
  let cumulativeSessions = 0
  return servers.map((server) => {
    if (servingServers.includes(server)) cumulativeShare += capacityShare(server, servingServers)
    const sessions = Math.round(cumulativeShare * activeSessions) - cumulativeSessions
    cumulativeSessions += sessions
    return [server, sessions]
  })
}
