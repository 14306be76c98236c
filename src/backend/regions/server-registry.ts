import { isInteger, isObject, tryParseJson } from '../../base/exact-json.ts'
import { isOnEarth, type Location } from './location.ts'
import { isRegionName, MAX_CAPACITY, type RegionRegistration } from './region.ts'

/** What a server says about itself, in the book and in the mesh. */
export interface ServerFacts extends RegionRegistration {
  readonly role: 'main' | 'regional'
  /** Clients follow sessions at this server, so it wants news. */
  readonly hasFeeds?: boolean
  /** When it last drained or released a region. A new time is news: the others read the book at once. */
  readonly drainedAt?: number
}

/** A server in the book. */
export interface SignedServer {
  /** That of its node in the mesh. */
  readonly name: string
  readonly facts: ServerFacts
  /** Where its node listens. Absent for a server that is no node. */
  readonly meshAddress?: string
  /** Changes with every renewal of the lease; never compared with a clock. Absent for registrations and earlier versions. */
  readonly renewedAt?: number
  /** Main signs for a server that is no node: on which host, and when the server has registered there. */
  readonly registered?: { readonly at: string; readonly atMs: number }
}

export interface RegistryContent {
  readonly servers: readonly SignedServer[]
  /** The regions that an operator has drained, by name. */
  readonly drainedRegions: readonly string[]
  /** The regions that have ever had an authenticated server. */
  readonly authenticatedRegions: readonly string[]
  /** By region: how long servers have observed it without a lease. A duration, so that no clocks are compared. */
  readonly outagesMs: ReadonlyMap<string, number>
}

/** The list of live servers in the store. Servers that share a store find each other by it. */
export interface ServerRegistry {
  /** Says that the server is alive. Its row disappears after `forMs`, unless it is signed again. */
  sign(server: SignedServer, forMs: number): Promise<void>
  read(): Promise<RegistryContent>
  /** Writes a row that never expires. The last write wins, whatever the clocks of the writers say. */
  put(row: RegistryRow): Promise<void>
}

/** The book as a protected server reads it. Registrations from the time when the cluster was open can stay in it for hours. */
export function withoutUnauthenticated(registry: ServerRegistry): ServerRegistry {
  return {
    sign: (server, forMs) => registry.sign(server, forMs),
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

/** What an opened store has besides its sessions. */
export interface HasServerRegistry {
  readonly serverRegistry: ServerRegistry
}

/** Prefixes of the rows that describe a region. Their entries are not objects, so every version skips them when it lists servers. */
const DRAINED = 'drained '
const AUTHENTICATED = 'authenticated '
const OUTAGE = 'outage '
/** The entry of a drained region. One that was released stays, with another text. */
const YES = 'yes'
const NO = 'no'

/** One row of the table in which stores keep the book. */
export interface RegistryRow {
  readonly name: string
  readonly entry: string
}

export function rowOfServer({ name, ...rest }: SignedServer): RegistryRow {
  return { name, entry: JSON.stringify(rest) }
}

export function rowOfDrain(region: string, isDrained: boolean): RegistryRow {
  return { name: DRAINED + region, entry: isDrained ? YES : NO }
}

export function rowOfAuthenticated(region: string): RegistryRow {
  return { name: AUTHENTICATED + region, entry: YES }
}

export function rowOfOutage(region: string, outageMs: number): RegistryRow {
  return { name: OUTAGE + region, entry: String(outageMs) }
}

/** Rows that a later version wrote in another form are left out. */
export function contentOf(rows: readonly RegistryRow[]): RegistryContent {
  const sorted = rows.toSorted((a, b) => (a.name < b.name ? -1 : 1))
  const byRegion = (prefix: string) =>
    sorted
      .filter(({ name }) => name.startsWith(prefix))
      .map(({ name, entry }) => ({ region: name.slice(prefix.length), entry }))
  const flagged = (prefix: string) =>
    byRegion(prefix).flatMap(({ region, entry }) => (entry === YES ? region : []))
  return {
    servers: sorted.flatMap(serverIn),
    drainedRegions: flagged(DRAINED),
    authenticatedRegions: flagged(AUTHENTICATED),
    outagesMs: new Map(byRegion(OUTAGE).map(({ region, entry }) => [region, Number(entry) || 0])),
  }
}

function serverIn({ name, entry }: RegistryRow): SignedServer[] {
  const server = tryParseJson(entry)
  return isServerEntry(server) ? [{ ...server, name }] : []
}

/** The facts of another server, from their JSON. Undefined if a later version writes them in another form. */
export function serverFactsIn(text: unknown): ServerFacts | undefined {
  const facts = typeof text === 'string' ? tryParseJson(text) : undefined
  return isServerFacts(facts) ? facts : undefined
}

/** A check for every field, so that a new field cannot be added without one. Unknown fields are allowed. */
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
/** It is copied into responses as a whole, so it can have no other fields. */
const isLocation = (value: unknown) =>
  hasCoordinates(value) && isOnEarth(value) && Object.keys(value).length === 2

const isServerFacts = shape<ServerFacts>({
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

const isServerEntry = shape<Omit<SignedServer, 'name'>>({
  facts: isServerFacts,
  meshAddress: optional(isString),
  renewedAt: optional(Number.isFinite),
  registered: optional(shape({ at: isString, atMs: Number.isFinite })),
})
