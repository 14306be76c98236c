import type { Runtime } from '../../base/runtime-port.ts'
import { RegistrationRejectedError } from './errors.ts'
import { keyOf, type RegionInstance, type RegionRegistration } from './region.ts'
import type { ServerFacts, SignedServer } from './server-registry.ts'

/** Bounds the memory that a flood of registrations can take. */
export const MAX_KNOWN_SERVERS = 1000
/** Without a heartbeat for this many of its own intervals a server gets no new sessions. */
export const MISSED_UNTIL_UNAVAILABLE = 3
/** After this many missed heartbeats it is removed. */
const MISSED_UNTIL_GONE = 10
/** A count arrives at most so much later than a newer one. */
const LATEST_COUNT_MS = 30_000
/** A server that starts registers at main and joins the mesh at the same time. */
const JOINS_WITHIN_MS = 1_000

interface Entry {
  readonly facts: ServerFacts
  /** The name of its node in the mesh, if it has or had one. */
  readonly node?: string
  /**
   * A member of the mesh lives until the mesh says otherwise. A registered server lives while its heartbeats come. One that
   * the mesh has lost needs a later heartbeat to live again.
   */
  readonly state: 'member' | 'registered' | 'lost'
  readonly heardAtMs: number
  readonly heardAtWallMs: number
  /** When its count of sessions was new. */
  readonly countedAtMs: number
}

/**
 * The servers of the cluster, as this server knows them from heartbeats, the mesh and the book. In memory only: after a
 * restart these refill it. Liveness is computed at each read, on the monotonic clock: it needs no timer, and a jump of the
 * wall clock does not change it.
 */
export class KnownServers {
  readonly #runtime: Runtime
  readonly #reservedRegions: readonly string[]
  readonly #entries = new Map<string, Entry>()
  /** The keys in their order, until another one comes. */
  #order: readonly string[] | undefined
  /** Registered here since `takeRegistered` returned them, and when that was. */
  readonly #registered = new Map<string, number>()
  /** The regions that an operator has drained: none of their servers takes new sessions. */
  drainedRegions: readonly string[] = []

  /** No regional server can have one of the reserved regions. */
  constructor(runtime: Runtime, reservedRegions: readonly string[] = []) {
    this.#runtime = runtime
    this.#reservedRegions = reservedRegions
  }

