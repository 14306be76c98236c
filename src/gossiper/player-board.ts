import type { HybridClock } from '../mesh/crdt/hlc.ts'
import { compareStrings } from '../mesh/crdt/encoding.ts'
import { NodeClosedError, NodeFullError } from '../mesh/sdk/errors.ts'
import type { GossipNode } from '../mesh/sdk/gossip-node.ts'
import type { ValueType } from '../mesh/shared/value-types.ts'
import { MAX_VALUE_BYTES } from '../mesh/wire/limits.ts'
import { MAX_GOSSIP_BYTES } from './peer-client.ts'
import { playerIdError, type PlayerState, type PlayerUpdate } from '../backend/players/player.ts'
import { describePlayer, type PlayerForm, readState } from './player-form.ts'

/** The maximum number of players that fit in one full-state exchange. */
export const MAX_PLAYERS = 200_000

const PREFIX = 'player/'
/**
 * The size limit for one player's state. It equals the mesh's value size limit minus overhead. A player reaches this
 * limit only with many concurrent writes (siblings) or many past writers.
 */
const MAX_PLAYER_BYTES = MAX_VALUE_BYTES - 64

export interface BoardOptions<V> {
  /** This process's ID in vector clocks. It changes on every restart. */
  readonly actor: string
  readonly form: PlayerForm<V>
  readonly clock: HybridClock
  readonly maxPlayers?: number
  /** Updates cannot grow `bytes()` beyond this size. Merges can, because a peer has acknowledged their players. */
  readonly maxStateBytes?: number
  /** A state above this size cannot be sent, so updates must shrink it. Applies only with `maxStateBytes`. */
  readonly maxGossipBytes?: number
  /** Called whenever a player is added or changed. */
  readonly onChanged?: (id: string) => void
  /**
   * Called for each record from a peer or the journal that cannot be stored. `detail` names the player and the reason.
   */
  readonly onSkipped?: (detail: string) => void
}

export type UpdateOutcome =
  | { readonly ok: true }
  | { readonly ok: false; readonly code: 'full' | 'closed'; readonly detail: string }

export type MergeOutcome =
  | {
      readonly ok: true
      /** The age of each newly merged write, measured from its timestamp. */
      readonly agesNanos: readonly bigint[]
      /**
       * The number of players that were skipped because their timestamps are too far in the future. A later exchange
       * delivers them again.
       */
      readonly leftOut: number
      /** The number of players that were skipped because they are invalid. */
      readonly invalid: number
    }
  | { readonly ok: false; readonly code: 'json' | 'player'; readonly detail: string }

/** A player board, regardless of its conflict resolution strategy. */
export type Board = Pick<PlayerBoard<unknown>, keyof PlayerBoard<unknown>>

/** The subset of the mesh node API that the board uses. */
export type PlayerMesh = Pick<GossipNode, 'get' | 'update' | 'watch' | 'on'>

/**
 * Stores all players by ID. Peers and the journal supply player states as JSON, and the mesh supplies them as shared
 * values. Merging is commutative, associative and idempotent, so reordered and duplicate updates are harmless.
 */
export class PlayerBoard<V> {
  readonly #form: PlayerForm<V>
  readonly #options: BoardOptions<V>
  /** Assigns timestamps to local updates, and rejects remote timestamps that are too far in the future. */
  readonly clock: HybridClock
  readonly #players = new Map<string, V>()
  #mesh: PlayerMesh | undefined
  /**
   * The player that this node is writing to the mesh. The mesh reports that write like a peer's. Without this field,
   * the board would store each local update twice, and count it as a merge in the metrics.
   */
  #publishingId: string | undefined
  /**
   * Stored players that did not fit in the mesh node.
   * Capacity is freed when a peer overwrites a player that this node wrote.
   */
  readonly #unpublished = new Set<string>()
  /** The size of `bytes()`, kept up to date only if there is a limit. */
  #stateBytes = '{'.length
  #order: readonly string[] | undefined
  #text: string | undefined
  #bytes: Uint8Array | undefined

  constructor(options: BoardOptions<V>) {
    this.#options = options
    this.#form = options.form
    this.clock = options.clock
  }

  /** The mesh value type that represents a player. */
  get type(): ValueType<V> {
    return this.#form.type
  }

  get size(): number {
    return this.#players.size
  }

  state(id: string): PlayerState | undefined {
    const value = this.#players.get(id)
    return value === undefined ? undefined : this.#form.winner(value)
  }

