import { entrySize, pieceOverhead } from '../wire/records.ts'
import type { Entry, EntryKind, Piece } from '../wire/messages.ts'
import { ENTRY_BYTES, REPLICA_SLACK, type StateLimits } from './options.ts'
import { isStartingOver, type Version, VersionIndex, VersionRanges } from './versions.ts'

export type SpaceOutcome =
  | 'applied'
  /** The piece arrived out of order. Its entries are stored, and the missing version range is tracked. */
  | 'ahead'
  | 'duplicate'
  /** The sender and the receiver have garbage collected different tombstones, so the piece is unsafe to apply. */
  | 'out_of_step'
  /**
   * The piece arrived out of order and was dropped, because too many gaps are already tracked. Anti-entropy will resend
   * it.
   */
  | 'ahead_full'
  | 'full'
  | 'malformed'

/** The changes that result from applying a piece. */
interface Changes {
  /** New values, deletions of existing keys, and new events. */
  readonly fresh: Entry[]
  /** All new events, including those that are not delivered to the application. */
  readonly events: Entry[]
  /**
   * Values that are outdated, either because they were deleted or because a later piece will overwrite them. They stay
   * visible until `dropStale` is called.
   */
  readonly stale: Entry[]
}

/**
 * One owner's entries for one generation. Invariant: this replica stores all of the owner's current entries with a
 * version <= `max`. Version numbers have gaps, because overwritten entries are removed.
 *
 * `#index` holds the entries up to `max`. `#later` holds entries that arrived out of order, and `#ahead` tracks their
 * version ranges. Incoming entries at or below `max` are ignored, because they are already stored or superseded.
 *
 * Tombstones up to `collected` have been garbage collected. If a sender's `collected` exceeds this replica's `max`, the
 * replica may have missed a deletion and must resync. The replica then moves all entries to `#later`, resets `max` to 0
 * and applies pieces from the beginning. A value up to `collected` becomes stale if the resync does not deliver it
 * again. During a resync, the replica rejects pieces from senders that have a lower `collected`.
 *
 * An event is new if its version is above `#reached` (the highest `max` so far) and outside `#ahead`. The replica can
 * therefore detect duplicates without remembering expired events.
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

  /** The number of entries, including tombstones and events. */
  get size(): number {
    return this.#index.size + this.#later.size
  }

  get bytes(): number {
    return this.#bytes
  }

  /** Returns the value or tombstone stored under a key. */
  find(key: string): Entry | undefined {
    return this.#keys.get(key)
  }

  *values(prefix = ''): Generator<Entry> {
    for (const entry of this.#keys.values()) {
      if (entry.kind === 'value' && entry.key.startsWith(prefix)) yield entry
    }
  }

  /** Appends an entry with the next version number. Only the owner may call this. */
  write(kind: EntryKind, key: string, type: number, bytes: Uint8Array): Entry {
    const entry: Entry = { key, version: this.#max + 1, kind, type, bytes }
    if (kind !== 'event') this.#supersede(this.#keys.get(key), entry)
    this.#insert(this.#index, entry)
    this.#max = entry.version
    this.#reached = entry.version
    return entry
  }

  /** Applies a piece. Events up to version `historyTo` are stored for peers but not delivered locally. */
  apply(piece: Piece, historyTo: number): Changes & { readonly outcome: SpaceOutcome } {
    const changes: Changes = { fresh: [], events: [], stale: [] }
    const { events, stale } = changes
    if (!isWellFormed(piece)) return { outcome: 'malformed', fresh: [], events, stale }
    const outcome =
      piece.from > this.#max ? this.#applyAhead(piece, changes) : this.#applyNext(piece, changes)
    const fresh = changes.fresh.filter(({ kind, version }) => kind !== 'event' || version > historyTo)
    return { outcome, fresh, events, stale }
  }

  /**
   * Builds a piece from the entries after version `from`, up to the byte budget. In the result, `cut` is true if some
   * entries did not fit. Returns undefined if even an empty piece does not fit.
   */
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

  /**
   * Removes the tombstones up to version `collected`. Returns false if they were already removed, or if a resync is
   * needed first.
   */
  collect(collected: number): boolean {
    if (collected <= this.#collected || collected > this.#max) return false
    this.#removeTombstones(collected)
    return true
  }

  /** Removes an event whose retention period has ended. */
  expire(event: Entry): void {
    this.#remove(event)
  }

  /** Removes a stale value, unless the key has been updated since the value became stale. */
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
    // If the range starts below either node's `collected` version, it may be missing tombstones. Applying it could
    // resurrect a deleted key.
    if (piece.from < Math.max(this.#collected, piece.collected)) return 'out_of_step'
    if (piece.from === piece.to || this.#ahead.covers(piece.from, piece.to)) return 'duplicate'
    if (this.#exceedsLimits(piece)) return 'full'
    const newEntries = piece.entries.filter(({ version }) => !this.#ahead.has(version))
    if (!this.#ahead.add(piece.from, piece.to)) return 'ahead_full'
    for (const entry of newEntries) this.#store(entry, this.#later, changes, true)
    return 'ahead'
  }

  /**
   * Advances `max` with a piece that leaves no gap. Entries that arrived out of order are merged in if they fall within
   * the piece's range.
   */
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
   * Handles a stored entry that is missing from an incoming piece. If the entry's version is above `collected`, a later
   * version has superseded the entry, so the entry is kept until that version arrives. At or below `collected`, the key
   * may have been deleted, so the value is marked as stale.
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

  /** Removes an entry from the version index so that it is no longer sent. Does nothing for stale entries. */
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

/** Estimates an entry's memory usage in bytes. */
export function entryMemory({ key, bytes }: Pick<Entry, 'key' | 'bytes'>): number {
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
