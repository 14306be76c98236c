import type { Location } from './location.ts'

const REGION_NAME = /^[a-z0-9-]{1,32}$/

/** The default region of a main server. Regional servers may not use this name. */
export const MAIN_REGION = 'main'

export const MAX_CAPACITY = 1_000_000_000

export function isRegionName(name: string): boolean {
  return REGION_NAME.test(name)
}

/** The status that a regional server reports in each heartbeat. */
export interface RegionRegistration {
  readonly region: string
  /** Distinguishes the servers within a region. */
  readonly instance: string
  readonly baseUrl: string
  /** The heartbeat interval. A server that misses several heartbeats is considered unavailable. */
  readonly intervalMs: number
  /** The maximum number of active sessions. Absent if there is no limit. */
  readonly capacity?: number
  /** The number of active sessions in the whole region, not only on this server. */
  readonly activeSessions?: number
  /**
   * When `activeSessions` was counted, on the sender's clock. The receiver uses this time to detect duplicate and
   * out-of-order counts.
   */
  readonly countedAt?: number
  /** A draining server accepts no new sessions. */
  readonly draining: boolean
  readonly location?: Location
  /** The URL that players use to reach the server. */
  readonly playerUrl?: string
  /** True if the server authenticated with a cluster credential, or if an operator registered it. */
  readonly isAuthenticated: boolean
}

/**
 * Returns the region's metric label. Unauthenticated servers all share the label `other`, so that an attacker
 * cannot exhaust memory by registering many region names.
 */
export function regionLabel({ region, isAuthenticated }: RegionRegistration): string {
  return isAuthenticated ? region : 'other'
}

/**
 * Returns a unique key for a server. It includes the URL because servers in a region may share an instance
 * name. Keys sort by region first, since a space sorts before every character allowed in a region name.
 */
export function serverKey({ region, instance, baseUrl }: RegionRegistration): string {
  return `${region} ${instance} ${baseUrl}`
}

/** The instance name used when a registration does not specify one. */
export const DEFAULT_INSTANCE = 'default'

/** A registered regional server, as the main server currently sees it. */
export interface RegionInstance extends RegionRegistration {
  readonly liveness: 'available' | 'unavailable'
  /** When the server was last seen, on the wall clock. Used only for display. */
  readonly lastSeenAtMs: number
  /**
   * When the main server received `activeSessions`, on the monotonic clock. Sessions started after this time
   * are not in the count.
   */
  readonly countedAtMs: number
}
