import type { Runtime } from '../../../base/runtime-port.ts'
import { LimitError } from '../../admission/admission.ts'
import { RegistrationRejectedError } from '../errors.ts'
import { serverKey, type RegionInstance, type RegionRegistration } from '../region.ts'
import type { ServerDescriptor, ServerLease } from './server-registry.ts'

/** Limits the memory that a flood of registrations can use. */
export const MAX_KNOWN_SERVERS = 1000
/** A server that misses this many heartbeats becomes unavailable and gets no new sessions. */
const UNAVAILABLE_AFTER_MISSED_HEARTBEATS = 3
/** A server that misses this many heartbeats is removed from the list. */
const REMOVE_AFTER_MISSED_HEARTBEATS = 10
/** The longest that a session count is expected to be delayed in transit. */
const MAX_COUNT_DELAY_MS = 30_000
/** Every session start lists the servers, and checking a token costs an HMAC, so checks happen at most this often. */
const REVOCATION_CHECK_INTERVAL_MS = 100

interface Entry {
  readonly descriptor: ServerDescriptor
  /** The server's node name in the mesh. Absent if the server has never been a member. */
  readonly node?: string
  /**
   * - 'member': available until the mesh reports otherwise.
   * - 'registered': available while its heartbeats arrive.
   * - 'lost': declared dead by the mesh, and unavailable until it sends another heartbeat or rejoins.
   */
  readonly state: 'member' | 'registered' | 'lost'
  readonly seenAtMs: number
  readonly seenAtWallMs: number
  /** When the current session count was first received, on the monotonic clock. */
  readonly countedAtMs: number
  /** Present if the descriptor comes from a registration with a token. Returns true once that token is invalid. */
  readonly isRevoked?: (() => boolean) | undefined
}

/**
 * This server's in-memory view of the cluster. The view is built from heartbeats and the mesh, so it does not need to
 * be saved.
 *
 * Availability is computed on demand with the monotonic clock, so it needs no timer and is not affected by changes to
 * the wall clock.
 *
 * A registration lasts only as long as its token. Someone with a leaked token can register their own URL for `eu` with
 * an interval of an hour, and would otherwise keep receiving players long after the token was revoked.
 */
export class KnownServers {
  readonly #runtime: Runtime
  readonly #reservedRegions: readonly string[]
  readonly #entries = new Map<string, Entry>()
  /** The sorted keys, cached until an entry is added or removed. */
  #sortedKeys: readonly string[] | undefined
  /** What each server has published in its lease, by `serverKey`. */
  #leasedDescriptors = new Map<string, ServerDescriptor>()
  #nextRevocationCheckMs = -Infinity
  /** The regions that an operator has drained. Their servers get no new sessions. */
  drainedRegions: readonly string[] = []

  /** Regional servers may not register under a name in `reservedRegions`. */
  constructor(runtime: Runtime, reservedRegions: readonly string[] = []) {
    this.#runtime = runtime
    this.#reservedRegions = reservedRegions
  }

