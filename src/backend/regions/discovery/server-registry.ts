import { z } from 'zod'
import { tryParseJson } from '../../../base/exact-json.ts'
import type { Outage, PeerOutages } from '../outages/outages.ts'
import { isValidLocation } from '../location.ts'
import { isRegionName, MAX_CAPACITY, type RegionRegistration } from '../region.ts'

const url = z.string().refine((value) => URL.canParse(value))
const count = z.int().min(0).max(MAX_CAPACITY)

const registrationFields = {
  region: z.string().refine(isRegionName),
  instance: z.string(),
  baseUrl: url,
  playerUrl: url.exactOptional(),
  intervalMs: z.number(),
  capacity: count.exactOptional(),
  activeSessions: count.exactOptional(),
  countedAt: z.number().exactOptional(),
  draining: z.boolean(),
  // Unknown fields must be dropped, because a location is copied into API responses as is.
  location: z.object({ latitude: z.number(), longitude: z.number() }).refine(isValidLocation).exactOptional(),
  isAuthenticated: z.boolean(),
} satisfies Record<keyof RegionRegistration, z.ZodType>

const serverDescriptor = z.object({
  ...registrationFields,
  role: z.enum(['main', 'regional']),
  /** The version of Gamemesh. Absent for a server that is known only from its registrations. */
  version: z.string().exactOptional(),
  /** Identifies one run of the server. Unlike the server's name, it changes with each restart. */
  runId: z.string().exactOptional(),
  /** True if this server needs change events from its peers, because its clients subscribe to session updates. */
  hasFeeds: z.boolean().exactOptional(),
  /** When the server last started or canceled the drain of a region. Peers reread the registry when this changes. */
  drainedAt: z.number().exactOptional(),
  /** The digest of each queue's definition, by name. Absent if matchmaking is off. */
  queueDigests: z.record(z.string(), z.string()).exactOptional(),
  /** How long the server keeps ended sessions. Absent if it keeps them forever. */
  retentionMs: z.number().exactOptional(),
  /** The `HealthProblem` that makes the server unhealthy. Absent if it is healthy. */
  problem: z.string().exactOptional(),
})

/** What a server publishes about itself in the registry and the mesh. */
export type ServerDescriptor = Readonly<z.infer<typeof serverDescriptor>>

/** Only matchmaking needs the mesh. Servers without queues may run behind firewalls that block it. */
export function needsMesh({ queueDigests }: ServerDescriptor): boolean {
  return queueDigests !== undefined
}

/** Keeps unknown fields, because a new server copies these outages into its own lease. */
const outageList: z.ZodType<readonly Outage[]> = z
  .looseObject({ startMs: z.number(), endMs: z.number() })
  .array()
const renewal = z.object({ renewedAt: z.number(), outages: outageList })

const storedLease = z.object({
  descriptor: serverDescriptor,
  /** The address of the server's mesh node. */
  meshAddress: z.string(),
  /** The time of the last renewal. Failure detection only checks whether it has changed, so it ignores clock skew. */
  renewedAt: z.number(),
  /** The recent outages of the cluster, which pause match clocks. Absent if the server does not know them. */
  outages: outageList.exactOptional(),
  /** Present while the server `needsSurge`, even if it sheds nothing. Other versions read the field by this name. */
  isShedding: z.literal(true).exactOptional(),
  /** True if the server could take over an unhealthy server's players. See `ServerHealth.isReliable`. */
  isReliable: z.boolean().exactOptional(),
  /** True if another server has recently responded to it in the mesh. */
  isInMesh: z.boolean().exactOptional(),
  /** The mesh addresses of a few running servers with queues that it cannot reach. */
  blockedPeers: z.string().array().exactOptional(),
  /** How far the server's system clock is ahead of the store's. */
  clockSkewMs: z.number().exactOptional(),
  /** The same for the time that the server uses. Absent unless the store or another server has confirmed that time. */
  timeSkewMs: z.number().exactOptional(),
  /** How late the server can expire data after a jump of the cluster's time. The sign is the jump's direction. */
  clockUncertaintyMs: z.number().exactOptional(),
})

/** A server's entry in the registry. Each server writes only its own lease. */
export interface ServerLease extends Readonly<z.infer<typeof storedLease>> {
  /** The server's node name in the mesh. */
  readonly name: string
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
  /** Creates or renews a lease, which expires after `ttlMs`. Also writes `toLastRenewalRow`, which never expires. */
  renewLease(server: ServerLease, ttlMs: number): Promise<void>
  read(): Promise<RegistryContent>
  /** Writes a row that never expires. The last write wins, regardless of the writers' clocks. */
  put(row: RegistryRow): Promise<void>
  /** Queries up to `limit` nodes of the store for their time. Absent if the store uses this machine's clock. */
  readClocks?(limit: number): { readonly node: string; readonly nowMs: Promise<number> }[]
}

/** Name prefixes for rows that describe a region. Only a lease's name has no space. */
const DRAINED = 'drained '
const LEASED = 'leased '
const REMOVED = 'removed '
const OUTAGE = 'outage '
const LAST_RENEWAL = 'last renewal'
/** The values of a boolean row. Canceling a drain sets the region's row to `no` instead of deleting the row. */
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
  const renewalRow = rows.find(({ name }) => name === LAST_RENEWAL)
  const lastRenewal = renewalRow && renewal.safeParse(tryParseJson(renewalRow.entry)).data
  const servers: ServerLease[] = []
  const unreadableServers: string[] = []
  for (const { name, entry } of sortedRows.filter((row) => !row.name.includes(' '))) {
    const lease = storedLease.safeParse(tryParseJson(entry)).data
    if (lease) servers.push({ ...lease, name })
    else unreadableServers.push(name)
  }
  return {
    servers,
    ...(unreadableServers.length > 0 && { unreadableServers }),
    ...(lastRenewal && { lastRenewal }),
    drainedRegions: regionsWithFlag(DRAINED),
    leasedRegions: regionsWithFlag(LEASED),
    removedRegions: regionsWithFlag(REMOVED),
    outagesMs: new Map(byRegion(OUTAGE).map(({ region, entry }) => [region, Number(entry) || 0])),
  }
}

/** Parses another server's descriptor from JSON, or returns undefined if it is malformed. */
export function parseServerDescriptor(json: unknown): ServerDescriptor | undefined {
  return typeof json === 'string' ? serverDescriptor.safeParse(tryParseJson(json)).data : undefined
}
