import { entrySize, pieceOverhead } from '../wire/records.ts'
import type { Entry, EntryKind, Piece } from '../wire/messages.ts'
import { ENTRY_BYTES, REPLICA_SLACK, type StateLimits } from './options.ts'
import { isStartingOver, type Version, VersionIndex, VersionRanges } from './versions.ts'

export type SpaceOutcome =
  | 'applied'
  /** The piece begins after a gap. Its entries are stored, and the gap is remembered. */
  | 'ahead'
  | 'duplicate'
  /** Sender and receiver differ in which tombstones have been collected, so the piece cannot be applied safely. */
  | 'out_of_step'
  /** There are too many gaps. Anti-entropy sends the piece again. */
  | 'ahead_full'
  | 'full'
  | 'malformed'

/** What a piece changes. */
interface Changes {
  /** New values, deletions of keys that had one, and events. */
  readonly fresh: Entry[]
  /** All new events, including those that are not reported. */
  readonly events: Entry[]
  /** Values that were deleted, or will be overwritten by a later piece. They stay visible until they are dropped. */
  readonly stale: Entry[]
}

/**
 * One owner's key space in one generation. Versions have gaps, because overwritten entries are removed. The invariant is that
 * all existing entries with a version <= max are stored. It holds by these rules:
 *
 * - `#index` has the entries up to max. `#later` has those that arrived out of order, in complete ranges above max (`#ahead`).
 * - Entries of a piece up to max are ignored: those that are not stored here have been superseded.
 * - Tombstones <= collected have been removed. If the sender of a piece has collected beyond our max, we may store a key whose
 *   tombstone the sender no longer has. The space then starts over: all entries move to `#later`, max returns to 0, and pieces
 *   from 0 are applied. Values up to `collected` that they do not confirm are doubtful. Until this is done, only pieces from
 *   senders that know of the collection are accepted.
 * - An event is new if it is above `#reached`, the highest max so far, and outside the ranges ahead. No record of expired events
 *   is needed.
 */
export class KeySpace implements Version {
  readonly owner: string
  readonly generation: number
  readonly #limits: StateLimits
  readonly #keys = new Map<string, Entry>()
  readonly #index = new VersionIndex()
  readonly #later = new VersionIndex()
  readonly #ahead: VersionRanges
  #max = 0
  #collected = 0
  #reached = 0
  #bytes = 0

  constructor(owner: string, generation: number, limits: StateLimits) {
    this.owner = owner
    this.generation = generation
    this.#limits = limits
    this.#ahead = new VersionRanges(limits.maxAheadRanges)
  }

  get max(): number {
    return this.#max
  }

  get collected(): number {
    return this.#collected
  }

  /** The number of entries, tombstones and events included. */
  get size(): number {
    return this.#index.size + this.#later.size
  }

  get bytes(): number {
    return this.#bytes
  }

  /** The value or tombstone under a key. */
  find(key: string): Entry | undefined {
    return this.#keys.get(key)
  }

  *values(prefix = ''): Generator<Entry> {
    for (const entry of this.#keys.values()) {
      if (entry.kind === 'value' && entry.key.startsWith(prefix)) yield entry
    }
  }

