import type { Cluster } from '../../src/backend/console/state.ts'

/**
 * Returns the region to use in the example commands for killing and restarting a region. Prefers an unavailable region,
 * and then the one with the most players.
 */
export function failoverGuideRegion(cluster: Cluster): string | undefined {
  // A third-party server is not a Compose service.
  const regions = cluster.regions.filter(({ isThirdParty }) => !isThirdParty)
  const unavailable = regions.find(({ status }) => status === 'unavailable')
  // Killing the region that serves the page would disconnect the page.
  const others = regions.filter(({ region, isMain }) => !isMain && region !== cluster.server.region)
  const [busiest] = others.toSorted((a, b) => (b.players ?? 0) - (a.players ?? 0))
  return (unavailable ?? busiest)?.region
}
