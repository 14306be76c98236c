import { isInteger, isObject, tryParseJson } from '../../base/exact-json.ts'
import { isValidLocation, type Location } from './location.ts'
import { isRegionName, MAX_CAPACITY, type RegionRegistration } from './region.ts'

/**
 * The facts that a server publishes about itself in the registry and the mesh. The object is serialized as
 * is, so its keys must not be renamed.
 */
export interface ServerMetadata extends RegionRegistration {
  readonly role: 'main' | 'regional'
  /**
   * Whether clients of this server subscribe to session updates. If so, it needs change events from its
   * peers.
   */
  readonly hasFeeds?: boolean
  /**
   * When the server last drained or released a region. A change makes its peers read the registry
   * immediately.
   */
  readonly drainedAt?: number
}

/** A server's entry in the registry. Every field except `name` is stored as JSON and must not be renamed. */
export interface ServerLease {
  /** The server's node name in the mesh. */
  readonly name: string
  readonly facts: ServerMetadata
  /** The address of the server's mesh node. Absent if the server is not a mesh member. */
  readonly meshAddress?: string
  /**
   * The time of the last renewal. It is only checked for changes, never compared with a clock. Leases from
   * earlier versions do not have it, nor do those that main writes for a registered server.
   */
  readonly renewedAt?: number
  /**
   * Present if main wrote this lease for a server that is not a mesh member. `at` is the main server's host,
   * and `atMs` is the time of the last heartbeat.
   */
  readonly registered?: { readonly at: string; readonly atMs: number }
}

export interface RegistryContent {
  readonly servers: readonly ServerLease[]
  /** The names of the regions that an operator has drained. */
  readonly drainedRegions: readonly string[]
  /** The regions that have ever had an authenticated server. */
  readonly authenticatedRegions: readonly string[]
  /** How long each region has been observed without a lease. Storing a duration avoids comparing clocks. */
  readonly outagesMs: ReadonlyMap<string, number>
}

/** The list of live servers, kept in the store. Servers that share a store use it to discover each other. */
export interface ServerRegistry {
  /** Creates or renews a server's lease, which expires after `ttlMs`. */
  renewLease(server: ServerLease, ttlMs: number): Promise<void>
  read(): Promise<RegistryContent>
  /** Writes a row that never expires. The last write wins, regardless of the writers' clocks. */
  put(row: RegistryRow): Promise<void>
}

/**
 * Hides unauthenticated registrations from a protected server. They can stay in the registry for hours after
 * an open cluster becomes protected.
 */
export function withoutUnauthenticated(registry: ServerRegistry): ServerRegistry {
  return {
    renewLease: (server, ttlMs) => registry.renewLease(server, ttlMs),
    put: (row) => registry.put(row),
    async read() {
      const content = await registry.read()
      return {
        ...content,
        servers: content.servers.filter(({ facts, registered }) => !registered || facts.isProven),
      }
    },
  }
}

export interface HasServerRegistry {
  readonly serverRegistry: ServerRegistry
}

/**
 * Name prefixes for rows that describe a region. Their entries are not JSON objects, so every version skips
 * them when it lists servers.
 */
const DRAINED = 'drained '
const AUTHENTICATED = 'authenticated '
const OUTAGE = 'outage '
/** The values of a flag row. Releasing a region sets its drain row to `no` instead of deleting it. */
const YES = 'yes'
const NO = 'no'

/** A registry row as the stores save it. */
export interface RegistryRow {
  readonly name: string
  readonly entry: string
}

export function toLeaseRow({ name, ...rest }: ServerLease): RegistryRow {
  return { name, entry: JSON.stringify(rest) }
}

export function toDrainRow(region: string, isDrained: boolean): RegistryRow {
  return { name: DRAINED + region, entry: isDrained ? YES : NO }
}

export function toAuthenticatedRow(region: string): RegistryRow {
  return { name: AUTHENTICATED + region, entry: YES }
}

export function toOutageRow(region: string, outageMs: number): RegistryRow {
  return { name: OUTAGE + region, entry: String(outageMs) }
}

/** Skips rows in an unknown format, which a newer version may have written. */
export function parseRegistryRows(rows: readonly RegistryRow[]): RegistryContent {
  const sorted = rows.toSorted((a, b) => (a.name < b.name ? -1 : 1))
  const byRegion = (prefix: string) =>
    sorted
      .filter(({ name }) => name.startsWith(prefix))
      .map(({ name, entry }) => ({ region: name.slice(prefix.length), entry }))
  const flagged = (prefix: string) =>
    byRegion(prefix).flatMap(({ region, entry }) => (entry === YES ? region : []))
  return {
    servers: sorted.flatMap(parseLeaseRow),
    drainedRegions: flagged(DRAINED),
    authenticatedRegions: flagged(AUTHENTICATED),
    outagesMs: new Map(byRegion(OUTAGE).map(({ region, entry }) => [region, Number(entry) || 0])),
  }
}

function parseLeaseRow({ name, entry }: RegistryRow): ServerLease[] {
  const server = tryParseJson(entry)
  return isServerEntry(server) ? [{ ...server, name }] : []
}

/**
 * Parses another server's facts from JSON. Returns undefined for an unknown format, such as a newer
 * version's.
 */
export function parseServerFacts(json: unknown): ServerMetadata | undefined {
  const facts = typeof json === 'string' ? tryParseJson(json) : undefined
  return isServerMetadata(facts) ? facts : undefined
}

/** Builds a type guard. The compiler requires a check for every field of `T`. Unknown fields are allowed. */
function shape<T>(checks: Record<keyof T, (value: unknown) => boolean>) {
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
const hasCoordinates = shape<Location>({ latitude: Number.isFinite, longitude: Number.isFinite })
/** A location is copied into responses as is, so it must not have extra fields. */
const isLocation = (value: unknown) =>
  hasCoordinates(value) && isValidLocation(value) && Object.keys(value).length === 2

const isServerMetadata = shape<ServerMetadata>({
  role: (role) => role === 'main' || role === 'regional',
  region: (region) => isString(region) && isRegionName(region),
  instance: isString,
  baseUrl: isUrl,
  playerUrl: optional(isUrl),
  intervalMs: Number.isFinite,
  capacity: optional(isCount),
  activeSessions: optional(isCount),
  countedAt: optional(Number.isFinite),
  draining: isBoolean,
  location: optional(isLocation),
  startsPerBatch: optional(isCount),
  isProven: optional(isBoolean),
  hasFeeds: optional(isBoolean),
  drainedAt: optional(Number.isFinite),
})

const isServerEntry = shape<Omit<ServerLease, 'name'>>({
  facts: isServerMetadata,
  meshAddress: optional(isString),
  renewedAt: optional(Number.isFinite),
  registered: optional(shape({ at: isString, atMs: Number.isFinite })),
})