  /** Writes the next version. Only for the owner. */
  write(kind: EntryKind, key: string, type: number, bytes: Uint8Array): Entry {
    const entry: Entry = { key, version: this.#max + 1, kind, type, bytes }
    if (kind !== 'event') this.#supersede(this.#keys.get(key), entry)
    this.#insert(this.#index, entry)
    this.#max = entry.version
    this.#reached = entry.version
    return entry
  }

  /** Events up to version `historyTo` are stored for other nodes but not reported. */
  apply(piece: Piece, historyTo: number): Changes & { readonly outcome: SpaceOutcome } {
    const changes: Changes = { fresh: [], events: [], stale: [] }
    const { events, stale } = changes
    if (!isWellFormed(piece)) return { outcome: 'malformed', fresh: [], events, stale }
    const outcome =
      piece.from > this.#max ? this.#applyAhead(piece, changes) : this.#applyNext(piece, changes)
    const fresh = changes.fresh.filter(({ kind, version }) => kind !== 'event' || version > historyTo)
    return { outcome, fresh, events, stale }
  }

  /** The entries after `from` that fit; `cut` if there are more. Undefined if not even an empty piece fits. */
  cut(from: number, budget: number): { piece: Piece; bytes: number; cut: boolean } | undefined {
    const { owner, generation, collected } = this
    let to = Math.max(from, this.#max)
    let bytes = pieceOverhead({ owner, generation, from, to, collected })
    if (bytes > budget) return undefined
    const entries: Entry[] = []
    let previous = from
    for (let position = this.#index.after(from); position < this.#index.length; position++) {
      const entry = this.#index.at(position)
      if (entry === undefined) continue
      const size = entrySize(entry, previous)
      if (bytes + size > budget) {
        to = entry.version - 1
        break
      }
      bytes += size
      previous = entry.version
      entries.push(entry)
    }
    return { piece: { owner, generation, from, to, collected, entries }, bytes, cut: to < this.#max }
  }

  /** Collects the tombstones that the owner has collected. Returns false if this is known, or the space has to start over. */
  collect(collected: number): boolean {
    if (collected <= this.#collected || collected > this.#max) return false
    this.#removeTombstones(collected)
    return true
  }

  /** Removes an event after its retention time. */
  expire(event: Entry): void {
    this.#remove(event)
  }

  /** Removes a doubtful value unless the key has a newer one. */
  dropStale(entry: Entry): boolean {
    return this.#keys.get(entry.key) === entry && this.#keys.delete(entry.key)
  }

  #applyNext(piece: Piece, changes: Changes): SpaceOutcome {
    if (isStartingOver(this) && piece.collected < this.#collected) return 'out_of_step'
    const collectsMore = piece.collected > this.#collected
    const mustStartOver = collectsMore && piece.collected > this.#max
    if (mustStartOver && piece.from > 0) return 'out_of_step'
    if (piece.to <= this.#max && !collectsMore) return 'duplicate'
    if (this.#exceedsLimits(piece)) return 'full'
    if (mustStartOver) this.#startOver()
    if (collectsMore) this.#removeTombstones(piece.collected)
    if (piece.to > this.#max) this.#extend(piece, changes)
    this.#closeGaps()
    return 'applied'
  }

  #applyAhead(piece: Piece, changes: Changes): SpaceOutcome {
    // Below the collected version of either side, the range could revive a deleted key or hide a deletion.
    if (piece.from < Math.max(this.#collected, piece.collected)) return 'out_of_step'
    if (piece.from === piece.to || this.#ahead.covers(piece.from, piece.to)) return 'duplicate'
    if (this.#exceedsLimits(piece)) return 'full'
    const newEntries = piece.entries.filter(({ version }) => !this.#ahead.has(version))
    if (!this.#ahead.add(piece.from, piece.to)) return 'ahead_full'
    for (const entry of newEntries) this.#store(entry, this.#later, changes, true)
    return 'ahead'
  }

  /** Merges a piece that begins at or before max with the entries of its range that arrived out of order. */
  #extend({ entries, to }: Piece, changes: Changes): void {
    const early = this.#later.takeUpTo(to)
    let next = 0
    for (const entry of entries) {
      if (entry.version <= this.#max) continue
      for (let stored = early[next]; stored && stored.version < entry.version; stored = early[++next]) {
        this.#keepUnlessCollected(stored, changes)
      }
      const stored = early[next]
      if (stored?.version === entry.version) {
        this.#index.append(stored)
        next++
      } else {
        this.#store(entry, this.#index, changes, this.#isNew(entry.version))
      }
    }
    for (const stored of early.slice(next)) this.#keepUnlessCollected(stored, changes)
    this.#max = to
    this.#reached = Math.max(this.#reached, to)
  }

  #isNew(version: number): boolean {
    return version > this.#reached && !this.#ahead.has(version)
  }

  #store(entry: Entry, index: VersionIndex, changes: Changes, isNew: boolean): void {
    if (entry.kind === 'event') {
      if (!isNew) return
      changes.events.push(entry)
      changes.fresh.push(entry)
    } else {
      const stored = this.#keys.get(entry.key)
      if (stored !== undefined && stored.version >= entry.version) return
      this.#supersede(stored, entry)
      if (entry.kind === 'value' || stored?.kind === 'value') changes.fresh.push(entry)
    }
    this.#insert(index, entry)
  }

  /**
   * Handles a stored entry that is missing in the piece of its range. It was either superseded by a version after the piece, or
   * deleted and its tombstone collected. Above `collected` only the former is possible.
   */
  #keepUnlessCollected(stored: Entry, changes: Changes): void {
    if (stored.version > this.#collected || stored.kind !== 'value') {
      this.#index.append(stored)
      return
    }
    this.#bytes -= entryMemory(stored)
    changes.stale.push(stored)
  }

  #startOver(): void {
    const later = this.#later.takeUpTo(Infinity)
    for (const entry of this.#index.takeUpTo(Infinity)) this.#later.append(entry)
    for (const entry of later) this.#later.append(entry)
    this.#max = 0
  }

  #closeGaps(): void {
    this.#ahead.removeUpTo(this.#max)
    if (isStartingOver(this)) return
    this.#max = this.#ahead.extend(this.#max)
    this.#reached = Math.max(this.#reached, this.#max)
    for (const entry of this.#later.takeUpTo(this.#max)) this.#index.append(entry)
  }

  #removeTombstones(collected: number): void {
    this.#collected = collected
    for (const index of [this.#index, this.#later]) {
      for (const entry of tombstonesUpTo(index, collected)) {
        this.#remove(entry)
        if (this.#keys.get(entry.key) === entry) this.#keys.delete(entry.key)
      }
    }
  }

  #supersede(stored: Entry | undefined, entry: Entry): void {
    if (stored !== undefined) this.#remove(stored)
    this.#keys.set(entry.key, entry)
  }

  #insert(index: VersionIndex, entry: Entry): void {
    if (entry.version > index.last) index.append(entry)
    else index.insert(entry)
    this.#bytes += entryMemory(entry)
  }

  /** Removes an entry from the version index, so that it is no longer sent. Doubtful entries were removed before. */
  #remove(entry: Entry): void {
    const index = entry.version <= this.#index.last ? this.#index : this.#later
    if (index.remove(entry.version)) this.#bytes -= entryMemory(entry)
  }

  #exceedsLimits({ entries }: Piece): boolean {
    const { maxEntries, maxBytes } = this.#limits
    if (this.size + entries.length > maxEntries * REPLICA_SLACK) return true
    let bytes = this.#bytes
    for (const entry of entries) bytes += entryMemory(entry)
    return bytes > maxBytes * REPLICA_SLACK
  }
}

/** Estimated memory of an entry. */
export function entryMemory({ key, bytes }: Entry): number {
  return key.length + bytes.length + ENTRY_BYTES
}

function tombstonesUpTo(index: VersionIndex, version: number): Entry[] {
  const found: Entry[] = []
  const end = index.after(version)
  for (let position = 0; position < end; position++) {
    const entry = index.at(position)
    if (entry?.kind === 'tombstone') found.push(entry)
  }
  return found
}

function isWellFormed({ from, to, entries }: Piece): boolean {
  let last = from
  for (const { version } of entries) {
    if (version <= last || version > to) return false
    last = version
  }
  return from <= to
}
