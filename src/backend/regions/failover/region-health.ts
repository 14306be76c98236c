import { fnv1a } from '../../../base/rng.ts'
import type { Runtime } from '../../../base/runtime-port.ts'
import type { SessionCount } from '../../sessions/active-count.ts'
import type { KnownServers } from '../discovery/known-servers.ts'
import {
  type RegistryContent,
  type RegistryRow,
  toLeasedRow,
  toDrainRow,
  toOutageRow,
  toRemovedRow,
  type ServerLease,
} from '../discovery/server-registry.ts'
import { type PeerLeases, STALE_AFTER_RENEWALS, STOPPED_AFTER_RENEWALS } from '../health/peer-leases.ts'

/** How long a registry snapshot stays valid. This is long enough to tolerate a few failed reads. */
const SNAPSHOT_TTL_MS = 15_000
/**
 * After this long without a mesh response, this server assumes that it may be partitioned from its peers. This timeout
 * expires before the mesh would declare a member dead.
 */
const MESH_SILENCE_MS = 2_000
/** After this long without a successful registry read, this server assumes that its site may be partitioned. */
const STORE_SILENCE_MS = 5_000

/** One read of the registry, without the leases of unhealthy servers. */
interface Snapshot {
  readonly content: RegistryContent
  readonly localLease: ServerLease
  readonly atMs: number
}

/**
 * Determines which regions are unavailable, and which of the running servers does each background duty.
 *
 * Players leave an unavailable region, so a false alarm is expensive. But silence is ambiguous. When `main` hears
 * nothing from `eu`, either `eu` has crashed, or `main` itself is cut off. So `main` believes the mesh only while some
 * other member responds to it, and believes the leases only while it can renew and read its own:
 *
 * - `eu` crashes or freezes, and `us` still responds to `main`. The mesh declares `eu` dead, which makes it unavailable
 *   within about 5 s. The same happens if `eu` loses only the mesh, although it still renews its lease.
 * - `eu` crashes, and `main` has no other peer. `main` now gets no mesh responses at all, so it waits until the lease
 *   of `eu` is stale, which takes 6 to 8 s.
 * - The mesh between those two servers is cut. Both keep renewing their leases, so both regions stay available.
 * - `eu` loses only the store. It is still alive in the mesh, so it stays available until it reports its problem.
 * - `main` loses the store. No lease becomes stale, and after 15 s, `main` reports no region as unavailable at all.
 *   Neither does a server that is unhealthy, or that has not read the registry yet.
 *
 * A region is unavailable only if all of its servers are. In this file, an outage is a region's time without any lease.
 * It starts later, when the last lease expires or reports a problem, and `Evacuation` acts on its duration.
 */
export class RegionHealth {
  readonly #servers: KnownServers
  readonly #peerLeases: Pick<PeerLeases, 'missedRenewals'>
  readonly #runtime: Runtime
  #snapshot: Snapshot | undefined
  #lastContent: RegistryContent | undefined
  #meshResponseAtMs = Number.NEGATIVE_INFINITY
  #storeRecoveredAtMs = Number.NEGATIVE_INFINITY
  #watchedRegions: readonly string[] = []
  /** When each watched region's outage started, on this server's monotonic clock. */
  #outageStartsMs = new Map<string, number>()

  constructor(servers: KnownServers, peerLeases: Pick<PeerLeases, 'missedRenewals'>, runtime: Runtime) {
    this.#servers = servers
    this.#peerLeases = peerLeases
    this.#runtime = runtime
  }

  /** Records a read of the registry. It counts as a snapshot only if it contains this server's own lease. */
  recordSnapshot(content: RegistryContent, localName: string): void {
    this.#servers.drainedRegions = content.drainedRegions
    this.#lastContent = content
    const previous = this.#freshSnapshot()
    if (this.storeAvailableSinceMs === Infinity) this.#storeRecoveredAtMs = this.#runtime.monotonicNowMs()
    const localLease = content.servers.find(({ name }) => name === localName)
    this.#snapshot = localLease && { content, localLease, atMs: this.#runtime.monotonicNowMs() }
    // Reset the outage timers after a gap between reads. The store may have been down, which would have kept healthy
    // regions from renewing their leases.
    if (!previous) this.#outageStartsMs.clear()
    this.#updateOutages()
  }

  /** Records that a mesh member responded to this server. */
  recordMeshResponse(): void {
    this.#meshResponseAtMs = this.#runtime.monotonicNowMs()
  }

  isMeshResponsive(): boolean {
    return this.#runtime.monotonicNowMs() - this.#meshResponseAtMs < MESH_SILENCE_MS
  }

