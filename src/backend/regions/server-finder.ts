import { errorMessage } from '../../base/errors.ts'
import type { Logger } from '../../base/logger-port.ts'
import { every, type Runtime, withDeadline, within } from '../../base/runtime-port.ts'
import { parseAddress } from '../../mesh/transport/addresses.ts'
import type { GoneRegions } from './unavailable-regions.ts'
import { type KnownServers, MISSED_UNTIL_UNAVAILABLE } from './known-servers.ts'
import type { Mesh, MeshMember, MeshView, OpenMesh } from './mesh-port.ts'
import { keyOf } from './region.ts'
import {
  type RegistryContent,
  rowOfDrain,
  type ServerRegistry,
  type ServerFacts,
  type SignedServer,
} from './server-registry.ts'

/** How often a server renews its lease and reads the registry. A server that is alone in the mesh detects a crash within four intervals. */
const REGISTRY_INTERVAL_MS = 2_000
/** Other main servers see a heartbeat only when they read the registry, and those of the previous version read it this often. */
const MIN_SHARED_INTERVAL_MS = 5_000
/** A server is in the book for so long after its last signature. */
const SIGNED_FOR_MS = 20_000
/** A server that stops leaves the book soon: this is the shortest time that all stores know. */
const LAST_SIGNATURE_MS = 1_000
const REGISTRY_TIMEOUT_MS = 4_000
/** How often the facts of this server are compared with what the others know, and new registrations go to the book. */
const NEWS_INTERVAL_MS = 500
/** A change of the number of sessions by less than this share is not told at once. */
const SMALL_CHANGE = 0.01
/** But by then: main servers add their own starts to a count, and would miss those that have ended. */
const COUNT_COUNTS_MS = 30_000
/** Anyone can register servers in an open cluster. The others wait for the next time. */
const MAX_SIGNED_FOR_AT_ONCE = 20
/** With so many registrations in the book, servers that have not proved themselves stay known to one main alone. */
const MAX_UNAUTHENTICATED_IN_REGISTRY = 200
/** A server that finds no other within this time serves on without them. */
const FOUND_WITHIN_MS = 2_000
const MAX_DIALLED = 16
/** Longer than an attempt to join takes. */
const JOIN_INTERVAL_MS = 5_000
/** Servers that have crashed are still in the book for a while, so only this many rounds in a row without an answer tell something. */
const ROUNDS_UNTIL_WARNING = 6

export interface ServerFinderDeps {
  readonly registry: ServerRegistry
  readonly openMesh: OpenMesh
  readonly servers: KnownServers
  readonly gone: GoneRegions
  /** What this server says about itself now. `origin` is its address unless another one is known. */
  readonly describe: (origin: string) => ServerFacts
  /** Another server has told this. */
  readonly heardNews: (text: string) => void
  readonly runtime: Runtime
  readonly log: Logger
}

/**
 * Servers of one store find each other: each signs the book, reads it, and joins the mesh of those that are in it. The mesh
 * then tells who is there. Without store or mesh the server goes on with what it knows and with heartbeats.
 */
export class ServerFinder {
  readonly #parts: ServerFinderDeps
  readonly #stop = new AbortController()
  #loops: readonly Promise<void>[] = []
  #mesh: Mesh | undefined
  /** What the others know about this server. */
  #told: ServerFacts | undefined
  /** Registrations at main servers that are in the book, and when they were made. */
  #registered = new Map<string, number>()
  #looksUntilMs = 0
  /** Readings of the book so far, and the last one of which the result is known. */
  #readings = 0
  #latestReading = 0
  /** Who was in the book when it was last read. */
  #signed: readonly SignedServer[] | undefined
  #hasFailed = false
  #roundsAlone = 0
  #nextJoinAtMs = 0
  readonly #newsReaders = new Set<string>()
  /** When this server last drained or released a region. */
  #drainedAt: number | undefined
  /** The same of the others by name, each by its own clock. */
  readonly #drainedAtOthers = new Map<string, number>()

  constructor(parts: ServerFinderDeps) {
    this.#parts = parts
  }