  *states(): Generator<readonly [string, PlayerState]> {
    for (const [id, value] of this.#players) yield [id, this.#form.winner(value)]
  }

  /** Returns the player as JSON, or undefined if the player does not exist. */
  playerJson(id: string): string | undefined {
    const value = this.#players.get(id)
    return value === undefined ? undefined : this.#form.toJson(value)
  }

  ids(): Iterable<string> {
    return this.#players.keys()
  }

  /** Returns a JSON map that contains only this player, or `{}` if the player does not exist. */
  textOf(id: string): string {
    return this.#players.has(id) ? `{${this.#field(id)}}` : '{}'
  }

  /** Returns all players as JSON, sorted by ID so that equal states produce identical strings. */
  text(): string {
    this.#order ??= [...this.#players.keys()].sort(compareStrings)
    this.#text ??= `{${this.#order.map((id) => this.#field(id)).join(',')}}`
    return this.#text
  }

  /**
   * Returns `text()` as UTF-8. The result is cached, so callers must not modify it. The result is a `Buffer`, because
   * Express would copy a plain `Uint8Array`.
   */
  bytes(): Uint8Array {
    this.#bytes ??= Buffer.from(this.text())
    return this.#bytes
  }

  /**
   * Updates a player. The new timestamp is always later than the player's current timestamp, even if clocks are skewed.
   */
  update(id: string, { score, metadata }: PlayerUpdate, wallNanos: bigint): UpdateOutcome {
    const known = this.state(id)
    const kept = metadata === 'keep' ? known?.metadata : metadata.text
    const now = this.clock.now(wallNanos)
    const timestamp = known && known.timestamp >= now ? known.timestamp + 1n : now
    const state = { score, timestamp, ...(kept !== undefined && { metadata: kept }) }
    const value = this.#form.write(this.#players.get(id), this.#options.actor, state)
    const error = this.#storageError(id, value) ?? this.#sizeError(value) ?? this.#stateSizeError(id, value)
    if (error !== undefined) return { ok: false, code: 'full', detail: describePlayer(id, error) }

    // Publish first, so that an update that the mesh cannot replicate changes nothing.
    const outcome = this.#publish(id, value)
    if (outcome.ok) this.#put(id, value)
    return outcome
  }

  /**
   * Merges the players of a request. If any player is invalid, nothing is merged, so that the sender gets an error. A
   * valid player that does not fit is only skipped, because two correct nodes could otherwise never exchange again.
   */
  merge(text: string, wallNanos: bigint): MergeOutcome {
    return this.#merge(text, wallNanos, 'request')
  }

  /** Merges the players of a peer's response, and skips the invalid ones. */
  mergeResponse(text: string, wallNanos: bigint): MergeOutcome {
    return this.#merge(text, wallNanos, 'response')
  }

  /** Merges players from this node's journal. Their timestamps and sizes were accepted when they were first stored. */
  restore(text: string, wallNanos: bigint): MergeOutcome {
    return this.#merge(text, wallNanos, 'journal')
  }

  /**
   * Publishes all current players to the mesh, and keeps the board and the mesh in sync. `onMerged` receives the age of
   * each new remote write.
   */
  connect(mesh: PlayerMesh, wallNanos: () => bigint, onMerged: (ageNanos: bigint) => void): void {
    this.#mesh = mesh
    for (const [id, value] of this.#players) this.#publishStored(id, value)
    const onChange = ({ key }: { readonly key: string }) => {
      const id = key.slice(PREFIX.length)
      if (id === this.#publishingId) return
      const value = mesh.get(key, this.#form.type)
      const timestamp = value === undefined ? undefined : this.#receive(id, value)
      if (timestamp !== undefined) onMerged(wallNanos() - timestamp)
    }
    mesh.watch(PREFIX, onChange, { initial: true })
    mesh.on('round', () => this.#retryUnpublished())
    mesh.on('ignored', (event) => {
      if (event.reason === 'unreadable_value' && event.key.startsWith(PREFIX))
        this.#skip(event.key.slice(PREFIX.length), `from ${event.from} cannot be decoded`)
    })
  }

  /**
   * Merges a value from the mesh. Returns its timestamp if the write is new to this node. The size limit does not
   * apply, because the mesh already has all the siblings, and the next update must know them to replace them.
   */
  #receive(id: string, value: V): bigint | undefined {
    const merged = this.#mergeIfNew(id, value)
    if (merged === undefined) return undefined

    const error = this.#storageError(id, merged)
    if (error !== undefined) return this.#skip(id, error)
    this.#put(id, merged)
    return this.#form.winner(merged).timestamp
  }

  #merge(text: string, wallNanos: bigint, source: 'request' | 'response' | 'journal'): MergeOutcome {
    if (text === this.#text) return NO_CHANGES

    let invalid = 0
    const skipInvalid = (detail: string) => {
      invalid++
      this.#options.onSkipped?.(detail)
    }
    const read = readState(text, this.#form, source === 'request' ? undefined : skipInvalid)
    if (!read.ok) return read

    const isFromPeer = source !== 'journal'
    const agesNanos: bigint[] = []
    let leftOut = 0
    for (const [id, value] of read.players) {
      const merged = this.#mergeIfNew(id, value)
      if (merged === undefined) continue
      if (isFromPeer && !this.clock.accepts(this.#form.winner(value).timestamp, wallNanos)) {
        leftOut++
        continue
      }
      const error = this.#storageError(id, merged) ?? (isFromPeer ? this.#sizeError(merged) : undefined)
      if (error !== undefined) {
        this.#skip(id, error)
        continue
      }

      const { timestamp } = this.#form.winner(merged)
      this.clock.observe(timestamp, wallNanos)
      this.#put(id, merged)
      this.#publishStored(id, merged)
      agesNanos.push(wallNanos - timestamp)
    }
    return { ok: true, agesNanos, leftOut, invalid }
  }

  /** Returns undefined if the player's current state already includes the value. */
  #mergeIfNew(id: string, value: V): V | undefined {
    const known = this.#players.get(id)
    if (known === undefined) return value
    return this.#form.isKnown(known, value) ? undefined : this.#form.type.merge(known, value)
  }

  /** Every write passes this check, so the board holds only players that peers and the journal can read back. */
  #storageError(id: string, value: V): string | undefined {
    const { type } = this.#form
    const { maxPlayers = MAX_PLAYERS } = this.#options
    if (!this.#players.has(id) && this.size >= maxPlayers)
      return `cannot be added: a node stores at most ${maxPlayers} players`
    // Two valid values can have an invalid merge, for example if each claims to replace the other.
    if (type.decode(type.encode(value)) === undefined) return 'would have an invalid state'
    return playerIdError(id)
  }

  #sizeError(value: V): string | undefined {
    const fits = this.#form.type.encode(value).length <= MAX_PLAYER_BYTES
    return fits ? undefined : `would exceed the limit of ${MAX_PLAYER_BYTES} bytes`
  }

  #stateSizeError(id: string, value: V): string | undefined {
    const { maxStateBytes, maxGossipBytes = MAX_GOSSIP_BYTES } = this.#options
    if (maxStateBytes === undefined) return undefined
    const growth = this.#growth(id, value)
    if (growth >= 0 && this.#stateBytes > maxGossipBytes)
      return `cannot be replicated: the state is larger than ${maxGossipBytes} bytes; run every node with --delta`
    if (growth <= 0 || this.#stateBytes + growth <= maxStateBytes) return undefined
    return `would grow the state beyond its limit of ${maxStateBytes} bytes; run every node with --delta`
  }

  /**
   * Returns how many bytes the state gains if the player gets this value. Each player adds a comma or the closing
   * brace.
   */
  #growth(id: string, value: V): number {
    const bytes = Buffer.byteLength(this.#form.toJson(value))
    const current = this.playerJson(id)
    if (current !== undefined) return bytes - Buffer.byteLength(current)
    return Buffer.byteLength(`${JSON.stringify(id)}:,`) + bytes
  }

  #skip(id: string, reason: string): undefined {
    this.#options.onSkipped?.(describePlayer(id, reason))
  }

  #put(id: string, value: V): void {
    if (this.#options.maxStateBytes !== undefined) this.#stateBytes += this.#growth(id, value)
    if (!this.#players.has(id)) this.#order = undefined
    this.#text = undefined
    this.#bytes = undefined
    this.#players.set(id, value)
    this.#options.onChanged?.(id)
  }

  #publishStored(id: string, value: V): void {
    const outcome = this.#publish(id, value)
    if (outcome.ok || outcome.code === 'closed') return
    this.#unpublished.add(id)
    this.#options.onSkipped?.(outcome.detail)
  }

  #retryUnpublished(): void {
    for (const id of this.#unpublished) {
      const value = this.#players.get(id)
      if (value !== undefined && !this.#publish(id, value).ok) return
      this.#unpublished.delete(id)
    }
  }

  #publish(id: string, value: V): UpdateOutcome {
    // The journal can hold more siblings than the mesh can carry. The player's next update replaces them.
    if (!this.#mesh || this.#sizeError(value) !== undefined) return { ok: true }
    this.#publishingId = id
    try {
      this.#mesh.update(PREFIX + id, this.#form.type, () => value)
      return { ok: true }
    } catch (error) {
      if (error instanceof NodeFullError) {
        const problem =
          'cannot be replicated: this node has reached its limit on written data; use another node'
        return { ok: false, code: 'full', detail: describePlayer(id, problem) }
      }
      // During shutdown, the mesh node closes before the HTTP server, so an update can arrive after the node has
      // closed.
      if (error instanceof NodeClosedError)
        return { ok: false, code: 'closed', detail: 'this node is shutting down; use another node' }
      throw error
    } finally {
      this.#publishingId = undefined
    }
  }

  #field(id: string): string {
    return `${JSON.stringify(id)}:${this.playerJson(id) ?? 'null'}`
  }
}

const NO_CHANGES: MergeOutcome = { ok: true, agesNanos: [], leftOut: 0, invalid: 0 }
