import { randomBytes } from 'node:crypto'
import { type Json, jsonCodec } from '../crdt/codecs.ts'
import { LwwRegister } from '../crdt/lww.ts'
import type { Stamp } from '../crdt/hlc.ts'
import { isLive } from '../membership/member-table.ts'
import { lwwJson, type ValueType } from '../shared/value-types.ts'
import type { MutualTls } from '../transport/tls-mutual.ts'
import type { Transport } from '../transport/transport.ts'
import { MAX_TTL } from '../wire/limits.ts'
import { UnknownMemberError } from './errors.ts'
import type { JoinOptions } from './joins.ts'
import type { Listener } from './listeners.ts'
import { type Body, encodeBody, checkName } from './messages.ts'
import type { QueryHandler, Query } from './queries.ts'
import {
  countByStatus,
  type EventOf,
  type KeyChange,
  type MemberInfo,
  type Metadata,
  type NodeEvent,
  type NodeStats,
  RESERVED_PREFIX,
  readableValue,
} from './node-event.ts'
import { NodeCore, type NodeDeps } from './node-core.ts'

export const DEFAULT_QUERY_TIMEOUT_MS = 5_000
/** The length of the random prefix that makes this node's message IDs unique. */
const ID_BYTES = 12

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
  /** Notifies the other members before closing, so that they give this node the status `left` instead of `dead`. */
  readonly leave?: boolean
}

/** A mesh node. Create one with `createNode`. */
export class GossipNode {
  readonly #core: NodeCore
  readonly #transport: Transport
  readonly #layer: Partial<MutualTls>
  readonly #idPrefix = randomBytes(ID_BYTES).toString('hex')
  #ids = 0

  constructor({ layer, ...deps }: NodeDeps & { readonly layer: Partial<MutualTls> }) {
    this.#transport = deps.transport
    this.#layer = layer
    this.#core = new NodeCore(deps)
  }

  get name(): string {
    return this.#core.name
  }

  /** The address at which other nodes reach this node. */
  get address(): string {
    return this.#core.runner.address
  }

  get generation(): number {
    return this.#core.runner.engine.self.generation
  }

  start(): Promise<void> {
    return this.#core.start()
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
   */
  async join(addresses: readonly string[], options: JoinOptions = {}): Promise<number> {
    this.#core.runner.checkOpen()
    return this.#core.joins.join(addresses, this.address, options)
  }

  /** Returns all known members, including this node and members that recently died or left. */
  members(): MemberInfo[] {
    return this.#core.runner.engine.members().map((row) => this.#core.memberInfo(row))
  }

  /** Merges fields into this node's metadata, such as its readiness, zone or version. */
  describe(metadata: Metadata): void {
    this.#core.describe(metadata)
  }

  /** Returns a member's suspicion level from the phi accrual failure detector, or 0 for an unknown member. */
  phi(name: string): number {
    return this.#core.runner.engine.phi(name)
  }

  /** Returns the smoothed round-trip time to a member in milliseconds, or undefined if it has not been measured. */
  roundTripMs(name: string): number | undefined {
    return this.#core.runner.engine.roundTripMs(name)
  }

  // --- shared keys

  /** Sets a key on all nodes. The last write wins. */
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
    const { keys } = this.#core
    if (type) return keys.get(key, type)
    const view = keys.view(key)
    return view && readableValue(view.value)
  }

  /**
   * Updates a typed value. `change` receives the current value and returns the new one. Concurrent updates are merged.
   */
  update<T>(key: string, type: ValueType<T>, change: (current: T | undefined, stamp: Stamp) => T): void {
    this.#core.runner.checkOpen()
    checkKey(key)
    this.#core.keys.change(key, type, change)
  }

  /** Deletes a key on all nodes. Returns false if the key does not exist. */
  delete(key: string): boolean {
    this.#core.runner.checkOpen()
    return this.#core.keys.delete(key)
  }

  /** Returns all keys that start with the prefix, in sorted order. */
  keys(prefix = ''): string[] {
    return this.#core.keys.keys(prefix)
  }

  /** Calls the listener when any node changes a key with this prefix. Returns a function that removes the listener. */
  watch(prefix: string, listener: Listener<KeyChange>, { initial = false }: WatchOptions = {}): () => void {
    const { keys, watches } = this.#core
    const present = (initial ? keys.keys(prefix) : []).map((key) => {
      return { key, value: this.get(key), before: undefined, type: keys.view(key)?.type.name }
    })
    return watches.add(prefix, listener, present)
  }

