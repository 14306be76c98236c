import type { RegionInstance } from '#src/backend/regions/region.ts'

/** A regional server that has just registered. */
export function regionServer(region: string, overrides: Partial<RegionInstance> = {}): RegionInstance {
  return {
    region,
    instance: 'default',
    baseUrl: `http://${region}`,
    intervalMs: 30_000,
    draining: false,
    isAuthenticated: true,
    liveness: 'available',
    lastSeenAtMs: 0,
    countedAtMs: 0,
    ...overrides,
  }
}