  /** For a short time after the start: until the servers in the mesh have said what they are, if the book has any others. */
  get isLooking(): boolean {
    if (this.#parts.runtime.monotonicNowMs() >= this.#looksUntilMs) return false
    if (!this.#signed) return true
    const others = this.members().filter(({ isSelf }) => !isSelf)
    if (others.length > 0) return others.some(({ status, facts }) => status === 'alive' && !facts)
    return this.#signed.some(
      ({ name, meshAddress }) => meshAddress !== undefined && name !== this.#mesh?.name,
    )
  }

  members(): readonly MeshMember[] {
    return this.#mesh?.members() ?? []
  }

  async askViews(): Promise<readonly MeshView[]> {
    return (await this.#mesh?.askViews()) ?? []
  }

  start(): void {
    const { runtime } = this.#parts
    this.#looksUntilMs = runtime.monotonicNowMs() + FOUND_WITHIN_MS
    const repeat = (task: () => Promise<void>, intervalMs: number) =>
      every(runtime, this.#stop.signal, task, () => intervalMs)
    this.#loops = [
      repeat(() => this.#useRegistry(), REGISTRY_INTERVAL_MS),
      repeat(() => this.#saveRegionRows(), REGISTRY_INTERVAL_MS),
      repeat(() => this.#tellChanges(), NEWS_INTERVAL_MS),
    ]
  }

  /** The others learn that this server leaves. */
  async stop(): Promise<void> {
    this.#stop.abort()
    await Promise.all(this.#loops)
    const mesh = this.#mesh
    if (!mesh) return
    const { registry } = this.#parts
    const signed = this.#inTime(LAST_SIGNATURE_MS, registry.sign(this.#signature(mesh), LAST_SIGNATURE_MS))
    await Promise.all([mesh.close(), signed.catch(() => {})])
  }

  /** Tells the other servers: all of them, or none if none wants news. */
  tellNews(text: string, isForAll: boolean): void {
    if (isForAll || this.#newsReaders.size > 0) this.#mesh?.broadcast(text)
  }

  /** A drained region takes no new sessions until it is released. All servers learn of it at once. */
  async drain(region: string, isDrained: boolean): Promise<void> {
    const { registry, runtime } = this.#parts
    await this.#inTime(REGISTRY_TIMEOUT_MS, registry.put(rowOfDrain(region, isDrained)))
    this.#drainedAt = runtime.wallNowMs()
    if (this.#mesh) this.#tell(this.#mesh)
    await this.readRegistry()
  }

  /** Reads the book now, because its content has changed. */
  async readRegistry(): Promise<void> {
    const { registry, gone } = this.#parts
    const mesh = this.#mesh
    if (!mesh) return
    const reading = ++this.#readings
    const content = await this.#inTime(REGISTRY_TIMEOUT_MS, registry.read())
    // A later one may have ended first.
    if (reading < this.#latestReading) return
    this.#latestReading = reading
    this.#signed = content.servers
    gone.noteReading(content, mesh.name)
    this.#hearRegistrations(content, mesh)
    this.#join(content, mesh)
  }

  async #useRegistry(): Promise<void> {
    const { registry, log } = this.#parts
    try {
      this.#mesh ??= await this.#openMesh()
      await this.#inTime(REGISTRY_TIMEOUT_MS, registry.sign(this.#signature(this.#mesh), SIGNED_FOR_MS))
      await this.readRegistry()
      this.#hasFailed = false
    } catch (error) {
      if (this.#stop.signal.aborted) return
      const fields = { error: errorMessage(error) }
      const message = 'this server cannot look for the others; it goes on with heartbeats and tries again'
      log[this.#hasFailed ? 'debug' : 'warn'](message, fields)
      this.#hasFailed = true
    }
  }

  /** Runs in its own loop, so that a slow conditional write cannot delay the renewal of the lease. */
  async #saveRegionRows(): Promise<void> {
    const { registry, gone, log } = this.#parts
    try {
      await this.#inTime(REGISTRY_TIMEOUT_MS, Promise.all(gone.unsavedRows().map((row) => registry.put(row))))
    } catch (error) {
      log.debug('the failover state was not saved; retrying', { error: errorMessage(error) })
    }
  }

  async #openMesh(): Promise<Mesh> {
    const { openMesh, servers, gone, log } = this.#parts
    const mesh = await openMesh({
      changed: (member) => this.#memberChanged(member),
      answered: () => gone.noteAnswer(),
      told: (text) => this.#parts.heardNews(text),
      ended: (reason) => {
        servers.meshEnded()
        log.error('this server is no longer in the mesh: restart it to join again', { reason })
      },
    })
    log.info('in the mesh', { name: mesh.name, address: mesh.address })
    this.#tell(mesh)
    return mesh
  }

  #memberChanged({ name, address, status, isSelf, facts }: MeshMember): void {
    if (isSelf) return
    if (facts?.hasFeeds && (status === 'alive' || status === 'suspect')) this.#newsReaders.add(name)
    else this.#newsReaders.delete(name)
    const { servers, log } = this.#parts
    const fields = { server: name, region: facts?.region }
    if (status === 'dead' || status === 'left') this.#drainedAtOthers.delete(name)
    if (status === 'dead') {
      log.warn('the mesh has lost a server', fields)
      return servers.lost(name)
    }
    if (status === 'left') {
      log.info('a server has left the mesh', fields)
      return servers.left(name)
    }
    if (!facts) return
    servers.heard(name, this.#reachable(facts, parseAddress(address).host))
    const { drainedAt } = facts
    if (drainedAt === undefined || drainedAt === this.#drainedAtOthers.get(name)) return
    this.#drainedAtOthers.set(name, drainedAt)
    this.readRegistry().catch(() => {
      // The next regular reading comes soon.
    })
  }

  #describe(mesh: Mesh): ServerFacts {
    const facts = this.#parts.describe(mesh.origin)
    return this.#drainedAt === undefined ? facts : { ...facts, drainedAt: this.#drainedAt }
  }

  #signature(mesh: Mesh): SignedServer {
    const { name, address: meshAddress } = mesh
    return { name, facts: this.#describe(mesh), meshAddress, renewedAt: this.#parts.runtime.wallNowMs() }
  }

  async #tellChanges(): Promise<void> {
    const mesh = this.#mesh
    if (!mesh) return
    this.#tell(mesh)
    await this.#signForRegistered(mesh)
  }

  #tell(mesh: Mesh): void {
    const facts = this.#describe(mesh)
    if (this.#told && !isWorthTelling(this.#told, facts)) return
    this.#told = facts
    mesh.describe(facts)
    this.#parts.servers.heard(mesh.name, facts)
  }

  /** Servers that are no nodes register at one main. The others learn of them by the book. */
  async #signForRegistered(mesh: Mesh): Promise<void> {
    const { servers, registry, log } = this.#parts
    const { host: at } = parseAddress(mesh.address)
    for (const { facts: told, atMs } of servers.takeRegistered(MAX_SIGNED_FOR_AT_ONCE)) {
      const facts = { ...told, intervalMs: Math.max(told.intervalMs, MIN_SHARED_INTERVAL_MS) }
      const name = `${facts.region}/${facts.instance}`
      if (
        !facts.isProven &&
        !this.#registered.has(name) &&
        this.#registered.size >= MAX_UNAUTHENTICATED_IN_REGISTRY
      )
        continue
      const forMs = MISSED_UNTIL_UNAVAILABLE * facts.intervalMs
      try {
        await this.#inTime(
          REGISTRY_TIMEOUT_MS,
          registry.sign({ name, facts, registered: { at, atMs } }, forMs),
        )
        this.#registered.set(name, atMs)
      } catch (error) {
        // Its next heartbeat comes soon.
        log.debug('a registration did not reach the other main servers', { error: errorMessage(error) })
      }
    }
  }

  #hearRegistrations({ servers }: RegistryContent, mesh: Mesh): void {
    const before = this.#registered
    const now = new Map<string, number>()
    for (const { name, facts, registered } of servers) {
      if (!registered) continue
      now.set(name, registered.atMs)
      if (
        before.get(name) === registered.atMs ||
        mesh.members().some((member) => isLiveNodeOf(member, facts))
      )
        continue
      this.#parts.servers.registeredElsewhere(this.#reachable(facts, registered.at), registered.atMs)
    }
    this.#registered = now
  }

  /** Joins those that the mesh does not know. It finds lost members again by itself. */
  #join({ servers }: RegistryContent, mesh: Mesh): void {
    const known = new Set(mesh.members().map(({ address }) => address))
    const addresses = servers
      .flatMap(({ meshAddress }) => meshAddress ?? [])
      .filter((address) => !known.has(address))
      .slice(0, MAX_DIALLED)
    const nowMs = this.#parts.runtime.monotonicNowMs()
    if (addresses.length === 0 || nowMs < this.#nextJoinAtMs) return
    this.#nextJoinAtMs = nowMs + JOIN_INTERVAL_MS
    mesh.join(addresses).then(
      () => {
        this.#roundsAlone = 0
      },
      (error: unknown) => this.#joinFailed(mesh, errorMessage(error)),
    )
  }

  #joinFailed(mesh: Mesh, reason: string): void {
    const isAlone = mesh.members().every(({ isSelf, status }) => isSelf || status !== 'alive')
    this.#roundsAlone = isAlone ? this.#roundsAlone + 1 : 0
    if (this.#roundsAlone !== ROUNDS_UNTIL_WARNING) return
    this.#parts.log.warn('no other server can be reached in the mesh; this one goes on with heartbeats', {
      reason,
      remedy: `let the other servers reach ${mesh.address}; behind a firewall set MESH_ADDRESS to a fixed address`,
    })
  }

  /** On another machine "localhost" is that machine. */
  #reachable(facts: ServerFacts, host: string): ServerFacts {
    const own = this.#mesh && parseAddress(this.#mesh.address).host
    if (own === undefined || own === host || isLoopback(own)) return facts
    const url = new URL(facts.baseUrl)
    if (!isLoopback(url.hostname)) return facts
    url.hostname = host.includes(':') ? `[${host}]` : host
    return { ...facts, baseUrl: url.href.replace(/\/+$/, '') }
  }

  #inTime<T>(ms: number, work: Promise<T>): Promise<T> {
    return withDeadline(this.#parts.runtime, ms, (deadline) => within(deadline, 'the book of servers', work))
  }
}

function isWorthTelling(told: ServerFacts, now: ServerFacts): boolean {
  const { activeSessions: before = 0, countedAt: toldAt = 0, ...restBefore } = told
  const { activeSessions = 0, countedAt = 0, ...rest } = now
  return (
    Math.abs(activeSessions - before) > before * SMALL_CHANGE ||
    countedAt - toldAt >= COUNT_COUNTS_MS ||
    JSON.stringify(rest) !== JSON.stringify(restBefore)
  )
}

function isLiveNodeOf({ status, facts }: MeshMember, server: ServerFacts): boolean {
  return (status === 'alive' || status === 'suspect') && facts !== undefined && keyOf(facts) === keyOf(server)
}

function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '[::1]' || host === '::1' || host.startsWith('127.')
}