  /** Registrations and heartbeats are the same message. Each replaces the instance's previous one. */
  register(registration: RegionRegistration): RegionInstance {
    const facts: ServerFacts = { ...registration, role: 'regional' }
    const entry = this.#replace(facts)
    const key = keyOf(facts)
    if (!this.#registered.has(key)) this.#registered.set(key, entry.heardAtMs)
    return this.#describe(entry)
  }

  /** Those that have registered here and are no members of the mesh, each once: other mains do not know them. */
  takeRegistered(limit: number): { readonly facts: ServerFacts; readonly atMs: number }[] {
    const taken: { readonly facts: ServerFacts; readonly atMs: number }[] = []
    for (const [key, atMs] of this.#registered) {
      if (taken.length === limit || this.#runtime.monotonicNowMs() - atMs < JOINS_WITHIN_MS) break
      this.#registered.delete(key)
      const entry = this.#entries.get(key)
      if (entry?.state === 'registered') taken.push({ facts: entry.facts, atMs: entry.heardAtWallMs })
    }
    return taken
  }

  /** A server has registered at another main, at this time by its clock. */
  registeredElsewhere(facts: ServerFacts, atMs: number): void {
    const known = this.#entries.get(keyOf(facts))
    // This may be news from before the mesh lost it. If it lives, it registers again.
    if (known?.state === 'lost' && atMs <= known.heardAtWallMs) return
    try {
      this.#replace(facts)
    } catch (error) {
      // That main knows too little to refuse it, or has more room.
      if (!(error instanceof RegistrationRejectedError)) throw error
    }
  }

  /** A node of the mesh lives and says this about its server. */
  heard(node: string, facts: ServerFacts): void {
    const key = keyOf(facts)
    for (const [otherKey, other] of this.#entries) {
      if (otherKey === key) continue
      const hasMoved = isSameInstance(other.facts, facts) && !this.#isAvailable(other)
      if (other.node === node || (hasMoved && !this.#entries.has(key))) this.#remove(otherKey)
    }
    if (this.#entries.has(key) || this.#makeRoom()) this.#put(facts, 'member', node)
  }

  /** The mesh has lost this node: its server gets no more sessions until it registers again. */
  lost(node: string): void {
    const entry = this.#ofNode(node)
    if (entry?.state === 'member') this.#put(entry.facts, 'lost', node)
  }

  /** The node has left the mesh: its server is stopping. */
  left(node: string): void {
    const entry = this.#ofNode(node)
    if (entry?.state === 'member') this.#put({ ...entry.facts, draining: true }, 'registered', node)
  }

  /** This server is no longer in the mesh: only heartbeats count from now on. */
  meshEnded(): void {
    for (const { facts, state, node } of this.#entries.values())
      if (state === 'member') this.#put(facts, 'registered', node)
  }

  /** The regional servers by region, instance and address: the same order on every server. */
  list(): RegionInstance[] {
    this.#forgetGone()
    this.#order ??= [...this.#entries.keys()].sort()
    const instances: RegionInstance[] = []
    for (const key of this.#order) {
      const entry = this.#entries.get(key)
      if (entry?.facts.role === 'regional' && !this.#reservedRegions.includes(entry.facts.region))
        instances.push(this.#describe(entry))
    }
    return instances
  }

  /** Main servers count too: they run sessions in their own region. */
  hasAvailable(region: string, mustBeAuthenticated: boolean): boolean {
    return this.#entries.values().some((entry) => {
      const { facts } = entry
      if (facts.region !== region || (mustBeAuthenticated && !facts.isProven)) return false
      return !facts.draining && this.#isAvailable(entry)
    })
  }

  /** Whether this server knew the one that has signed the book, and it takes no sessions any more. */
  hasLost({ name, facts, registered }: SignedServer): boolean {
    const entry = registered ? this.#entries.get(keyOf(facts)) : this.#ofNode(name)
    return entry !== undefined && (entry.facts.draining || !this.#isAvailable(entry))
  }

  #replace(facts: ServerFacts): Entry {
    const { region, instance, isProven } = facts
    if (this.#reservedRegions.includes(region)) {
      throw new RegistrationRejectedError(
        'region_name_reserved',
        `the region name "${region}" belongs to the main server; give the regional server another REGION`,
      )
    }
    this.#forgetGone()
    const before = [...this.#entries].filter(([, known]) => isSameInstance(known.facts, facts))
    if (!isProven && before.some(([, known]) => this.#isHeld(known))) {
      throw new RegistrationRejectedError(
        'forbidden',
        `the server "${instance}" of "${region}" has proved itself: register with a token of \`gamemesh token\`, or as another instance`,
      )
    }
    const key = keyOf(facts)
    // Nodes of the mesh are kept apart by their addresses: several servers of a region may have one instance name.
    const replaced = before.filter(([other, { state }]) => other !== key && state !== 'member')
    for (const [other] of replaced) this.#remove(other)
    const known = this.#entries.get(key)
    if (!known && !this.#makeRoom()) {
      throw new RegistrationRejectedError(
        'registry_full',
        `the registry holds its limit of ${MAX_KNOWN_SERVERS} instances; entries that stop sending heartbeats make room`,
      )
    }
    return this.#put(facts, known?.state === 'member' ? 'member' : 'registered', known?.node)
  }

  #put(told: ServerFacts, state: Entry['state'], node: string | undefined): Entry {
    const key = keyOf(told)
    const known = this.#entries.get(key)
    const facts = known ? withNewestCount(told, known.facts) : told
    const nowMs = this.#runtime.monotonicNowMs()
    const isRepeated = facts.countedAt !== undefined && facts.countedAt === known?.facts.countedAt
    const entry: Entry = {
      facts,
      state,
      ...(node !== undefined && { node }),
      heardAtMs: nowMs,
      heardAtWallMs: this.#runtime.wallNowMs(),
      countedAtMs: isRepeated && known ? known.countedAtMs : nowMs,
    }
    if (!known) this.#order = undefined
    this.#entries.set(key, entry)
    return entry
  }

  #remove(key: string): void {
    this.#entries.delete(key)
    this.#registered.delete(key)
    this.#order = undefined
  }

  #ofNode(node: string): Entry | undefined {
    return this.#entries.values().find((entry) => entry.node === node)
  }

  /** A server that has proved itself and is running cannot be replaced by one that has not. */
  #isHeld(entry: Entry): boolean {
    return entry.facts.isProven && !entry.facts.draining && this.#isAvailable(entry)
  }

  /** Anyone can register servers in an open cluster, so the one that has been silent longest makes room. */
  #makeRoom(): boolean {
    if (this.#entries.size < MAX_KNOWN_SERVERS) return true
    const unproven = [...this.#entries].filter(([, { facts }]) => !facts.isProven)
    const [oldest] = unproven.sort(([, a], [, b]) => a.heardAtMs - b.heardAtMs)
    if (!oldest) return false
    this.#remove(oldest[0])
    return true
  }

  #isAvailable({ state, heardAtMs, facts }: Entry): boolean {
    if (state !== 'registered') return state === 'member'
    return this.#runtime.monotonicNowMs() - heardAtMs < MISSED_UNTIL_UNAVAILABLE * facts.intervalMs
  }

  #describe(entry: Entry): RegionInstance {
    const { region, draining } = entry.facts
    return {
      ...entry.facts,
      draining: draining || this.drainedRegions.includes(region),
      liveness: this.#isAvailable(entry) ? 'available' : 'unavailable',
      lastSeenAtMs: entry.state === 'member' ? this.#runtime.wallNowMs() : entry.heardAtWallMs,
      countedAtMs: entry.countedAtMs,
    }
  }

  #forgetGone(): void {
    const nowMs = this.#runtime.monotonicNowMs()
    for (const [key, { state, heardAtMs, facts }] of this.#entries) {
      if (state !== 'member' && nowMs - heardAtMs >= MISSED_UNTIL_GONE * facts.intervalMs) this.#remove(key)
    }
  }
}

/** Heartbeats and the mesh overtake each other. A clock that was set back does not make a count late for ever. */
function withNewestCount(told: ServerFacts, known: ServerFacts): ServerFacts {
  const lateMs = (known.countedAt ?? 0) - (told.countedAt ?? Infinity)
  if (lateMs <= 0 || lateMs > LATEST_COUNT_MS || known.activeSessions === undefined) return told
  const { activeSessions, countedAt = 0 } = known
  return { ...told, activeSessions, countedAt }
}

function isSameInstance(a: ServerFacts, b: ServerFacts): boolean {
  return a.region === b.region && a.instance === b.instance
}
