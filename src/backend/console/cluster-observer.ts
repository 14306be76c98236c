import { OperatingError } from '../../base/errors.ts'
import { runGuarded, type Runtime, withDeadline } from '../../base/runtime-port.ts'
import type { Mesh, MeshMember } from '../regions/discovery/mesh-port.ts'
import type { ServerLease } from '../regions/discovery/server-registry.ts'
import type { RegionHealth } from '../regions/failover/region-health.ts'
import type { RegionClient } from '../regions/ports.ts'
import { sessionsByServer, totalCapacity } from '../regions/region-load.ts'
import type { RegionInstance } from '../regions/region.ts'
import type { SessionStore } from '../sessions/ports.ts'
import { HttpProber } from './http-prober.ts'
import type { Cluster, ConsoleRegion, ConsoleServer, UnhealthyServer } from './state.ts'

const PING_INTERVAL_MS = 500
const COUNT_INTERVAL_MS = 1_000
/** After counting sessions, wait at least this many times as long as the count took. This protects a slow store. */
const COUNT_BACKOFF_FACTOR = 4
const COUNT_TIMEOUT_MS = 5_000
const MAX_COUNTED_REGIONS = 32
const DESCRIPTOR_TIMEOUT_MS = 10_000

export interface ClusterObserverDeps {
  readonly servers: { list(): readonly RegionInstance[] }
  readonly mesh: Pick<Mesh, 'members' | 'ping'> & { readonly leases?: readonly ServerLease[] | undefined }
  readonly client: Pick<RegionClient, 'send'>
  readonly regionHealth: Pick<RegionHealth, 'expected' | 'removed'>
  readonly store: Pick<SessionStore, 'countActive'>
  readonly runtime: Runtime
}

/**
 * Determines the state of each region for the console. The mesh can take many seconds to suspect a frozen server,
 * so the observer pings every member while a console is open. It probes servers outside the mesh over HTTP.
 * The results do not affect placement or failover.
 */
export class ClusterObserver {
  readonly #deps: ClusterObserverDeps
  readonly #createdAtMs: number
  /** The members that did not respond to their last two pings. */
  readonly #silent = new Set<string>()
  /** When each member's next ping is due. The value is infinite while a ping is in flight. */
  readonly #nextPingAtMs = new Map<string, number>()
  /** `reset` keeps its results, so that an unreachable server is not reported as recovered. */
  readonly #prober: HttpProber
  /** The number of active sessions in each unavailable region, according to the store. */
  #strandedSessions = new Map<string, number>()
  #nextCountAtMs = 0
  /** When the cached session counts expire. Relocating a session invalidates the counts immediately. */
  #countsExpireAtMs = 0
  #unavailable = new Set<string>()

  constructor(deps: ClusterObserverDeps) {
    this.#deps = deps
    this.#prober = new HttpProber(deps.client, deps.runtime)
    this.#createdAtMs = deps.runtime.monotonicNowMs()
  }

  /**
   * True just after startup, until the descriptor of every live peer has arrived. On slow links, this can take longer
   * than server discovery.
   */
  get isAwaitingDescriptor(): boolean {
    const { mesh, runtime } = this.#deps
    return (
      runtime.monotonicNowMs() - this.#createdAtMs < DESCRIPTOR_TIMEOUT_MS &&
      mesh.members().some(({ isSelf, status, descriptor }) => !isSelf && status === 'alive' && !descriptor)
    )
  }

