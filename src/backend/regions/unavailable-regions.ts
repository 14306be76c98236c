import { fnv1a } from '../../base/rng.ts'
import type { Runtime } from '../../base/runtime-port.ts'
import type { KnownServers } from './known-servers.ts'
import { keyOf } from './region.ts'
import {
  type RegistryContent,
  type RegistryRow,
  rowOfAuthenticated,
  rowOfOutage,
  type SignedServer,
} from './server-registry.ts'

/** How long a registry read stays valid, which allows a few later reads to fail. */
const READING_COUNTS_MS = 15_000
/** Without an answer for so long this server may be cut off. The mesh needs longer to call a member dead. */
const ANSWERS_WITHIN_MS = 2_000
/**
 * A lease is stale when this server has renewed its own this many times since the other one last changed. Counting renewals
 * instead of seconds keeps a slow store, or a pause of this process, from making healthy servers look dead.
 */
const RENEWALS_UNTIL_STALE = 3

interface Reading {
  readonly content: RegistryContent
  readonly own: SignedServer
  readonly atMs: number
  /** By server: how often this server has renewed its lease since that one did. */
  readonly missedRenewals: ReadonlyMap<string, number>
}

/**
 * Which regions have no server that takes sessions. A server that has just started, or is cut off, sees no others either: so only
 * a server whose own signature is in the book judges others.
 */
export class GoneRegions {
  readonly #servers: KnownServers
  readonly #runtime: Runtime
  #reading: Reading | undefined
  #answeredAtMs = Number.NEGATIVE_INFINITY
  #watched: readonly string[] = []
  /** When the outage of each watched region began, on this server's monotonic clock. */
  #outageStartsMs = new Map<string, number>()

  constructor(servers: KnownServers, runtime: Runtime) {
    this.#servers = servers
    this.#runtime = runtime
  }

