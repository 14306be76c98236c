import { sameBytes } from '../crdt/encoding.ts'
import { NO_BYTES } from '../wire/byte-reader.ts'
import { MAX_VALUE_BYTES } from '../wire/limits.ts'
import type { DigestHash, Entry, EntryKind, MemberStatus, Piece } from '../wire/messages.ts'
import { isKey } from '../wire/strings.ts'
import { choosePieces, type PieceOrder } from './choose-pieces.ts'
import { DigestSum } from './digest-sum.ts'
import { DueQueue, TombstoneCollector } from './due-queue.ts'
import { KeySpace, type SpaceOutcome, entryMemory } from './key-space.ts'
import { type Capacity, MAX_SWEPT, type StateOptions } from './options.ts'
import { isAhead, UNKNOWN, type Version } from './versions.ts'
import { assert } from '../../base/errors.ts'

type WriteResult =
  /** `changed` is false if the key already had this value. */
  | { readonly ok: true; readonly entry: Entry; readonly changed: boolean }
  | { readonly ok: false; readonly code: 'bad_key' | 'too_long' | 'full' }

export interface Applied {
  readonly outcome: SpaceOutcome | 'own' | 'unknown_owner' | 'old_generation'
  /** New values, deletions of existing keys, and new events. Each is reported only once. */
  readonly fresh: readonly Entry[]
  /** The values that were removed because they belonged to the owner's previous generation. */
  readonly replaced?: readonly Entry[]
}

interface AddedOwner {
  readonly outcome: 'added' | 'known' | 'replaced' | 'old_generation' | 'full'
  readonly replaced?: readonly Entry[]
}

interface Replica {
  readonly space: KeySpace
  /** The local sequence number of this replica's most recent change. */
  changed: number
}

interface StoredEntry {
  readonly space: KeySpace
  readonly entry: Entry
}

/** A node's replicated state: its own key space, plus a read-only replica of every other member's key space. */
export class MeshState {
  readonly self: string
  readonly #local: KeySpace
  readonly #options: StateOptions
  readonly #owners = new Map<string, Replica>()
  readonly #sum = new DigestSum()
  readonly #tombstones: TombstoneCollector
  readonly #events: DueQueue<StoredEntry>
  readonly #stale: DueQueue<StoredEntry>
  #changes = 0

  constructor(self: string, generation: number, options: StateOptions) {
    this.self = self
    this.#options = options
    this.#local = new KeySpace(self, generation, options.limits)
    this.#owners.set(self, { space: this.#local, changed: 0 })
    this.#tombstones = new TombstoneCollector(options.tombstoneGraceMs)
    this.#events = new DueQueue(options.eventRetentionMs)
    this.#stale = new DueQueue(options.doubtMs)
  }

  get hash(): DigestHash {
    return this.#sum.hash
  }

  get generation(): number {
    return this.#local.generation
  }

  // --- local writes

  /** Stores `bytes` without copying, so the caller must not modify them afterward. */
  set(key: string, type: number, bytes: Uint8Array): WriteResult {
    const stored = this.#local.find(key)
    if (stored?.kind === 'value' && stored.type === type && sameBytes(stored.bytes, bytes)) {
      return { ok: true, entry: stored, changed: false }
    }
    return this.#write('value', key, type, bytes)
  }