  // --- messages

  /** Sends a message to all other members. Resolves once the message is sent, without waiting for delivery. */
  async broadcast(name: string, body?: Body, { ttl }: BroadcastOptions = {}): Promise<void> {
    const { runner, broadcasts } = this.#core
    runner.checkOpen()
    checkName(name, 'broadcast')
    if (ttl !== undefined && !(Number.isInteger(ttl) && ttl >= 0 && ttl <= MAX_TTL))
      throw new RangeError(`ttl must be an integer from 0 to ${MAX_TTL}, got ${ttl}`)
    const bytes = encodeBody(body, `the broadcast "${name}"`)
    const id = this.#newId()
    const limit = ttl === undefined ? {} : { ttl }
    return broadcasts.wait(id, ttl === undefined, () =>
      runner.command({ kind: 'broadcast', id, name, bytes, ...limit }),
    )
  }

  /** Sends a query to members. Each member handles the query with the handler that it registered through `respond`. */
  query(name: string, body?: Body, options: QueryOptions = {}): Query {
    const { runner, queries } = this.#core
    runner.checkOpen()
    checkName(name, 'query')
    const bytes = encodeBody(body, `the query "${name}"`)
    const { timeoutMs = DEFAULT_QUERY_TIMEOUT_MS } = options
    const targets = this.#targets(options.to)
    const others = targets.filter((member) => member !== this.name)
    const id = this.#newId()
    const query = queries.begin(id, targets, timeoutMs)
    if (others.length > 0) runner.command({ kind: 'request', id, to: others, name, bytes, timeoutMs })
    if (others.length < targets.length) void this.#querySelf(id, name, bytes)
    return query
  }

  /** Registers the handler for queries with this name. Returns a function that removes the handler. */
  respond(name: string, handler: QueryHandler): () => void {
    return this.#core.handlers.add(name, handler)
  }

  // --- events

  /** Calls the listener for every event. Returns a function that removes the listener. */
  onEvent(listener: Listener<NodeEvent>): () => void {
    return this.#core.listeners.add(listener)
  }

  /** Calls the listener for events of one kind. Returns a function that removes the listener. */
  on<K extends NodeEvent['kind']>(kind: K, listener: Listener<EventOf<K>>): () => void {
    const isKind = (event: NodeEvent): event is EventOf<K> => event.kind === kind
    return this.onEvent((event) => (isKind(event) ? listener(event) : undefined))
  }

  stats(): NodeStats {
    const { runner, keys, queries } = this.#core
    return {
      name: this.name,
      address: this.address,
      generation: this.generation,
      members: countByStatus(runner.engine.members()),
      keys: keys.size,
      unwritten: keys.unwritten,
      early: keys.early,
      openQueries: queries.size,
      rejectedInputs: runner.rejectedInputs,
      engine: runner.engine.status(),
      transport: this.#transport.counts,
    }
  }

  // --- shutdown

  /** Notifies the other members that this node is leaving. Afterward, the node is read-only. */
  leave(): Promise<void> {
    return this.#core.runner.leave()
  }

  /** Closes the node and rejects its pending joins and broadcasts. */
  close({ leave = false }: CloseOptions = {}): Promise<void> {
    return this.#core.close('has been closed', leave)
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close({ leave: true })
  }

  #targets(to: string | readonly string[] | undefined): string[] {
    const live = this.#core.runner.engine.members().filter(({ status }) => isLive(status))
    const names = new Set(live.map(({ name }) => name))
    if (to === undefined) return [...names]
    const targets = [...new Set(typeof to === 'string' ? [to] : to)]
    const unknown = targets.find((name) => !names.has(name))
    if (unknown === undefined) return targets
    throw new UnknownMemberError(`"${unknown}" is not a live member of the mesh`)
  }

  async #querySelf(id: string, name: string, bytes: Uint8Array): Promise<void> {
    const { handlers, queries } = this.#core
    const { ok, bytes: response } = await handlers.run(name, bytes, this.name)
    queries.addResponse(id, this.name, ok, response)
  }

  #newId(): string {
    return `${this.#idPrefix}-${this.#ids++}`
  }
}

function checkKey(key: string): void {
  checkName(key, 'key')
  if (key.startsWith(RESERVED_PREFIX))
    throw new RangeError(`keys that start with "${RESERVED_PREFIX}" are reserved for node metadata`)
}