  noteReading(content: RegistryContent, ownName: string): void {
    this.#servers.drainedRegions = content.drainedRegions
    const previous = this.#lastReading()
    const own = content.servers.find(({ name }) => name === ownName)
    this.#reading = own && {
      content,
      own,
      atMs: this.#runtime.monotonicNowMs(),
      missedRenewals: countMissedRenewals(previous, content, own),
    }
    // A gap in the reads may be an outage of the store, during which no region could renew a lease.
    if (!previous) this.#outageStartsMs.clear()
    this.#updateOutages()
  }

  /** A server in the mesh has answered this one. */
  noteAnswer(): void {
    this.#answeredAtMs = this.#runtime.monotonicNowMs()
  }

  /** Whether the region is drained or has no server that takes sessions. */
  isGone(region: string): boolean {
    const reading = this.#lastReading()
    if (!reading) return false
    if (this.drained.includes(region)) return true
    const { content } = reading
    const leases = leasesOf(content, region)
    // Without responses, the mesh can take tens of seconds to declare a member dead, and heartbeats take longer still.
    if (!this.#isInTouch() && leases.length > 0 && leases.every((server) => this.#isStale(server)))
      return true
    if (this.#servers.hasAvailable(region, isAuthenticated(content, region))) return false
    return leases.every((server) => this.#isDown(server))
  }

  /** Sets the regions whose outages are timed. */
  watch(regions: readonly string[]): void {
    this.#watched = regions
    this.#updateOutages()
  }

  /** How long a watched region has had no lease, up to the last read. Only time that some server has observed counts. */
  outageMs(region: string): number {
    const reading = this.#lastReading()
    const startMs = this.#outageStartsMs.get(region)
    return reading && startMs !== undefined ? reading.atMs - startMs : 0
  }

  /** What this server has to store so that failover survives restarts. Empty while all regions are healthy. */
  unsavedRows(): RegistryRow[] {
    const reading = this.#lastReading()
    if (!reading) return []
    const { content, own } = reading
    const regions = new Set([...content.servers.map(({ facts }) => facts.region), ...this.#watched])
    const rows: RegistryRow[] = []
    for (const region of regions) {
      if (region !== own.facts.region && !this.isMine(region)) continue
      if (isAuthenticated(content, region) && !content.authenticatedRegions.includes(region))
        rows.push(rowOfAuthenticated(region))
      const storedMs = content.outagesMs.get(region) ?? 0
      const outageMs = Math.floor(this.outageMs(region))
      const hasRecovered = storedMs > 0 && hasRunningServer(content, region)
      if (hasRecovered || outageMs > storedMs) rows.push(rowOfOutage(region, outageMs))
    }
    return rows
  }

  /** The regions that an operator has drained. */
  get drained(): readonly string[] {
    return this.#servers.drainedRegions
  }

  /** The servers that take sessions and reach the store. */
  takingServers(): SignedServer[] {
    const content = this.#lastReading()?.content
    if (!content) return []
    return this.#runningServers().filter(
      (server) => !this.drained.includes(server.facts.region) && countsForRegion(content, server),
    )
  }

  /** Whether the sessions of the region are for this server to move. Servers that read the same book agree on one. */
  isMine(region: string): boolean {
    let [adopter, highest] = ['', -1]
    for (const { name, meshAddress } of this.#runningServers()) {
      // Only the servers that are nodes of the mesh move sessions.
      const rank = meshAddress === undefined ? -1 : fnv1a(`${region} ${name}`)
      if (rank > highest) [adopter, highest] = [name, rank]
    }
    return adopter === this.#reading?.own.name
  }

  #updateOutages(): void {
    const reading = this.#lastReading()
    if (!reading) return
    const { content, atMs } = reading
    const startsMs = new Map<string, number>()
    for (const region of this.#watched) {
      if (hasRunningServer(content, region)) continue
      const storedStartMs = atMs - (content.outagesMs.get(region) ?? 0)
      startsMs.set(region, Math.min(storedStartMs, this.#outageStartsMs.get(region) ?? atMs))
    }
    this.#outageStartsMs = startsMs
  }

  #runningServers(): SignedServer[] {
    const signed = this.#lastReading()?.content.servers ?? []
    return signed.filter((server) => !server.facts.draining && !this.#isDown(server))
  }

  /**
   * The mesh detects a crash first, but a server that gets no responses may be the one that is cut off. The lease tells the two
   * cases apart: a server on the other side of a partition keeps renewing it.
   */
  #isDown(server: SignedServer): boolean {
    const isLossCredible = this.#isInTouch() || server.registered !== undefined
    return (isLossCredible && this.#servers.hasLost(server)) || this.#isStale(server)
  }

  /** A server that registered before it joined the mesh has a second row, which is stale when its own lease is. */
  #isStale({ facts }: SignedServer): boolean {
    return (this.#reading?.missedRenewals.get(keyOf(facts)) ?? 0) >= RENEWALS_UNTIL_STALE
  }

  #isInTouch(): boolean {
    return this.#runtime.monotonicNowMs() - this.#answeredAtMs < ANSWERS_WITHIN_MS
  }

  #lastReading(): Reading | undefined {
    const reading = this.#reading
    return reading && this.#runtime.monotonicNowMs() - reading.atMs < READING_COUNTS_MS ? reading : undefined
  }
}

/** Leases without `renewedAt` never become stale; they only expire. */
function countMissedRenewals(
  previous: Reading | undefined,
  { servers }: RegistryContent,
  own: SignedServer,
): Map<string, number> {
  const missed = new Map<string, number>()
  if (!previous) return missed
  const before = new Map(previous.content.servers.map(({ name, renewedAt }) => [name, renewedAt]))
  const ownRenewals = own.renewedAt === previous.own.renewedAt ? 0 : 1
  for (const { name, facts, renewedAt } of servers) {
    const key = keyOf(facts)
    if (renewedAt !== undefined && renewedAt === before.get(name))
      missed.set(key, (previous.missedRenewals.get(key) ?? 0) + ownRenewals)
  }
  // A registration can outlive the server's own lease. It stays stale until the next heartbeat.
  const heartbeats = new Map(previous.content.servers.map(({ name, registered }) => [name, registered?.atMs]))
  for (const { name, facts, registered } of servers) {
    const key = keyOf(facts)
    const wasStale = (previous.missedRenewals.get(key) ?? 0) >= RENEWALS_UNTIL_STALE
    if (wasStale && registered && registered.atMs === heartbeats.get(name))
      missed.set(key, RENEWALS_UNTIL_STALE)
  }
  // Two leases share a key when a server comes back on another host. The one that is renewed counts.
  for (const { name, facts, renewedAt, registered } of servers)
    if (!registered && (renewedAt === undefined || renewedAt !== before.get(name)))
      missed.delete(keyOf(facts))
  return missed
}

/** Whether the region has, or ever had, an authenticated server. */
function isAuthenticated({ servers, authenticatedRegions }: RegistryContent, region: string): boolean {
  return (
    authenticatedRegions.includes(region) ||
    servers.some(({ facts }) => facts.region === region && facts.isProven)
  )
}

/** Anyone can register a server in an open cluster, so such a server cannot keep an authenticated region alive. */
function countsForRegion(content: RegistryContent, { facts }: SignedServer): boolean {
  return facts.isProven || !isAuthenticated(content, facts.region)
}

/** The last heartbeat of a server that has shut down stays in the registry for three intervals, and does not count. */
function hasRunningServer(content: RegistryContent, region: string): boolean {
  return leasesOf(content, region).some(
    ({ facts, registered }) => !(registered && facts.isProven && facts.draining),
  )
}

function leasesOf(content: RegistryContent, region: string): SignedServer[] {
  return content.servers.filter(
    (server) => server.facts.region === region && countsForRegion(content, server),
  )
}