  /**
   * Sends the pings, probes and count queries that are due.
   * Call this method several times a second while a console is open.
   */
  poll(): void {
    const { mesh, runtime } = this.#deps
    const nowMs = runtime.monotonicNowMs()
    const peers = new Set(
      mesh.members().flatMap((member) => (!member.isSelf && isLive(member) ? member.name : [])),
    )
    for (const name of this.#nextPingAtMs.keys())
      if (!peers.has(name)) {
        this.#nextPingAtMs.delete(name)
        this.#silent.delete(name)
      }
    for (const name of peers)
      if (nowMs >= (this.#nextPingAtMs.get(name) ?? 0)) runGuarded(runtime, () => this.#ping(name))
    this.#prober.poll(() => this.#urlsOutsideMesh())
    if (nowMs >= Math.max(this.#nextCountAtMs, this.#countsExpireAtMs) && this.#unavailable.size > 0)
      runGuarded(runtime, () => this.#countStrandedSessions())
  }

  /** Corrects the count until the next query, so that a session does not appear to have both left and remained. */
  sessionsRelocated(from: string, sessions: number): void {
    const stranded = this.#strandedSessions.get(from)
    if (stranded !== undefined) this.#strandedSessions.set(from, Math.max(0, stranded - sessions))
    this.#countsExpireAtMs = 0
  }

  /** Discards the polling results. Polling stops when no console is open, so the results would become stale. */
  reset(): void {
    this.#silent.clear()
    this.#strandedSessions.clear()
  }

  /** Returns the mesh members. A member that does not respond to pings is reported as suspect. */
  servers(): ConsoleServer[] {
    const { mesh, regionHealth } = this.#deps
    return mesh
      .members()
      .filter((member) => isLive(member) || !regionHealth.removed.includes(member.descriptor?.region ?? ''))
      .map(({ name, status, isSelf, descriptor }) => ({
        name,
        status: status === 'alive' && this.#silent.has(name) ? 'suspect' : status,
        isSelf,
        ...(descriptor && { role: descriptor.role, region: descriptor.region }),
        ...(descriptor?.version !== undefined && { version: descriptor.version }),
        ...(descriptor?.playerUrl !== undefined && { url: descriptor.playerUrl }),
      }))
  }

  /** A server reports its problem in its lease and in the mesh, because either can be what it has lost. */
  unhealthyServers(): UnhealthyServer[] {
    const { mesh } = this.#deps
    const reports = [...(mesh.leases ?? []), ...mesh.members().filter(isLive)]
    const latest = new Map(reports.map(({ name, descriptor }) => [name, descriptor]))
    return [...latest].flatMap(([name, descriptor]) =>
      descriptor?.problem ? { name, region: descriptor.region, problem: descriptor.problem } : [],
    )
  }

  blockedLinks(): Cluster['blockedLinks'] {
    const { leases = [] } = this.#deps.mesh
    return leases.flatMap(({ meshAddress: from, blockedPeers: to }) => (to ? { from, to } : []))
  }

  /**
   * Returns the regions, sorted by name. The registry remembers every region that has had a lease, so
   * an unavailable region stays in the list unless an operator removes it.
   */
  regions(): ConsoleRegion[] {
    const { servers, mesh, regionHealth } = this.#deps
    const instances = Map.groupBy(servers.list(), ({ region }) => region)
    const members = Map.groupBy(mesh.members(), ({ descriptor }) => descriptor?.region)
    const expected = new Set(regionHealth.expected)
    const mainRegions = mesh
      .members()
      .flatMap(({ descriptor }) => (descriptor?.role === 'main' ? descriptor.region : []))
    const regions = [...new Set([...instances.keys(), ...expected, ...mainRegions])]
      .sort()
      .map((region) => {
        const trusted = (instances.get(region) ?? []).filter((server) => isTrusted(server, expected))
        return mainRegions.includes(region)
          ? this.#summarizeMain(region, members.get(region) ?? [])
          : this.#summarize(region, trusted, members.get(region) ?? [])
      })
      .filter(({ region, status }) => status !== 'unavailable' || !regionHealth.removed.includes(region))
    this.#unavailable = new Set(
      regions.flatMap(({ region, status }) => (status === 'unavailable' ? region : [])),
    )
    for (const region of this.#strandedSessions.keys())
      if (!this.#unavailable.has(region)) this.#strandedSessions.delete(region)
    return regions.map((region) => this.#withOutage(region))
  }

  #summarize(
    region: string,
    instances: readonly RegionInstance[],
    members: readonly MeshMember[],
  ): ConsoleRegion {
    const available = instances.filter((instance) => this.#isAvailable(instance, members))
    const counts = [...sessionsByServer(instances).values()].filter((count) => count !== undefined)
    const capacity = available.length > 0 ? totalCapacity(available) : undefined
    const isDraining = available.every(({ draining }) => draining)
    const isThirdParty = members.length === 0 && !this.#deps.regionHealth.expected.includes(region)
    return {
      region,
      ...(isThirdParty && { isThirdParty }),
      status: available.length === 0 ? 'unavailable' : isDraining ? 'draining' : 'available',
      instances: available.length,
      ...(counts.length > 0 && { sessions: counts.reduce((sum, count) => sum + count) }),
      ...(capacity !== undefined && { capacity }),
      ...[...instances, ...members.map(({ descriptor }) => descriptor)].find((server) => server?.location)
        ?.location,
    }
  }

  #summarizeMain(region: string, members: readonly MeshMember[]): ConsoleRegion {
    const serving = members.filter((member) => this.#isServing(member))
    const { activeSessions, location } = (serving[0] ?? members[0])?.descriptor ?? {}
    return {
      region,
      isMain: true,
      status: serving.length === 0 ? 'unavailable' : 'available',
      instances: serving.length,
      ...(activeSessions !== undefined && { sessions: activeSessions }),
      ...location,
    }
  }

  /** The last session count from an unavailable region is stale, so this method uses the count from the store. */
  #withOutage(summary: ConsoleRegion): ConsoleRegion {
    if (summary.status !== 'unavailable') return summary
    const { sessions: _, ...rest } = summary
    const sessions = this.#strandedSessions.get(summary.region)
    return { ...rest, ...(sessions !== undefined && { sessions }) }
  }

  #isAvailable(server: RegionInstance, members: readonly MeshMember[]): boolean {
    if (server.liveness !== 'available') return false

    const candidates = findMembers(server, members)
    if (candidates.length === 0) return !this.#prober.isUnreachable(server.baseUrl)
    return candidates.some((member) => this.#isServing(member))
  }

  #isServing({ name, status, descriptor }: MeshMember): boolean {
    return status === 'alive' && !descriptor?.problem && !this.#silent.has(name)
  }

  async #ping(name: string): Promise<void> {
    const { mesh, runtime } = this.#deps
    this.#nextPingAtMs.set(name, Infinity)
    try {
      // Ping twice, so that a lost message or a pause in this process is not mistaken for an outage.
      if ((await mesh.ping([name])) || (await mesh.ping([name]))) this.#silent.delete(name)
      else this.#silent.add(name)
    } catch {
      // A ping throws once this server has left the mesh, which says nothing about the member.
    } finally {
      this.#nextPingAtMs.set(name, runtime.monotonicNowMs() + PING_INTERVAL_MS)
    }
  }

  #urlsOutsideMesh(): string[] {
    const { servers, mesh, regionHealth } = this.#deps
    const members = mesh.members()
    const expected = new Set(regionHealth.expected)
    return servers
      .list()
      .filter((server) => server.liveness === 'available' && isTrusted(server, expected))
      .filter((server) => findMembers(server, members).length === 0)
      .sort((a, b) => Number(b.isAuthenticated) - Number(a.isAuthenticated))
      .map(({ baseUrl }) => baseUrl)
  }

  async #countStrandedSessions(): Promise<void> {
    const { store, regionHealth, runtime } = this.#deps
    const startedAtMs = runtime.monotonicNowMs()
    this.#nextCountAtMs = Infinity
    this.#countsExpireAtMs = startedAtMs + COUNT_INTERVAL_MS
    const isExpected = (region: string) => Number(regionHealth.expected.includes(region))
    const regions = [...this.#unavailable].sort((a, b) => isExpected(b) - isExpected(a))
    try {
      await withDeadline(runtime, COUNT_TIMEOUT_MS, async (deadline) => {
        for (const region of regions.slice(0, MAX_COUNTED_REGIONS))
          this.#strandedSessions.set(region, await store.countActive(region, deadline))
      })
    } catch (error) {
      this.#strandedSessions.clear()
      if (!(error instanceof OperatingError)) throw error
    } finally {
      const nowMs = runtime.monotonicNowMs()
      this.#nextCountAtMs = nowMs + COUNT_BACKOFF_FACTOR * (nowMs - startedAtMs)
    }
  }
}

/** Returns the mesh members that may be this server. The list is empty for a server outside the mesh. */
function findMembers(
  { region, instance, baseUrl, draining }: RegionInstance,
  members: readonly MeshMember[],
): MeshMember[] {
  const namesakes = members.filter(
    ({ status, descriptor }) =>
      descriptor?.region === region &&
      descriptor.instance === instance &&
      (status === 'left' ? draining : status !== 'dead'),
  )
  // Several servers can share an instance name, so match by URL. The match can fail if a loopback URL was rewritten.
  const exact = namesakes.filter(({ descriptor }) => descriptor?.baseUrl === baseUrl)
  return exact.length > 0 ? exact : namesakes
}

/** An unauthenticated registration must not hide the outage of a real region. */
function isTrusted({ region, isAuthenticated }: RegionInstance, expected: ReadonlySet<string>): boolean {
  return isAuthenticated || !expected.has(region)
}

function isLive({ status }: MeshMember): boolean {
  return status === 'alive' || status === 'suspect'
}
