import type { Cluster } from '../../src/backend/console/state.ts'
import { unavailableRegions } from '../../src/cluster-summary/headline.ts'

/**
 * Returns the region to use in the example commands for killing and restarting a region. Prefers an unavailable region.
 */
export function failoverGuideRegion(cluster: Cluster): string | undefined {
  // Killing the region that serves the page would disconnect the page.
  const other = cluster.regions.find(({ region, isMain }) => !isMain && region !== cluster.server.region)
  return (unavailableRegions(cluster)[0] ?? other)?.region
}
