import { isInteger, isObject, tryParseJson } from '../../../base/exact-json.ts'
import type { Outage, PeerOutages } from '../outages/outages.ts'
import { isValidLocation, type Location } from '../location.ts'
import { isRegionName, MAX_CAPACITY, type RegionRegistration } from '../region.ts'

/** What a server publishes about itself in the registry and the mesh. */
export interface ServerDescriptor extends RegionRegistration {
  readonly role: 'main' | 'regional'
  /** The version of Gamemesh. Absent for a server that is known only from its registrations. */
  readonly version?: string
  /** Identifies one run of the server. Unlike the server's name, it changes with each restart. */
  readonly runId?: string
  /**
   * True if this server needs change events from its peers, because its clients subscribe to session updates.
   */
  readonly hasFeeds?: boolean
  /**
   * When the server last started or canceled the drain of a region. Peers reread the registry as soon as this
   * value changes.
   */
  readonly drainedAt?: number
  /** The digest of each queue's definition, by name. Absent if matchmaking is off. */
  readonly queueDigests?: Readonly<Record<string, string>>
  /** How long the server keeps ended sessions. Absent if it keeps them forever. */
  readonly retentionMs?: number
  /** The `HealthProblem` that makes the server unhealthy. Absent if it is healthy. */
  readonly problem?: string
}

/** A server's entry in the registry. Each server writes only its own lease. */
export interface ServerLease {
  /** The server's node name in the mesh. */
  readonly name: string
  readonly descriptor: ServerDescriptor
  /** The address of the server's mesh node. */
  readonly meshAddress: string
  /** The time of the last renewal. Failure detection only checks whether it has changed, so clock skew does not matter there. */
  readonly renewedAt: number
  /** The recent outages of the cluster, which pause match clocks. Absent if the server does not know them. */
  readonly outages?: readonly Outage[]
  /** Present if the server has recently shed moves or other high-priority calls. */
  readonly isShedding?: true
  /** True if the server is healthy, has recently had no trouble with the store, and accepts sessions. */
  readonly isReliable?: boolean
  /** True if another server has recently responded to it in the mesh. */
  readonly isInMesh?: boolean
  /** How far the server's system clock is ahead of the store's. */
  readonly clockSkewMs?: number
  /** The same for the time that the server uses. Absent unless the store or another server has confirmed that time. */
  readonly timeSkewMs?: number
}

export interface RegistryContent {
  readonly servers: readonly ServerLease[]
  /** The names of the servers whose lease this version cannot read, for example because of an unknown role. */
  readonly unreadableServers?: readonly string[]
  /** The last lease renewal of any server. It outlasts the lease, so that a restarted cluster knows its downtime. */
  readonly lastRenewal?: PeerOutages
  /** The names of the regions that an operator has drained. */
  readonly drainedRegions: readonly string[]
  /** The regions that have ever had a lease. A third-party server has no lease, even if it is authenticated. */
  readonly leasedRegions: readonly string[]
  /** The regions that an operator has removed. These regions are not reported as unavailable. */
  readonly removedRegions: readonly string[]
  /**
   * How long each region has had no lease. The registry stores a duration instead of the outage's start time, so that
   * clock skew does not matter.
   */
  readonly outagesMs: ReadonlyMap<string, number>
}

/** The list of live servers. It is kept in the shared store, and servers use it to discover each other. */
export interface ServerRegistry {
  /** Creates or renews a server's lease, which expires after `ttlMs`. Also writes `toLastRenewalRow`, which never expires. */
  renewLease(server: ServerLease, ttlMs: number): Promise<void>
  read(): Promise<RegistryContent>
  /** Writes a row that never expires. The last write wins, regardless of the writers' clocks. */
  put(row: RegistryRow): Promise<void>
  /** Queries up to `limit` nodes of the store for their time. Absent if the store uses this machine's clock. */
  readClocks?(limit: number): { readonly node: string; readonly nowMs: Promise<number> }[]
}

export interface HasServerRegistry {
  readonly serverRegistry: ServerRegistry
}

/** Name prefixes for rows that describe a region. Only a lease's name has no space. */
const DRAINED = 'drained '
const LEASED = 'leased '
const REMOVED = 'removed '
const OUTAGE = 'outage '
const LAST_RENEWAL = 'last renewal'
/**
 * The values of a boolean row. Canceling a drain sets the region's row to `no` instead of deleting the row.
 */
const YES = 'yes'
const NO = 'no'

/** A registry row as the stores save it. */
export interface RegistryRow {
  readonly name: string
  readonly entry: string
}

export function toLeaseRow({ name, ...lease }: ServerLease): RegistryRow {
  return { name, entry: JSON.stringify(lease) }
}

/** Returns undefined for a new server that does not know the outages yet, because it still has to read this row. */
export function toLastRenewalRow({ renewedAt, outages }: ServerLease): RegistryRow | undefined {
  return outages && { name: LAST_RENEWAL, entry: JSON.stringify({ renewedAt, outages }) }
}

export function toDrainRow(region: string, isDrained: boolean): RegistryRow {
  return { name: DRAINED + region, entry: isDrained ? YES : NO }
}

export function toLeasedRow(region: string): RegistryRow {
  return { name: LEASED + region, entry: YES }
}