  /** Records a registration or a heartbeat. Both have the same format, and both replace the server's descriptor. */
  register(registration: RegionRegistration, isRevoked?: () => boolean): RegionInstance {
    const descriptor: ServerDescriptor = { ...registration, role: 'regional' }
    const { region, instance, baseUrl, isAuthenticated } = descriptor
    if (this.#reservedRegions.includes(region)) {
      throw new RegistrationRejectedError(
        'region_name_reserved',
        `the region name "${region}" is reserved for the main server; set a different REGION on the regional server`,
      )
    }
    this.#removeExpired()
    if (!isAuthenticated) {
      const running = [...this.#entries.values()].filter(
        (entry) => entry.descriptor.region === region && this.#isAuthenticatedAndRunning(entry),
      )
      // An operator has manually registered a server that already registers itself. The request succeeds, but it does
      // not count as a heartbeat, because a stranger could then keep a dead server available.
      const sameUrl = running.find((entry) => entry.descriptor.baseUrl === baseUrl)
      if (sameUrl) return this.#toInstance(sameUrl)
      const sameInstance = running.find((entry) => entry.descriptor.instance === instance)
      if (sameInstance) {
        throw new RegistrationRejectedError(
          'forbidden',
          `an authenticated server at ${sameInstance.descriptor.baseUrl} is already registered as "${instance}" in region "${region}"; use a token from \`gamemesh token\` or a different instance name`,
        )
      }
    }
    const key = serverKey(descriptor)
    // The server may have restarted at a new address, so remove old entries with the same instance name. Keep the
    // entries of mesh members, because several running members may share an instance name.
    const replacedEntries = [...this.#entries].filter(
      ([other, entry]) =>
        other !== key && entry.state !== 'member' && isSameInstance(entry.descriptor, descriptor),
    )
    for (const [other] of replacedEntries) this.#removeEntry(other)
    const knownEntry = this.#entries.get(key)
    if (!knownEntry && !this.#makeRoom()) {
      throw new LimitError(
        'registry_full',
        'known_servers',
        `the registry is full (${MAX_KNOWN_SERVERS} servers); stop unused servers and retry after their entries expire`,
      )
    }
    // A heartbeat does not report health, so it must not clear what the mesh has reported.
    const problem = knownEntry?.state === 'member' && knownEntry.descriptor.problem
    const entry = this.#putEntry(
      problem ? { ...descriptor, problem } : descriptor,
      knownEntry?.state === 'member' ? 'member' : 'registered',
      { ...knownEntry, isRevoked },
    )
    return this.#toInstance(entry)
  }

  /** Records the descriptor advertised by a live mesh member. */
  updateMember(node: string, descriptor: ServerDescriptor): void {
    const key = serverKey(descriptor)
    for (const [otherKey, other] of this.#entries) {
      if (otherKey === key) continue
      const hasMoved = isSameInstance(other.descriptor, descriptor) && !this.#isAvailable(other)
      if (other.node === node || (hasMoved && !this.#entries.has(key))) this.#removeEntry(otherKey)
    }
    if (this.#entries.has(key) || this.#makeRoom()) this.#putEntry(descriptor, 'member', { node })
  }

  /** A server outside the mesh can report its problem only in its lease. */
  recordLeases(leases: readonly ServerLease[]): void {
    this.#leasedDescriptors = new Map(leases.map(({ descriptor }) => [serverKey(descriptor), descriptor]))
    this.#undoRevokedRegistrations()
  }

  /** Called when the mesh declares a node dead. The node's server gets no new sessions until it registers again. */
  markLost(node: string): void {
    const entry = this.#findByNode(node)
    if (entry?.state === 'member') this.#putEntry(entry.descriptor, 'lost', entry)
  }

  /** Records that a node left the mesh, which means that its server is shutting down. */
  markLeft(node: string): void {
    const entry = this.#findByNode(node)
    if (entry?.state === 'member')
      this.#putEntry({ ...entry.descriptor, draining: true }, 'registered', entry)
  }

  /**
   * Called when this server's own mesh node stops. From then on, availability depends only on heartbeats. The mesh can
   * no longer evict an intruder, so every mesh member is treated like a revoked registration.
   */
  markMeshStopped(): void {
    for (const entry of this.#entries.values())
      if (entry.state === 'member')
        this.#putEntry(entry.descriptor, 'registered', { ...entry, isRevoked: () => true })
  }

  /** Lists the regional servers sorted by region, instance and address, so that every server sees the same order. */
  list(): RegionInstance[] {
    this.#undoRevokedRegistrations()
    this.#removeExpired()
    this.#sortedKeys ??= [...this.#entries.keys()].sort()
    const instances: RegionInstance[] = []
    for (const key of this.#sortedKeys) {
      const entry = this.#entries.get(key)
      if (entry?.descriptor.role === 'regional' && !this.#reservedRegions.includes(entry.descriptor.region))
        instances.push(this.#toInstance(entry))
    }
    return instances
  }

  /** Returns whether the region has an available server. Main servers are included, because they also host sessions. */
  hasAvailable(region: string, mustBeMember: boolean): boolean {
    return this.#entries.values().some((entry) => {
      const { descriptor } = entry
      if (descriptor.region !== region || (mustBeMember && entry.state !== 'member')) return false
      return !descriptor.draining && this.#isAvailable(entry)
    })
  }

  /**
   * Returns true if the node's server is known to be draining or unavailable. Returns false for an unknown server. The
   * mesh's report that the server is dead counts only if the report arrived after `lostAfterMs`.
   */
  isKnownUnavailable(node: string, lostAfterMs: number): boolean {
    const entry = this.#findByNode(node)
    if (!entry) return false
    if (entry.descriptor.draining) return true
    return entry.state === 'lost' ? entry.seenAtMs > lostAfterMs : !this.#isAvailable(entry)
  }

  #putEntry(
    reportedDescriptor: ServerDescriptor,
    state: Entry['state'],
    { node, isRevoked }: Pick<Entry, 'node' | 'isRevoked'>,
  ): Entry {
    const key = serverKey(reportedDescriptor)
    const knownEntry = this.#entries.get(key)
    const counted = this.#findNewestCount(reportedDescriptor) ?? knownEntry
    const descriptor = counted ? withNewestCount(reportedDescriptor, counted.descriptor) : reportedDescriptor
    const nowMs = this.#runtime.monotonicNowMs()
    const isRepeated =
      descriptor.countedAt !== undefined && descriptor.countedAt === counted?.descriptor.countedAt
    const entry: Entry = {
      descriptor,
      state,
      ...(node !== undefined && { node }),
      seenAtMs: nowMs,
      seenAtWallMs: this.#runtime.wallNowMs(),
      countedAtMs: isRepeated && counted ? counted.countedAtMs : nowMs,
      isRevoked,
    }
    if (!knownEntry) this.#sortedKeys = undefined
    this.#entries.set(key, entry)
    return entry
  }

  /**
   * Finds the entry with the newest count of an authenticated server's region. All of a region's servers repeat their
   * leader's count, and a repetition must not appear to be a new count.
   */
  #findNewestCount({ region, isAuthenticated }: ServerDescriptor): Entry | undefined {
    if (!isAuthenticated) return undefined
    let newest: Entry | undefined
    for (const entry of this.#entries.values()) {
      const { descriptor } = entry
      if (descriptor.region !== region || !descriptor.isAuthenticated) continue
      if (descriptor.countedAt !== undefined && (!newest || entry.countedAtMs > newest.countedAtMs))
        newest = entry
    }
    return newest
  }

  #removeEntry(key: string): void {
    this.#entries.delete(key)
    this.#sortedKeys = undefined
  }

  #findByNode(node: string): Entry | undefined {
    return this.#entries.values().find((entry) => entry.node === node)
  }

  /** An unauthenticated registration cannot replace an authenticated server that is still running. */
  #isAuthenticatedAndRunning(entry: Entry): boolean {
    const isRunning = entry.state === 'member' || this.#isAvailable(entry)
    return entry.descriptor.isAuthenticated && !entry.descriptor.draining && isRunning
  }

  /**
   * If the list is full, evicts the least recently seen unauthenticated server, so that fake registrations cannot lock
   * out real servers. Returns false if the list is full of authenticated servers.
   */
  #makeRoom(): boolean {
    if (this.#entries.size < MAX_KNOWN_SERVERS) return true
    const unauthenticatedEntries = [...this.#entries].filter(
      ([, { descriptor }]) => !descriptor.isAuthenticated,
    )
    const [oldest] = unauthenticatedEntries.sort(([, a], [, b]) => a.seenAtMs - b.seenAtMs)
    if (!oldest) return false
    this.#removeEntry(oldest[0])
    return true
  }

  #isAvailable({ state, seenAtMs, descriptor }: Entry): boolean {
    if (descriptor.problem) return false
    if (state !== 'registered') return state === 'member'
    if (this.#leasedDescriptors.get(serverKey(descriptor))?.problem) return false
    return (
      this.#runtime.monotonicNowMs() - seenAtMs < UNAVAILABLE_AFTER_MISSED_HEARTBEATS * descriptor.intervalMs
    )
  }

  #toInstance(entry: Entry): RegionInstance {
    const { region, draining } = entry.descriptor
    return {
      ...entry.descriptor,
      draining: draining || this.drainedRegions.includes(region),
      liveness: this.#isAvailable(entry) ? 'available' : 'unavailable',
      lastSeenAtMs: entry.state === 'member' ? this.#runtime.wallNowMs() : entry.seenAtWallMs,
      countedAtMs: entry.countedAtMs,
    }
  }

  /**
   * Removes the registrations whose token is no longer valid. If the server has a lease, the lease's descriptor
   * replaces the registration instead. An honest server therefore stays listed if its last heartbeat was signed with a
   * secret that has expired, or if an attacker has overwritten its registration.
   */
  #undoRevokedRegistrations(): void {
    const nowMs = this.#runtime.monotonicNowMs()
    if (nowMs < this.#nextRevocationCheckMs) return
    this.#nextRevocationCheckMs = nowMs + REVOCATION_CHECK_INTERVAL_MS

    for (const [key, entry] of this.#entries) {
      if (!entry.isRevoked?.()) continue
      const leased = this.#leasedDescriptors.get(key)
      if (!leased) {
        this.#removeEntry(key)
        continue
      }
      // Only the mesh may set an entry's problem, because only the mesh clears it.
      const { problem: _leasedProblem, ...published } = leased
      const { problem } = entry.descriptor
      const descriptor = problem ? { ...published, problem } : published
      this.#entries.set(key, { ...entry, descriptor, isRevoked: undefined })
    }
  }

  #removeExpired(): void {
    const nowMs = this.#runtime.monotonicNowMs()
    for (const [key, { state, seenAtMs, descriptor }] of this.#entries) {
      if (state !== 'member' && nowMs - seenAtMs >= REMOVE_AFTER_MISSED_HEARTBEATS * descriptor.intervalMs)
        this.#removeEntry(key)
    }
  }
}

/**
 * Keeps the newer of two session counts, because heartbeats and mesh updates can arrive out of order. A reported count
 * that appears older by more than `MAX_COUNT_DELAY_MS` is accepted, since its sender's clock was probably set back.
 */
function withNewestCount(
  reportedDescriptor: ServerDescriptor,
  knownDescriptor: ServerDescriptor,
): ServerDescriptor {
  const delayMs = (knownDescriptor.countedAt ?? 0) - (reportedDescriptor.countedAt ?? Infinity)
  if (delayMs <= 0 || delayMs > MAX_COUNT_DELAY_MS || knownDescriptor.activeSessions === undefined)
    return reportedDescriptor
  const { activeSessions, countedAt = 0 } = knownDescriptor
  return { ...reportedDescriptor, activeSessions, countedAt }
}

function isSameInstance(a: ServerDescriptor, b: ServerDescriptor): boolean {
  return a.region === b.region && a.instance === b.instance
}
