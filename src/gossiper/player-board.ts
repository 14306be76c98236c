import type { HybridClock } from '../mesh/crdt/hlc.ts'
import { compareStrings } from '../mesh/crdt/encoding.ts'
import { NodeClosedError } from '../mesh/sdk/errors.ts'
import type { GossipNode } from '../mesh/sdk/gossip-node.ts'
import type { ValueType } from '../mesh/shared/value-types.ts'
import { MAX_VALUE_BYTES } from '../mesh/wire/limits.ts'
import { playerIdError, type PlayerState, type PlayerUpdate } from '../backend/players/player.ts'
import { type PlayerForm, readState } from './player-form.ts'

/** The most that one exchange of full states can carry. */
export const MAX_PLAYERS = 200_000

const PREFIX = 'player/'
/** The largest value of the mesh, less its overhead. Only many siblings or a very long history of writers reach it. */
const MAX_PLAYER_BYTES = MAX_VALUE_BYTES - 64

export interface BoardOptions<V> {
  /** Identifies this start of the node as a writer in vector clocks. */
  readonly actor: string
  readonly form: PlayerForm<V>
  readonly clock: HybridClock
  readonly maxPlayers?: number
  /** Called for each player that is new or has changed. */
  readonly onChanged?: (id: string) => void
}

export type UpdateOutcome =
  | { readonly ok: true }
  | { readonly ok: false; readonly code: 'full'; readonly detail: string }

export type MergeOutcome =
  | {
      readonly ok: true
      /** Ages, by their timestamps, of the writes that were new to this node. */
      readonly agesNanos: readonly bigint[]
      /** Players whose timestamps lie too far ahead; they are accepted once their time has come. */
      readonly leftOut: number
    }
  | { readonly ok: false; readonly code: 'json' | 'player' | 'full'; readonly detail: string }

/** A board of players in any form. */
export type Board = Pick<PlayerBoard<unknown>, keyof PlayerBoard<unknown>>

/** The part of a mesh node that a board uses. */
export type PlayerMesh = Pick<GossipNode, 'get' | 'update' | 'watch'>

/**
 * All players that a node knows, by id. States arrive as JSON from peers and the journal, or as shared values of a mesh
 * node. Merging is commutative, associative and idempotent, so order and repetition do not matter.
 */
export class PlayerBoard<V> {
  readonly #form: PlayerForm<V>
  readonly #actor: string
  /** Stamps updates, and judges the timestamps of others. */
  readonly clock: HybridClock
  readonly #maxPlayers: number
  readonly #onChanged: (id: string) => void
  readonly #players = new Map<string, V>()
  #mesh: PlayerMesh | undefined
  #order: readonly string[] | undefined
  #text: string | undefined
  #bytes: Uint8Array | undefined

  constructor({ actor, form, clock, maxPlayers = MAX_PLAYERS, onChanged = () => {} }: BoardOptions<V>) {
    this.#form = form
    this.#actor = actor
    this.clock = clock
    this.#maxPlayers = maxPlayers
    this.#onChanged = onChanged
  }

  /** The type of a player as a value of the mesh. */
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

  /** One player as JSON; undefined if there is none. */
  playerJson(id: string): string | undefined {
    const value = this.#players.get(id)
    return value === undefined ? undefined : this.#form.toJson(value)
  }

  ids(): Iterable<string> {
    return this.#players.keys()
  }

  /** A JSON map with this player only, or an empty one. */
  textOf(id: string): string {
    return this.#players.has(id) ? `{${this.#field(id)}}` : '{}'
  }

  /** All players as JSON, sorted by id, so that equal states are equal texts. */
  text(): string {
    this.#order ??= [...this.#players.keys()].sort(compareStrings)
    this.#text ??= `{${this.#order.map((id) => this.#field(id)).join(',')}}`
    return this.#text
  }

  /** The same in UTF-8. All callers share this buffer and must not change it. Express would copy a plain `Uint8Array`. */
  bytes(): Uint8Array {
    this.#bytes ??= Buffer.from(this.text())
    return this.#bytes
  }

