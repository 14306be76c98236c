import type { Location } from './location.ts'

const REGION_NAME = /^[a-z0-9-]{1,32}$/

/** The region of a main server that has no REGION of its own. No regional server may use it. */
export const MAIN_REGION = 'main'

export const MAX_CAPACITY = 1_000_000_000

export function isRegionName(text: string): boolean {
  return REGION_NAME.test(text)
}

/** What a regional server reports about itself with each heartbeat. */
export interface RegionRegistration {
  readonly region: string
  /** Tells several servers of one region apart. */
  readonly instance: string
  readonly baseUrl: string
  /** The interval of its heartbeats: liveness is judged by it. */
  readonly intervalMs: number
  /** The most active sessions it takes. Absent: no limit. */
  readonly capacity?: number
  /** Of the whole region: its servers run them together. */
  readonly activeSessions?: number
  /** When it counted them, by its own clock: tells a new count from one that is repeated or late. */
  readonly countedAt?: number
  /** Takes no new sessions. */
  readonly draining: boolean
  readonly location?: Location
  /** Where players reach the server. */
  readonly playerUrl?: string
  /** The most starts that it takes in one request. Absent: it takes them one by one. */
  readonly startsPerBatch?: number
  /** The server belongs to the cluster: it has proved that it knows the secret, or an operator registered it. */
  readonly isProven: boolean
}

/**
 * The region as metrics name it. Anyone can register a region in an open cluster, and each name in a metric takes memory until
 * the server ends.
 */
export function regionLabel({ region, isProven }: RegionRegistration): string {
  return isProven ? region : 'other'
}

/**
 * Tells servers apart: several of a region may have one instance name. A space sorts before every character of a region name, so
 * keys sort by region first.
 */
export function keyOf({ region, instance, baseUrl }: RegionRegistration): string {
  return `${region} ${instance} ${baseUrl}`
}

/** The instance of a registration that names none. */
export const DEFAULT_INSTANCE = 'default'

/** One registered server of a region, as main sees it now. */
export interface RegionInstance extends RegionRegistration {
  readonly liveness: 'available' | 'unavailable'
  /** Wall clock, for people to read. Liveness is judged on the monotonic clock. */
  readonly lastSeenAtMs: number
  /** When main heard `activeSessions`, on the monotonic clock: later starts are not in it. */
  readonly countedAtMs: number
}
