import { randomBytes } from 'node:crypto'
import { runGuarded, type SetTimer } from '../../base/runtime-port.ts'
import { type Json, jsonCodec } from '../crdt/codecs.ts'
import { LwwRegister } from '../crdt/lww.ts'
import type { HybridClock, Stamp } from '../crdt/hlc.ts'
import type { Engine } from '../engine/engine.ts'
import type { MeshEvent } from '../engine/port.ts'
import { isLive } from '../membership/member-table.ts'
import type { SharedChange } from '../shared/shared-values.ts'
import { lwwJson, type ValueType } from '../shared/value-types.ts'
import type { MutualTls } from '../transport/tls-mutual.ts'
import type { Transport } from '../transport/transport.ts'
import { MAX_TTL } from '../wire/limits.ts'
import type { MemberRow } from '../wire/messages.ts'
import { Broadcasts } from './broadcasts.ts'
import { EngineRunner, newerGeneration, type RunnerDeps, type RunnerEvents } from './engine-runner.ts'
import { NodeClosedError, NodeRebornError, UnknownMemberError } from './errors.ts'
import { type JoinOptions, Joins } from './joins.ts'
import { type Listener, Listeners, PrefixListeners } from './listeners.ts'
import { type Body, checkName, encodeBody, Payload } from './messages.ts'
import {
  countByStatus,
  decodeMetadata,
  encodeMetadata,
  type EventOf,
  type KeyChange,
  MEMBER_EVENTS,
  type MemberInfo,
  META_KEY,
  type Metadata,
  type NodeEvent,
  type NodeStats,
  RESERVED_PREFIX,
  readableValue,
} from './node-event.ts'
import type { NodeOptions } from './node-options.ts'
import { Queries, type Query, type QueryHandler, QueryHandlers } from './queries.ts'
import { SharedKeys } from './shared-keys.ts'

export const DEFAULT_QUERY_TIMEOUT_MS = 5_000
/** The length of the random prefix that makes this node's message IDs unique. */
const ID_BYTES = 12
/** The maximum number of times that a rejected node restarts with a higher generation. After that, the join fails. */
const MAX_RESTARTS = 5
/** How long a leaving node waits for a peer to confirm its writes. */
const MAX_HANDOVER_MS = 3_000

type MeshEventOf<K extends MeshEvent['kind']> = Extract<MeshEvent, { readonly kind: K }>

interface NodeDeps extends Omit<RunnerDeps, 'name'> {
  readonly options: NodeOptions
  readonly layer: Partial<MutualTls>
  readonly wallMs: () => number
  readonly clock?: HybridClock
  readonly onUnreachable?: (address: string, reason: string) => void
}

export interface BroadcastOptions {
  /** The maximum number of hops, from 0 to 255. Setting a TTL makes delivery best effort. */
  readonly ttl?: number
}

export interface QueryOptions {
  /** The members to query. Defaults to all live members, including this node. */
  readonly to?: string | readonly string[]
  readonly timeoutMs?: number
}

export interface WatchOptions {
  /** If true, the listener also receives every current value before `watch` returns. */
  readonly initial?: boolean
}

export interface CloseOptions {
  /** Calls `leave` first, so that a peer keeps this node's writes, and its status becomes `left` instead of `dead`. */
  readonly leave?: boolean
}

/** A mesh node. Create one with `createNode`. */
export class GossipNode {
  readonly #name: string
  readonly #runner: EngineRunner
  readonly #keys: SharedKeys
  readonly #joins: Joins
  readonly #broadcasts = new Broadcasts()
  readonly #queries: Queries
  readonly #handlers: QueryHandlers
  readonly #listeners: Listeners<NodeEvent>
  readonly #watches: PrefixListeners<KeyChange>
  readonly #onError: (error: unknown) => void
  readonly #transport: Transport
  readonly #layer: Partial<MutualTls>
  readonly #idPrefix = randomBytes(ID_BYTES).toString('hex')
  #ids = 0
  readonly #arm: SetTimer
  #metadata: Metadata
  #restarts = 0
  #leaving: Promise<void> | undefined
  /** Set while a leaving node waits for a peer to confirm its writes. */
  #endHandover: (() => void) | undefined
  #closing: Promise<void> | undefined