  /** The write is later than everything this node has seen of the player, whatever the clocks say. */
  update(id: string, { score, metadata }: PlayerUpdate, wallNanos: bigint): UpdateOutcome {
    const known = this.state(id)
    if (!known && this.size >= this.#maxPlayers) return this.#tooMany(1)
    const kept = metadata === 'keep' ? known?.metadata : metadata.text
    const now = this.clock.now(wallNanos)
    const timestamp = known && known.timestamp >= now ? known.timestamp + 1n : now
    const state = { score, timestamp, ...(kept !== undefined && { metadata: kept }) }
    const value = this.#form.write(this.#players.get(id), this.#actor, state)
    if (!this.#fits(value)) return tooLarge(id)
    this.#write(id, value)
    return { ok: true }
  }

  /** Merges another node's players: all of them, or none if one is invalid. */
  merge(text: string, wallNanos: bigint): MergeOutcome {
    return text === this.#text ? NO_CHANGES : this.#merge(text, wallNanos, false)
  }

  /** Merges players that this node saved. They were accepted before, so the clock is not asked again. */
  restore(text: string, wallNanos: bigint): MergeOutcome {
    return this.#merge(text, wallNanos, true)
  }

  /**
   * Shares the players with the nodes of a mesh from now on: all present ones, and every later change in both directions.
   * `onMerged` gets the age of each write that arrives and is new here.
   */
  connect(mesh: PlayerMesh, wallNanos: () => bigint, onMerged: (ageNanos: bigint) => void): void {
    this.#mesh = mesh
    for (const [id, value] of this.#players) this.#publish(id, value)
    const onChange = ({ key }: { readonly key: string }) => {
      const value = mesh.get(key, this.#form.type)
      const id = key.slice(PREFIX.length)
      // One invalid id would make peers and the journal reject the whole state.
      if (value === undefined || playerIdError(id) !== undefined) return
      const timestamp = this.#receive(id, value)
      if (timestamp !== undefined) onMerged(wallNanos() - timestamp)
    }
    mesh.watch(PREFIX, onChange, { initial: true })
  }

  /** Returns the timestamp if the write is new here. */
  #receive(id: string, value: V): bigint | undefined {
    const known = this.#players.get(id)
    if (known === undefined ? this.size >= this.#maxPlayers : this.#form.isKnown(known, value))
      return undefined
    const merged = known === undefined ? value : this.#form.type.merge(known, value)
    this.#put(id, merged)
    return this.#form.winner(merged).timestamp
  }

  #merge(text: string, wallNanos: bigint, trusted: boolean): MergeOutcome {
    const read = readState(text, this.#form)
    if (!read.ok) return { ok: false, code: read.code, detail: read.detail }
    const { fresh, added, leftOut } = this.#newPlayers(read.players, wallNanos, trusted)
    if (this.size + added > this.#maxPlayers) return this.#tooMany(added)
    const large = fresh.find(([, value]) => !this.#fits(value))
    if (large) return tooLarge(large[0])
    const agesNanos = fresh.map(([id, value]) => {
      const { timestamp } = this.#form.winner(value)
      this.clock.observe(timestamp, wallNanos)
      this.#write(id, value)
      return wallNanos - timestamp
    })
    return { ok: true, agesNanos, leftOut }
  }

  /** Players that are new or changed, merged with their known state. */
  #newPlayers(players: ReadonlyMap<string, V>, wallNanos: bigint, trusted: boolean) {
    const fresh: Array<readonly [string, V]> = []
    let added = 0
    let leftOut = 0
    for (const [id, value] of players) {
      const known = this.#players.get(id)
      if (known !== undefined && this.#form.isKnown(known, value)) continue
      if (!trusted && !this.clock.accepts(this.#form.winner(value).timestamp, wallNanos)) {
        leftOut++
        continue
      }
      if (known === undefined) added++
      fresh.push([id, known === undefined ? value : this.#form.type.merge(known, value)])
    }
    return { fresh, added, leftOut }
  }

  #write(id: string, value: V): void {
    this.#put(id, value)
    this.#publish(id, value)
  }

  #put(id: string, value: V): void {
    if (!this.#players.has(id)) this.#order = undefined
    this.#text = undefined
    this.#bytes = undefined
    this.#players.set(id, value)
    this.#onChanged(id)
  }

  #publish(id: string, value: V): void {
    try {
      this.#mesh?.update(PREFIX + id, this.#form.type, () => value)
    } catch (error) {
      // The process is stopping, and still answers requests.
      if (!(error instanceof NodeClosedError)) throw error
    }
  }

  #fits(value: V): boolean {
    return this.#form.type.encode(value).length <= MAX_PLAYER_BYTES
  }

  #tooMany(added: number): Rejected {
    return {
      ok: false,
      code: 'full',
      detail: `a node keeps ${this.#maxPlayers} players; there is no room for ${added} more`,
    }
  }

  #field(id: string): string {
    return `${JSON.stringify(id)}:${this.playerJson(id) ?? 'null'}`
  }
}

interface Rejected {
  readonly ok: false
  readonly code: 'full'
  readonly detail: string
}

function tooLarge(id: string): Rejected {
  return {
    ok: false,
    code: 'full',
    detail: `player ${JSON.stringify(id)} would take more than ${MAX_PLAYER_BYTES} bytes`,
  }
}

const NO_CHANGES: MergeOutcome = { ok: true, agesNanos: [], leftOut: 0 }