  /** Returns whether the region is draining or unavailable. */
  isUnavailable(region: string): boolean {
    const snapshot = this.#freshSnapshot()
    if (!snapshot) return false
    if (this.drained.includes(region)) return true
    const { content } = snapshot
    const leases = content.servers.filter(({ descriptor }) => descriptor.region === region)

    // A mesh node that gets no responses suspects itself, and can list a crashed peer as alive for tens of seconds.
    // Stale leases therefore overrule it.
    if (!this.isMeshResponsive() && leases.length > 0 && leases.every((server) => this.#isStale(server)))
      return true

    // Otherwise, one healthy member of the mesh keeps its region available, whatever its lease says.
    if (this.#servers.hasAvailable(region, hasHadLease(content, region))) return false

    // The mesh shows no such member. But this server may be new or cut off, so each lease must be ruled out too.
    return leases.every((server) => this.#isServerUnavailable(server))
  }

  /**
   * Returns the availability of each region that has ever had a lease. Drained and removed regions are omitted. The
   * region names come from the registry, so restarting this server does not hide an outage. The result is empty while
   * this server cannot reach the store.
   */
  availabilityByRegion(): ReadonlyMap<string, boolean> {
    const regions = this.#freshSnapshot() ? this.expected : []
    return new Map(
      regions
        .filter((region) => !this.drained.includes(region))
        .map((region) => [region, !this.isUnavailable(region)]),
    )
  }

  /** Sets the regions whose outages are tracked. */
  watch(regions: readonly string[]): void {
    this.#watchedRegions = regions
    this.#updateOutages()
  }

  /**
   * Returns the duration of a watched region's outage, as of the last registry read. An outage is a period in which the
   * region has no lease. Time during which no server watched the region is not counted.
   */
  outageMs(region: string): number {
    const snapshot = this.#freshSnapshot()
    const startMs = this.#outageStartsMs.get(region)
    return snapshot && startMs !== undefined ? snapshot.atMs - startMs : 0
  }

  /**
   * Returns the failover state that is not in the registry yet. Saving these rows preserves the state across restarts.
   * The list is usually empty.
   */
  unsavedRows(): RegistryRow[] {
    const snapshot = this.#freshSnapshot()
    if (!snapshot) return []
    const { content, localLease } = snapshot
    const regions = new Set([
      ...content.servers.map(({ descriptor }) => descriptor.region),
      ...this.#watchedRegions,
    ])
    const rows: RegistryRow[] = []
    for (const region of regions) {
      if (region !== localLease.descriptor.region && !this.isAssignedHere(region)) continue
      if (hasLease(content, region) && !content.leasedRegions.includes(region)) rows.push(toLeasedRow(region))
      const storedMs = content.outagesMs.get(region) ?? 0
      const outageMs = Math.floor(this.outageMs(region))
      const hasRecovered = storedMs > 0 && hasLease(content, region)
      if (hasRecovered || outageMs > storedMs) rows.push(toOutageRow(region, outageMs))
    }
    // If a removed region comes back online, resume monitoring it and cancel its old drain. The main server also writes
    // these rows, on behalf of third-party servers.
    const { role, region: localRegion, draining: isStopping } = localLease.descriptor
    for (const region of content.removedRegions) {
      const isAvailable = this.#servers.hasAvailable(region, hasHadLease(content, region))
      if (region === localRegion ? !isStopping : role === 'main' && isAvailable)
        rows.push(toRemovedRow(region, false), toDrainRow(region, false))
    }
    return rows
  }

  /** The regions that an operator has drained. */
  get drained(): readonly string[] {
    return this.#servers.drainedRegions
  }

  /**
   * The regions that have ever had a lease, except for removed regions. While the store is unreachable, this is the
   * last known list.
   */
  get expected(): readonly string[] {
    return this.#lastContent?.leasedRegions.filter((region) => !this.removed.includes(region)) ?? []
  }

  /** The regions that an operator has removed. */
  get removed(): readonly string[] {
    return this.#lastContent?.removedRegions ?? []
  }

  /** The time since which this server has had uninterrupted access to the store, or Infinity if it has none now. */
  get storeAvailableSinceMs(): number {
    const silenceMs = this.#runtime.monotonicNowMs() - (this.#snapshot?.atMs ?? -Infinity)
    return silenceMs < STORE_SILENCE_MS ? this.#storeRecoveredAtMs : Infinity
  }

  /** Returns whether the region has a running server, according to the mesh, a heartbeat or a lease. */
  hasLiveServer(region: string): boolean {
    const content = this.#lastContent
    if (!content) return this.#servers.hasAvailable(region, false)
    return (
      this.#servers.hasAvailable(region, hasHadLease(content, region)) ||
      this.#runningServers().some(({ descriptor }) => descriptor.region === region)
    )
  }

  /** Returns whether any running server in the region has connected players. */
  hasFeeds(region: string): boolean {
    return this.#runningServers().some(
      ({ descriptor }) => descriptor.region === region && descriptor.hasFeeds,
    )
  }

  /** Returns the servers that accept sessions and can reach the store. */
  availableServers(): ServerLease[] {
    return this.#runningServers().filter(({ descriptor }) => !this.drained.includes(descriptor.region))
  }

  /** Returns whether this server is responsible for evacuating the region. */
  isAssignedHere(region: string): boolean {
    return this.#isLocal(assignee(region, this.#runningServers()))
  }

  /** Returns whether this server deletes old sessions. Only servers with the shortest retention period qualify. */
  isRetentionSweeper(): boolean {
    const byPeriod = Map.groupBy(
      this.#runningServers(),
      ({ descriptor }) => descriptor.retentionMs ?? Infinity,
    )
    return this.#isLocal(assignee('retention', byPeriod.get(Math.min(...byPeriod.keys())) ?? []))
  }

  /**
   * Returns whether this server is the region's leader, which sweeps and counts the region's sessions. The leader is
   * one of the region's own servers, or any other server if the region has none.
   */
  isLeaderOf(region: string): boolean {
    const leader = this.#leaderIn(region)
    return leader ? this.#isLocal(leader) : this.isAssignedHere(region)
  }

  /**
   * Returns the session count in the lease of the region's leader. Returns undefined if no other server in the region
   * is known to be the leader.
   */
  publishedCount(region: string): SessionCount | undefined {
    // A slow store must not make every server start counting.
    if (this.#lastContent && !this.#freshSnapshot()) return {}
    const leader = this.#leaderIn(region)
    if (!leader || this.#isLocal(leader)) return undefined
    const { activeSessions, countedAt } = leader.descriptor
    return activeSessions === undefined || countedAt === undefined ? {} : { activeSessions, countedAt }
  }

  #leaderIn(region: string): ServerLease | undefined {
    return assignee(
      region,
      this.#runningServers().filter(({ descriptor }) => descriptor.region === region),
    )
  }

  #isLocal(server: ServerLease | undefined): boolean {
    return server !== undefined && server.name === this.#snapshot?.localLease.name
  }

  #updateOutages(): void {
    const snapshot = this.#freshSnapshot()
    if (!snapshot) return
    const { content, atMs } = snapshot
    const startsMs = new Map<string, number>()
    for (const region of this.#watchedRegions) {
      if (hasLease(content, region)) continue
      const storedStartMs = atMs - (content.outagesMs.get(region) ?? 0)
      startsMs.set(region, Math.min(storedStartMs, this.#outageStartsMs.get(region) ?? atMs))
    }
    this.#outageStartsMs = startsMs
  }

  #runningServers(): ServerLease[] {
    const leases = this.#freshSnapshot()?.content.servers ?? []
    return leases.filter((server) => !server.descriptor.draining && !this.#isServerUnavailable(server))
  }

  /**
   * Returns true if the server's lease is stale, or if the mesh credibly reports that it has failed. While this server
   * gets no mesh responses, it may be the one that is cut off, so only the lease counts.
   */
  #isServerUnavailable(server: ServerLease): boolean {
    if (this.#isStale(server)) return true
    return (
      this.isMeshResponsive() && this.#servers.isKnownUnavailable(server.name, this.#trustMeshAfterMs(server))
    )
  }

  /**
   * Returns a cutoff time. If the mesh declared `server` dead before the cutoff, the declaration is ignored.
   *
   * Suppose that the site of `main` and `eu` is cut off for 30 s. Both lose the store, and declare `us` dead. They
   * still respond to each other, so their mesh seems to work. When the partition heals, the store can recover before
   * the mesh has corrected itself, and `main` would then take the sessions of a healthy `us`. A declaration from before
   * the store's recovery therefore counts only if the server has also stopped renewing its lease.
   */
  #trustMeshAfterMs(server: ServerLease): number {
    if (this.#peerLeases.missedRenewals(server) >= STOPPED_AFTER_RENEWALS) return Number.NEGATIVE_INFINITY
    return this.storeAvailableSinceMs
  }

  #isStale(server: ServerLease): boolean {
    return this.#peerLeases.missedRenewals(server) >= STALE_AFTER_RENEWALS
  }

  #freshSnapshot(): Snapshot | undefined {
    const snapshot = this.#snapshot
    return snapshot && this.#runtime.monotonicNowMs() - snapshot.atMs < SNAPSHOT_TTL_MS ? snapshot : undefined
  }
}

/** Chooses a server by rendezvous hashing, so all servers agree as long as they read the same registry. */
export function assignee<Server extends Pick<ServerLease, 'name'>>(
  duty: string,
  servers: readonly Server[],
): Server | undefined {
  const rank = ({ name }: Server) => fnv1a(`${duty} ${name}`)
  return servers.reduce((best, server) => (best && rank(best) >= rank(server) ? best : server), servers[0])
}

/**
 * Returns true if the region has ever had a lease. Heartbeats cannot make such a region available. Otherwise, a fake
 * registration or the last heartbeat of a crashed server could hide an outage.
 */
function hasHadLease(content: RegistryContent, region: string): boolean {
  return content.leasedRegions.includes(region) || hasLease(content, region)
}

export function hasLease({ servers }: RegistryContent, region: string): boolean {
  return servers.some(({ descriptor }) => descriptor.region === region)
}