  /** Returns the tombstone, or undefined if there is no such key. */
  delete(nowMs: number, key: string): Entry | undefined {
    if (this.#local.find(key)?.kind !== 'value') return undefined
    const entry = this.#local.write('tombstone', key, 0, NO_BYTES)
    this.#tombstones.add(nowMs, entry)
    this.#recordChange(this.#local)
    return entry
  }

  /** Appends a broadcast event. Events are replicated like values but cannot be looked up by key. */
  publish(nowMs: number, name: string, bytes: Uint8Array): WriteResult {
    const result = this.#write('event', name, 0, bytes)
    if (result.ok) this.#events.add(nowMs, { space: this.#local, entry: result.entry })
    return result
  }

  /**
   * Returns the local entries after version `since`. Returns undefined if there are no such entries, or if they exceed
   * the byte budget.
   */
  freshPiece(since: number, budget: number): Piece | undefined {
    const from = Math.max(since, this.#local.collected)
    if (from >= this.#local.max) return undefined
    const part = this.#local.cut(from, budget)
    return part?.cut === false ? part.piece : undefined
  }

  // --- reading

  get(owner: string, key: string): Entry | undefined {
    const entry = this.#owners.get(owner)?.space.find(key)
    return entry?.kind === 'value' ? entry : undefined
  }

  entries(owner: string, prefix?: string): Iterable<Entry> {
    return this.#owners.get(owner)?.space.values(prefix) ?? []
  }

  /** Returns all known owners, including this node. */
  owners(): Iterable<string> {
    return this.#owners.keys()
  }

  version(owner: string): Version | undefined {
    const space = this.#owners.get(owner)?.space
    return space && { generation: space.generation, max: space.max, collected: space.collected }
  }

  /** Returns the number of entries and their estimated memory usage. */
  size(): { readonly entries: number; readonly bytes: number } {
    let entries = 0
    let bytes = 0
    for (const { space } of this.#owners.values()) {
      entries += space.size
      bytes += space.bytes
    }
    return { entries, bytes }
  }

  /** Returns how much more this node's own key space can store. */
  freeCapacity(): Capacity {
    const { maxEntries, maxBytes } = this.#options.limits
    return { entries: maxEntries - this.#local.size, bytes: maxBytes - this.#local.bytes }
  }

  // --- owners

  /** Starts replicating an owner's key space. A higher generation replaces the previous generation's data. */
  addOwner(owner: string, generation: number): AddedOwner {
    const known = this.#owners.get(owner)
    if (known === undefined) {
      if (this.#owners.size >= this.#options.limits.maxOwners) return { outcome: 'full' }
      this.#addSpace(owner, generation)
      return { outcome: 'added' }
    }
    if (generation === known.space.generation) return { outcome: 'known' }
    if (generation < known.space.generation || owner === this.self) return { outcome: 'old_generation' }
    this.#addSpace(owner, generation)
    return { outcome: 'replaced', replaced: [...known.space.values()] }
  }

  /** Returns the values that were removed. */
  forgetOwner(owner: string): Entry[] {
    assert(owner !== this.self, 'a node cannot forget itself')
    const values = [...this.entries(owner)]
    this.#owners.delete(owner)
    this.#sum.setVersion(owner, undefined)
    return values
  }

  /** Updates a member's row in the digest hash. The hash covers only alive and suspect members. */
  setRow(name: string, generation: number, incarnation: number, status: MemberStatus): void {
    if (status === 'alive' || status === 'suspect') {
      this.#sum.set(name, { generation, incarnation, status }, this.#owners.get(name)?.space)
    } else this.#sum.clear(name)
  }

  // --- anti-entropy

  /**
   * Applies a piece from a peer. Events up to version `historyTo` predate this node's join, so they are stored for
   * peers but not delivered locally.
   */
  apply(nowMs: number, piece: Piece, historyTo = 0): Applied {
    if (piece.owner === this.self) return { outcome: 'own', fresh: [] }
    const known = this.#owners.get(piece.owner)
    if (known === undefined) return { outcome: 'unknown_owner', fresh: [] }
    if (piece.generation < known.space.generation) return { outcome: 'old_generation', fresh: [] }
    const isNewer = piece.generation > known.space.generation
    const space = isNewer ? this.#addSpace(piece.owner, piece.generation) : known.space
    const { outcome, fresh, events, stale } = space.apply(piece, historyTo)
    for (const entry of events) this.#events.add(nowMs, { space, entry })
    for (const entry of stale) this.#stale.add(nowMs, { space, entry })
    if (outcome === 'applied') this.#recordChange(space)
    return isNewer ? { outcome, fresh, replaced: [...known.space.values()] } : { outcome, fresh }
  }

  /**
   * Returns the entries that a peer is missing. If the peer's digest omits an owner, the peer needs all of that owner's
   * entries.
   */
  piecesFor(peer: ReadonlyMap<string, Version>, owners: Iterable<string>, budget: number, order: PieceOrder) {
    this.#collectFrom(peer)
    const candidates: Replica[] = []
    for (const owner of owners) {
      const known = this.#owners.get(owner)
      if (known !== undefined) candidates.push(known)
    }
    return choosePieces(candidates, peer, budget, order)
  }

  /**
   * Finds the owners for which the peer has newer data. Maps each of those owners to the version that this node has.
   */
  missing(peer: ReadonlyMap<string, Version>): Map<string, Version> {
    this.#collectFrom(peer)
    const needed = new Map<string, Version>()
    for (const [owner, theirs] of peer) {
      const ours = this.version(owner) ?? UNKNOWN
      if (owner !== this.self && isAhead(theirs, ours)) needed.set(owner, ours)
    }
    return needed
  }

  // --- time

  /** Returns when the next sweep is due, or Infinity if nothing is scheduled. */
  nextSweepMs(): number {
    return Math.min(this.#tombstones.nextMs, this.#events.nextMs, this.#stale.nextMs)
  }

  /** Removes expired tombstones, events and stale values. Each call does a bounded amount of work. */
  sweep(nowMs: number) {
    for (const { space, entry } of this.#events.takeDue(nowMs, MAX_SWEPT)) space.expire(entry)
    return { changed: this.#collectLocal(nowMs), dropped: this.#dropStale(nowMs) }
  }

  #collectLocal(nowMs: number): boolean {
    const due = this.#tombstones.takeDue(nowMs)
    const last = due.findLast((entry) => this.#local.find(entry.key) === entry)
    if (last === undefined || !this.#local.collect(last.version)) return false
    this.#recordChange(this.#local)
    return true
  }

  #dropStale(nowMs: number) {
    const dropped = new Map<KeySpace, Entry[]>()
    for (const { space, entry } of this.#stale.takeDue(nowMs, MAX_SWEPT)) {
      const isCurrent = this.#owners.get(space.owner)?.space === space
      if (!isCurrent || !space.dropStale(entry)) continue
      const entries = dropped.get(space)
      if (entries === undefined) dropped.set(space, [entry])
      else entries.push(entry)
    }
    return [...dropped].map(([{ owner }, entries]) => ({ owner, entries }))
  }

  /** Removes the tombstones that the peer has already garbage collected, according to its digest. */
  #collectFrom(peer: ReadonlyMap<string, Version>): void {
    for (const [owner, { generation, collected }] of peer) {
      const known = this.#owners.get(owner)
      if (known === undefined || known.space === this.#local || known.space.generation !== generation)
        continue
      if (known.space.collect(collected)) this.#recordChange(known.space)
    }
  }

  #write(kind: EntryKind, key: string, type: number, bytes: Uint8Array): WriteResult {
    if (!isKey(key)) return { ok: false, code: 'bad_key' }
    if (bytes.length > MAX_VALUE_BYTES) return { ok: false, code: 'too_long' }
    if (!this.#hasCapacity(kind, key, bytes)) return { ok: false, code: 'full' }
    const entry = this.#local.write(kind, key, type, bytes)
    this.#recordChange(this.#local)
    return { ok: true, entry, changed: true }
  }

  #hasCapacity(kind: EntryKind, key: string, bytes: Uint8Array): boolean {
    const { maxEntries, maxBytes } = this.#options.limits
    const replaced = kind === 'event' ? undefined : this.#local.find(key)
    const size = this.#local.size + (replaced === undefined ? 1 : 0)
    const entry: Entry = { key, version: 0, kind, type: 0, bytes }
    const total =
      this.#local.bytes + entryMemory(entry) - (replaced === undefined ? 0 : entryMemory(replaced))
    return size <= maxEntries && total <= maxBytes
  }

  #addSpace(owner: string, generation: number): KeySpace {
    const space = new KeySpace(owner, generation, this.#options.limits)
    this.#owners.set(owner, { space, changed: 0 })
    this.#recordChange(space)
    return space
  }

  #recordChange(space: KeySpace): void {
    const replica = this.#owners.get(space.owner)
    if (replica !== undefined) replica.changed = ++this.#changes
    this.#sum.setVersion(space.owner, space)
  }
}