  constructor({ options, layer, wallMs, clock, onUnreachable, ...runner }: NodeDeps) {
    const { name, metadata = {}, types = [], onEvent, onError = warn } = options
    const arm: SetTimer = (ms, fire) =>
      runner.timers.arm(ms, () => runGuarded({ reportError: onError }, fire))
    this.#name = name
    this.#arm = arm
    this.#transport = runner.transport
    this.#layer = layer
    this.#metadata = metadata
    this.#onError = onError
    this.#listeners = new Listeners(onError)
    this.#watches = new PrefixListeners(onError)
    if (onEvent) this.#listeners.add(onEvent)
    this.#queries = new Queries(arm)
    this.#handlers = new QueryHandlers(onError)
    this.#runner = new EngineRunner({ ...runner, name }, this.#runnerEvents(onUnreachable))
    this.#joins = new Joins({
      arm,
      startJoining: (addresses) => this.#runner.offer({ kind: 'join', addresses }),
      stopJoining: (addresses) => this.#runner.offer({ kind: 'stop-joining', addresses }),
      setRoutes: (addresses) => this.#runner.offer({ kind: 'set-routes', addresses }),
      isMember: (address) => this.#runner.liveAddresses().includes(address),
    })
    this.#keys = new SharedKeys({
      self: name,
      types,
      wallMs,
      ...(clock && { clock }),
      maxUnwritten: runner.config.maxWaitingWrites,
      arm,
      spaces: () => this.#runner.engine,
      freeCapacity: () => this.#runner.engine.freeCapacity(),
      command: (command) => this.#runner.offer(command),
      onChanges: (changes) => this.#reportChanges(changes),
      onUnreadable: (from, key) =>
        this.#listeners.emit({ kind: 'ignored', from, reason: 'unreadable_value', key }),
    })
  }

  get name(): string {
    return this.#name
  }

  /** The address at which other nodes reach this node. */
  get address(): string {
    return this.#runner.address
  }

  get generation(): number {
    return this.#runner.engine.self.generation
  }

  /**
   * The `actor` to pass when you update a counter, a set or a register. It changes whenever the node restarts. Do not
   * use `name` instead, because a restarted node would reuse the IDs of its earlier writes, and lose data.
   */
  get actor(): string {
    return `${this.name}/${this.generation}`
  }

  async start(): Promise<void> {
    await this.#runner.start()
    if (Object.keys(this.#metadata).length > 0) this.#publishMetadata()
    this.#keys.start()
  }

  /**
   * Reloads the TLS key and certificates for new connections. If the files are invalid, the node keeps its current
   * certificates and returns the reason.
   */
  async reloadCertificates(): Promise<
    { readonly ok: true } | { readonly ok: false; readonly reason: string }
  > {
    return this.#layer.reload?.() ?? { ok: false, reason: 'this node does not use certificates' }
  }

  // --- members

  /**
   * Joins a mesh through the given seed addresses. Resolves with the number of seeds that accepted this node. If this
   * node is one of the seeds, it is not counted. Rejects with a `JoinError` if no seed accepts the node.
   *
   * It resolves before the mesh's keys have arrived, so use `watch` to wait for a key.
   *
   * After a successful join, the node keeps retrying each of these seeds that is not a live member, so a seed that
   * restarts becomes a member again. The node remembers its 64 most recent seeds.
   */
  async join(addresses: readonly string[], options: JoinOptions = {}): Promise<number> {
    this.#runner.checkOpen()
    return this.#joins.join(addresses, this.address, options)
  }

  /** Returns all known members, including this node and members that recently died or left. */
  members(): MemberInfo[] {
    return this.#runner.engine.members().map((row) => this.#memberInfo(row))
  }

  /**
   * Merges fields into this node's metadata, such as its readiness, zone or version. Throws a `NodeFullError` if the
   * metadata does not fit on this node.
   */
  describe(metadata: Metadata): void {
    this.#checkWritable()
    const merged = { ...this.#metadata, ...metadata }
    this.#keys.checkFits({ key: META_KEY, kind: 'value', type: 0, bytes: encodeMetadata(merged) })
    this.#metadata = merged
    this.#publishMetadata()
  }

  /** Returns a member's suspicion level from the phi accrual failure detector, or 0 for an unknown member. */
  phi(name: string): number {
    return this.#runner.engine.phi(name)
  }

  /** Returns the smoothed round-trip time to a member in milliseconds, or undefined if it has not been measured. */
  roundTripMs(name: string): number | undefined {
    return this.#runner.engine.roundTripMs(name)
  }

  // --- shared keys

  /**
   * Sets a key on all nodes. The last write wins. An encoded value can be up to 32 KiB. Throws a `NodeFullError` if
   * this node's own writes would exceed 64 MiB or 250,000 keys.
   */
  set(key: string, value: Json): void {
    this.update(
      key,
      lwwJson,
      (current, stamp) => current?.write(stamp, value) ?? new LwwRegister(jsonCodec, stamp, value),
    )
  }

  /** Returns a key's value. If you pass `type`, the result is the CRDT object instead of its plain contents. */
  get(key: string): unknown
  get<T>(key: string, type: ValueType<T>): T | undefined
  get<T>(key: string, type?: ValueType<T>): unknown {
    const { values } = this.#keys
    return type ? values.get(key, type) : readableValue(values.getView(key)?.value)
  }

  /**
   * Updates a typed value. `change` receives the current value and returns the new one. Concurrent updates are merged.
   * The limit of 32 KiB also applies to the merged value, and the node emits `oversized` if a merge exceeds it.
   */
  update<T>(key: string, type: ValueType<T>, change: (current: T | undefined, stamp: Stamp) => T): void {
    this.#checkWritable()
    checkKey(key)
    this.#keys.change(key, type, change)
  }

  /** Deletes a key on all nodes. Returns false if the key does not exist. */
  delete(key: string): boolean {
    this.#checkWritable()
    return this.#keys.delete(key)
  }

  /** Returns all keys that start with the prefix, in sorted order. */
  keys(prefix = ''): string[] {
    return this.#keys.values.keys(prefix)
  }

  /** Calls the listener when any node changes a key with this prefix. Returns a function that removes the listener. */
  watch(prefix: string, listener: Listener<KeyChange>, { initial = false }: WatchOptions = {}): () => void {
    const present = (initial ? this.keys(prefix) : []).map((key) => {
      return { key, value: this.get(key), before: undefined, type: this.#keys.values.getView(key)?.type.name }
    })
    return this.#watches.add(prefix, listener, present)
  }

  // --- messages

  /**
   * Sends a message to all other members. Resolves once the message is sent, without waiting for delivery. Without a
   * `ttl`, rejects with an `OverloadedError` if this node is full.
   */
  async broadcast(name: string, body?: Body, { ttl }: BroadcastOptions = {}): Promise<void> {
    this.#checkWritable()
    checkName(name, 'broadcast')
    if (ttl !== undefined && !(Number.isInteger(ttl) && ttl >= 0 && ttl <= MAX_TTL))
      throw new RangeError(`ttl must be an integer from 0 to ${MAX_TTL}, got ${ttl}`)
    const bytes = encodeBody(body, `the broadcast "${name}"`)
    const id = this.#newId()
    const limit = ttl === undefined ? {} : { ttl }
    return this.#broadcasts.wait(id, ttl === undefined, () =>
      this.#runner.command({ kind: 'broadcast', id, name, bytes, ...limit }),
    )
  }

  /** Sends a query to members. Each member handles the query with the handler that it registered through `respond`. */
  query(name: string, body?: Body, options: QueryOptions = {}): Query {
    this.#runner.checkOpen()
    checkName(name, 'query')
    const bytes = encodeBody(body, `the query "${name}"`)
    const { timeoutMs = DEFAULT_QUERY_TIMEOUT_MS } = options
    const targets = this.#targets(options.to)
    const others = targets.filter((member) => member !== this.name)
    const id = this.#newId()
    const query = this.#queries.begin(id, targets, timeoutMs)
    if (others.length > 0) this.#runner.command({ kind: 'request', id, to: others, name, bytes, timeoutMs })
    if (others.length < targets.length) void this.#querySelf(id, name, bytes)
    return query
  }

  /** Registers the handler for queries with this name. Returns a function that removes the handler. */
  respond(name: string, handler: QueryHandler): () => void {
    return this.#handlers.add(name, handler)
  }

  // --- events

  /** Calls the listener for every event. Returns a function that removes the listener. */
  onEvent(listener: Listener<NodeEvent>): () => void {
    return this.#listeners.add(listener)
  }

  /** Calls the listener for events of one kind. Returns a function that removes the listener. */
  on<K extends NodeEvent['kind']>(kind: K, listener: Listener<EventOf<K>>): () => void {
    const isKind = (event: NodeEvent): event is EventOf<K> => event.kind === kind
    return this.onEvent((event) => (isKind(event) ? listener(event) : undefined))
  }

  stats(): NodeStats {
    return {
      name: this.name,
      address: this.address,
      generation: this.generation,
      members: countByStatus(this.#runner.engine.members()),
      keys: this.#keys.values.size,
      unwritten: this.#keys.unwritten,
      early: this.#keys.values.waiting,
      openQueries: this.#queries.size,
      rejectedInputs: this.#runner.rejectedInputs,
      engine: this.#runner.engine.status(),
      transport: this.#transport.counts,
    }
  }

  // --- shutdown

  /**
   * Makes the node read-only, and notifies the other members that it is leaving. The node first waits up to 3 seconds
   * for one peer to confirm that it has this node's shared keys, and emits `unreplicated` if none does.
   */
  leave(): Promise<void> {
    this.#leaving ??= this.#leave()
    return this.#leaving
  }

  /** Closes the node and rejects its pending joins and broadcasts. */
  close({ leave = false }: CloseOptions = {}): Promise<void> {
    return this.#close('has been closed', leave)
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close({ leave: true })
  }

  /**
   * Peers stop pinging a member once it has left, and a large write is only sent on request. The node must therefore
   * hand over its writes before it announces that it is leaving.
   */
  async #leave(): Promise<void> {
    const hasAdoptedAll = !this.#runner.isRunning || this.#keys.adoptAll()
    const mustHandOver = this.#runner.isRunning && !this.#isReplicated()
    if (mustHandOver && this.#hasPeers()) await this.#handOver()
    const isUnreplicated = !hasAdoptedAll || (mustHandOver && !this.#isReplicated())
    const left = this.#runner.leave()
    if (isUnreplicated) this.#listeners.emit({ kind: 'unreplicated' })
    await left
  }

  async #handOver(): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    const disarm = this.#arm(MAX_HANDOVER_MS, resolve)
    this.#endHandover = resolve
    this.#runner.offer({ kind: 'hand-over' })
    await promise
    disarm()
    this.#endHandover = undefined
  }

  #isReplicated(): boolean {
    return this.#keys.isReplicatedAt(this.#runner.engine.confirmedVersion())
  }

  /** Dead members count, because a long burst of writes can block this node until it wrongly declares them dead. */
  #hasPeers(): boolean {
    return this.#runner.engine.members().some(({ name, status }) => name !== this.name && status !== 'left')
  }

  #close(reason: string, leave: boolean): Promise<void> {
    this.#closing ??= this.#shutDown(reason, leave)
    return this.#closing
  }

  async #shutDown(reason: string, leave: boolean): Promise<void> {
    await this.#runner.flushed()
    if (leave) await this.leave()
    this.#endHandover?.()
    this.#keys.stop()
    const stopped = this.#runner.stop(reason)
    const error = new NodeClosedError(`the node "${this.name}" ${reason}`)
    this.#joins.end(error)
    this.#broadcasts.end(error)
    this.#queries.end()
    await stopped
    this.#listeners.emit({ kind: 'closed', reason })
  }

  // --- helpers

  #checkWritable(): void {
    this.#runner.checkOpen()
    if (this.#endHandover)
      throw new NodeClosedError(`the node "${this.name}" is leaving the mesh; write on another node`)
  }

  #memberInfo(row: MemberRow): MemberInfo {
    const metadata = decodeMetadata(this.#runner.engine.get(row.name, META_KEY))
    return { ...row, metadata, isSelf: row.name === this.name }
  }

  #publishMetadata(): void {
    this.#runner.offer({ kind: 'set', key: META_KEY, type: 0, bytes: encodeMetadata(this.#metadata) })
  }

  #targets(to: string | readonly string[] | undefined): string[] {
    const live = this.#runner.engine.members().filter(({ status }) => isLive(status))
    const names = new Set(live.map(({ name }) => name))
    if (to === undefined) return [...names]
    const targets = [...new Set(typeof to === 'string' ? [to] : to)]
    const unknown = targets.find((name) => !names.has(name))
    if (unknown === undefined) return targets
    throw new UnknownMemberError(`"${unknown}" is not a live member of the mesh`)
  }

  async #querySelf(id: string, name: string, bytes: Uint8Array): Promise<void> {
    const { ok, bytes: response } = await this.#handlers.run(name, bytes, this.name)
    this.#queries.addResponse(id, this.name, ok, response)
  }

  #newId(): string {
    return `${this.#idPrefix}-${this.#ids++}`
  }

  // --- engine events

  #runnerEvents(onUnreachable: NodeDeps['onUnreachable']): RunnerEvents {
    return {
      onEvent: (event) => this.#handle(event),
      onUnreachable: (address, reason) => {
        this.#joins.unreachable(address, reason)
        onUnreachable?.(address, reason)
      },
      onLinkFault: (from, reason) => this.#listeners.emit({ kind: 'fault', from, reason }),
      onReborn: (old) => this.#onRestarted(old),
      onListenerError: this.#onError,
      onBroken: this.#onError,
      onRecoveryFailed: (error) => {
        this.#onError(error)
        void this.#close('stopped after an internal error', false)
      },
    }
  }

  #handle(event: MeshEvent): void {
    this.#keys.handle(event)
    if (this.#endHandover && (this.#isReplicated() || !this.#hasPeers())) this.#endHandover()
    switch (event.kind) {
      case 'member':
        return this.#member(event)
      case 'entry':
        return this.#entry(event)
      case 'broadcast': {
        const { origin: from, name, bytes } = event
        return this.#listeners.emit({ kind: 'broadcast', from, name, payload: new Payload(bytes) })
      }
      case 'broadcast-sent':
        return this.#broadcasts.sent(event.id, event.version)
      case 'request':
        return void this.#handleQuery(event)
      case 'reply':
        return this.#queries.addResponse(event.id, event.from, event.ok, event.bytes)
      case 'join-accepted':
        this.#restarts = 0
        return this.#joins.accepted(event.address)
      case 'join-rejected':
        return this.#rejected(event)
      case 'displaced':
        return this.#displaced(event)
      case 'route-rejected':
      case 'fault':
      case 'ignored':
      case 'overload':
      case 'stalled':
      case 'round':
        return this.#listeners.emit(event)
    }
  }

  #member({ change, member }: MeshEventOf<'member'>): void {
    if (member.name === this.name) return
    this.#listeners.emit({ kind: MEMBER_EVENTS[change], member: this.#memberInfo(member) })
  }

  #entry({ owner, entry }: MeshEventOf<'entry'>): void {
    const { key, version, kind } = entry
    if (this.#listeners.size > 0)
      this.#listeners.emit({ kind: 'delta', owner, key, version, isDeletion: kind === 'tombstone' })
    if (key !== META_KEY) return
    const row = this.#runner.engine.members().find(({ name }) => name === owner)
    if (row) this.#listeners.emit({ kind: 'update', member: this.#memberInfo(row) })
  }

  async #handleQuery({ id, name, bytes, from, address }: MeshEventOf<'request'>): Promise<void> {
    if (!this.#handlers.has(name))
      this.#listeners.emit({ kind: 'ignored', from: address, reason: 'unknown_query' })
    const response = await this.#handlers.run(name, bytes, from)
    this.#runner.offer({ kind: 'reply', id, to: address, ...response })
  }

  #rejected(event: MeshEventOf<'join-rejected'>): void {
    const { address, code, detail, knownGeneration } = event
    if (this.#restartIfSuperseded(event, () => this.#joins.rejected(address, 'generation_behind', detail)))
      return
    // Check whether another process took this node's name while this node was a member. If so, this node must stop. A
    // higher generation from a later restart does not help, because the node would stay isolated.
    const isReplaced = knownGeneration >= this.#runner.engine.self.generation || this.#restarts > 0
    if (code === 'name_taken' && this.#joins.size === 0 && isReplaced)
      return this.#stopDisplaced(knownGeneration)
    if (code !== 'unknown_member') this.#joins.rejected(address, code, detail)
    this.#listeners.emit({ kind: 'join-rejected', address, code, detail })
  }

  #displaced(event: MeshEventOf<'displaced'>): void {
    const stop = () => this.#stopDisplaced(event.generation, event.address)
    if (!this.#restartIfSuperseded(event, stop)) stop()
  }

  /**
   * Restarts the engine if the mesh has recorded a higher generation for this node. Returns true if a restart was
   * triggered.
   */
  #restartIfSuperseded(event: MeshEvent, onFailure: () => void): boolean {
    const known = newerGeneration(event, this.#runner.address)
    if (known === undefined || this.#restarts >= MAX_RESTARTS) return false
    this.#restarts++
    this.#runner.restart(known).catch((error: unknown) => {
      this.#onError(error)
      onFailure()
    })
    return true
  }

  /** Closes the node, because two processes with the same name would keep displacing each other. */
  #stopDisplaced(generation: number, address = ''): void {
    this.#listeners.emit({ kind: 'displaced', generation, address })
    void this.#close('was displaced by another process with the same name', false)
  }

  #onRestarted(old: Engine): void {
    const { generation } = this.#runner.engine.self
    const localEntries = [...old.entries(this.name)]
    this.#broadcasts.end(
      new NodeRebornError('the node restarted, so the broadcast may not have reached every member'),
    )
    for (const { name } of old.members()) if (name !== this.name) this.#keys.memberDeparted(name)
    // Besides rejoining the mesh, this first command starts the new engine's timers.
    this.#runner.offer({ kind: 'join', addresses: this.#runner.liveAddresses(old) })
    this.#joins.resume()
    this.#keys.rewrite(localEntries.filter(({ key }) => key !== META_KEY))
    if (Object.keys(this.#metadata).length > 0) this.#publishMetadata()
    this.#listeners.emit({ kind: 'reborn', generation })
  }

  #reportChanges(changes: readonly SharedChange[]): void {
    for (const { key, before, after } of changes) {
      const change: KeyChange = {
        key,
        value: readableValue(after?.value),
        before: readableValue(before?.value),
        type: after?.type.name,
      }
      this.#watches.emit(change)
      this.#listeners.emit({ kind: 'change', ...change })
      if (after?.isOversized && !before?.isOversized)
        this.#listeners.emit({ kind: 'oversized', key, bytes: after.bytes.length })
    }
  }
}

function warn(error: unknown): void {
  process.emitWarning(error instanceof Error ? error : String(error))
}

function checkKey(key: string): void {
  checkName(key, 'key')
  if (key.startsWith(RESERVED_PREFIX))
    throw new RangeError(`keys that start with "${RESERVED_PREFIX}" are reserved for node metadata`)
}