export function toRemovedRow(region: string, isRemoved: boolean): RegistryRow {
  return { name: REMOVED + region, entry: isRemoved ? YES : NO }
}

export function toOutageRow(region: string, outageMs: number): RegistryRow {
  return { name: OUTAGE + region, entry: String(outageMs) }
}

/** Parses the registry. Ignores the kinds of rows that a later version adds. */
export function parseRegistryRows(rows: readonly RegistryRow[]): RegistryContent {
  const sortedRows = rows.toSorted((a, b) => (a.name < b.name ? -1 : 1))
  const byRegion = (prefix: string) =>
    sortedRows
      .filter(({ name }) => name.startsWith(prefix))
      .map(({ name, entry }) => ({ region: name.slice(prefix.length), entry }))
  const regionsWithFlag = (prefix: string) =>
    byRegion(prefix).flatMap(({ region, entry }) => (entry === YES ? region : []))
  const lastRenewal = tryParseJson(rows.find(({ name }) => name === LAST_RENEWAL)?.entry ?? 'null')
  const servers = sortedRows.flatMap(parseLeaseRow)
  const readable = new Set(servers.map(({ name }) => name))
  const unreadableServers = rows.flatMap(({ name }) => (name.includes(' ') || readable.has(name) ? [] : name))
  return {
    servers,
    ...(unreadableServers.length > 0 && { unreadableServers }),
    ...(isRenewal(lastRenewal) && { lastRenewal }),
    drainedRegions: regionsWithFlag(DRAINED),
    leasedRegions: regionsWithFlag(LEASED),
    removedRegions: regionsWithFlag(REMOVED),
    outagesMs: new Map(byRegion(OUTAGE).map(({ region, entry }) => [region, Number(entry) || 0])),
  }
}

function parseLeaseRow({ name, entry }: RegistryRow): ServerLease[] {
  const lease = tryParseJson(entry)
  return isStoredLease(lease) ? [{ ...lease, name, descriptor: withPlainLocation(lease.descriptor) }] : []
}

/** Parses another server's descriptor from JSON, or returns undefined if it is malformed. */
export function parseServerDescriptor(json: unknown): ServerDescriptor | undefined {
  const descriptor = typeof json === 'string' ? tryParseJson(json) : undefined
  return isServerDescriptor(descriptor) ? withPlainLocation(descriptor) : undefined
}

/** Drops a location's unknown fields, because it is copied into API responses as is. */
function withPlainLocation(descriptor: ServerDescriptor): ServerDescriptor {
  if (!descriptor.location) return descriptor
  const { latitude, longitude } = descriptor.location
  return { ...descriptor, location: { latitude, longitude } }
}

/** Builds a type guard. The compiler requires a check for every field of `T`. Unknown fields are allowed. */
function createTypeGuard<T>(checks: Record<keyof T, (value: unknown) => boolean>) {
  const fields = Object.entries<(value: unknown) => boolean>(checks)
  return (value: unknown): value is T =>
    isObject(value) && fields.every(([name, check]) => check(value[name]))
}

const optional = (check: (value: unknown) => boolean) => (value: unknown) =>
  value === undefined || check(value)
const isString = (value: unknown) => typeof value === 'string'
const isBoolean = (value: unknown) => typeof value === 'boolean'
const isUrl = (value: unknown) => isString(value) && URL.canParse(value)
const isCount = (value: unknown) => isInteger(value) && value >= 0 && value <= MAX_CAPACITY
const hasCoordinates = createTypeGuard<Location>({ latitude: Number.isFinite, longitude: Number.isFinite })
const isLocation = (value: unknown) => hasCoordinates(value) && isValidLocation(value)

const isServerDescriptor = createTypeGuard<ServerDescriptor>({
  role: (role) => role === 'main' || role === 'regional',
  region: (region) => isString(region) && isRegionName(region),
  instance: isString,
  version: optional(isString),
  runId: optional(isString),
  baseUrl: isUrl,
  playerUrl: optional(isUrl),
  intervalMs: Number.isFinite,
  capacity: optional(isCount),
  activeSessions: optional(isCount),
  countedAt: optional(Number.isFinite),
  draining: isBoolean,
  location: optional(isLocation),
  acceptsBatches: optional(isBoolean),
  isAuthenticated: isBoolean,
  hasFeeds: optional(isBoolean),
  drainedAt: optional(Number.isFinite),
  queueDigests: optional((digests) => isObject(digests) && Object.values(digests).every(isString)),
  retentionMs: optional(Number.isFinite),
  problem: optional(isString),
})

const isOutage = createTypeGuard<Omit<Outage, 'isLocal'>>({
  startMs: Number.isFinite,
  endMs: Number.isFinite,
})

const isOutageList = (outages: unknown) => Array.isArray(outages) && outages.every(isOutage)
const isRenewal = createTypeGuard<PeerOutages>({ renewedAt: Number.isFinite, outages: isOutageList })

const isStoredLease = createTypeGuard<Omit<ServerLease, 'name'>>({
  descriptor: isServerDescriptor,
  meshAddress: isString,
  renewedAt: Number.isFinite,
  outages: optional(isOutageList),
  isShedding: optional((isShedding) => isShedding === true),
  isReliable: optional(isBoolean),
  isInMesh: optional(isBoolean),
  clockSkewMs: optional(Number.isFinite),
  timeSkewMs: optional(Number.isFinite),
})
