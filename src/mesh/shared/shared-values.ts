import type { HybridClock, Stamp } from '../crdt/hlc.ts'
import { compareStrings, sameBytes } from '../crdt/encoding.ts'
import { NO_BYTES } from '../wire/byte-reader.ts'
import { MAX_VALUE_BYTES } from '../wire/limits.ts'
import {
  Cell,
  type Contribution,
  decodeContribution,
  decodeValue,
  encodeContribution,
  mergeValues,
  mergeView,
  sameView,
  type View,
} from './cell.ts'
import { EarlyEntries, type SharedEntry } from './early-entries.ts'
import type { ValueType, ValueTypes } from './value-types.ts'

/**
 * How long the tombstones of shared keys are kept. This period must exceed the longest network partition, or deleted
 * values could reappear.
 */
const DEFAULT_MARKER_GRACE_NANOS = 86_400_000_000_000n
/** The maximum number of writes and skipped adoptions per `maintain` call. The next call continues with the rest. */
export const MAX_MAINTENANCE_WRITES = 1000

interface SharedValuesOptions {
  readonly self: string
  readonly types: ValueTypes
  readonly clock: HybridClock
  readonly markerGraceNanos?: bigint
  /** Called for an entry that has a known type, but cannot be decoded. */
  readonly onUnreadable?: ((owner: string, key: string) => void) | undefined
  /** Called before `change` or `delete` stores a value or a tombstone. It can throw to reject the write. */
  readonly checkWrite?: (write: SharedWrite) => void
}

/** A write to this node's own key space. */
export interface SharedWrite {
  readonly key: string
  readonly kind: 'value' | 'tombstone'
  readonly type: number
  readonly bytes: Uint8Array
}

export interface SharedChange {
  readonly key: string
  readonly before: View | undefined
  readonly after: View | undefined
}

export interface SharedOutcome {
  readonly changes: readonly SharedChange[]
  readonly writes: readonly SharedWrite[]
}

const NO_CHANGES: SharedOutcome = { changes: [], writes: [] }

/**
 * Implements multi-writer keys on top of single-writer key spaces. A key's value is the merge of every owner's entry
 * for that key. Pass other owners' entries to `apply`. Local writes take effect immediately.
 *
 * When a node writes a durable key, it merges the new value with the key's current value and stores the result. The
 * other owners' entries are then redundant, so those owners delete them. Each key eventually has a single entry.
 *
 * When an owner departs, its durable entries become orphans. Orphans stay visible until a live node adopts them in
 * `maintain`. It is harmless if several nodes adopt the same entry.
 *
 * Deleting a key writes a tombstone that hides all earlier writes. The tombstone is kept for `markerGraceNanos`, so
 * that it outlasts a network partition.
 *
 * If an entry's timestamp is too far in the future, the entry is deferred until the local clock catches up.
 */
export class SharedValues {
  readonly #self: string
  readonly #types: ValueTypes
  readonly #clock: HybridClock
  readonly #markerGraceNanos: bigint
  readonly #onUnreadable: SharedValuesOptions['onUnreadable']
  readonly #checkWrite: SharedValuesOptions['checkWrite']
  readonly #cells = new Map<string, Cell>()
  readonly #early = new EarlyEntries()
  /** Keys that have orphans, tombstones or redundant entries. */
  readonly #keysToMaintain = new Set<string>()

  constructor({
    self,
    types,
    clock,
    markerGraceNanos = DEFAULT_MARKER_GRACE_NANOS,
    onUnreadable,
    checkWrite,
  }: SharedValuesOptions) {
    this.#self = self
    this.#types = types
    this.#clock = clock
    this.#markerGraceNanos = markerGraceNanos
    this.#onUnreadable = onUnreadable
    this.#checkWrite = checkWrite
  }

  /** Returns undefined if the key does not exist or has a different type. */
  get<T>(key: string, type: ValueType<T>): T | undefined {
    const view = this.#cells.get(key)?.view
    // The cast is safe, because `type` is the codec that decoded the value.
    return view?.type === type ? (view.value as T) : undefined
  }

  getView(key: string): View | undefined {
    return this.#cells.get(key)?.view
  }

  get size(): number {
    let size = 0
    for (const { view } of this.#cells.values()) if (view) size++
    return size
  }

  keys(prefix = ''): string[] {
    const keys = [...this.#cells]
      .filter(([key, { view }]) => view && key.startsWith(prefix))
      .map(([key]) => key)
    return keys.sort(compareStrings)
  }

  /** The number of entries deferred because their timestamps are too far in the future. */
  get waiting(): number {
    return this.#early.size
  }

  /**
   * Applies another owner's entry. If the owner has withdrawn the entry or its type is unknown, the owner no longer
   * contributes to the key's value.
   */
  apply(owner: string, entry: SharedEntry, wallNanos: bigint): readonly SharedChange[] {
    if (owner === this.#self || entry.kind === 'event') return []
    this.#early.delete(owner, entry.key)
    const type = entry.kind === 'value' ? this.#types.byId(entry.type) : undefined
    const contribution = type && decodeContribution(type, entry.bytes)
    if (type && !contribution) this.#onUnreadable?.(owner, entry.key)
    if (contribution && !this.#clock.observe(contribution.stamp, wallNanos)) {
      this.#early.add(owner, entry, contribution.stamp)
      return this.#setContribution(owner, entry.key, undefined)
    }
    return this.#setContribution(owner, entry.key, contribution)
  }

  /**
   * Handles an owner that died, left or restarted. If the owner turns out to be alive, the caller must apply its
   * entries again.
   */
  ownerDeparted(owner: string): readonly SharedChange[] {
    this.#early.deleteAll(owner)
    const keys = [...this.#cells].filter(([, { live }]) => live.has(owner)).map(([key]) => key)
    return keys.flatMap((key) => this.#updateCell(key, (cell) => cell.orphan(owner)))
  }

  /**
   * Calls `change` and merges the result into the current value. For a durable type, `change` receives the value merged
   * across all nodes. For an ephemeral type, `change` receives only this node's value.
   */
  change<T>(
    key: string,
    type: ValueType<T>,
    change: (current: T | undefined, stamp: Stamp) => T,
    wallNanos: bigint,
  ): SharedOutcome {
    this.#types.check(type)
    const nanos = this.#clock.now(wallNanos)
    const cell = this.#cells.get(key)
    const base = type.ephemeral ? cell?.live.get(this.#self) : { type: cell?.view?.type, content: cell?.view }
    const current = base?.type === type ? base.content : undefined
    const bytes = type.encode(change(current?.value as T | undefined, { nanos, node: this.#self }))
    const written = decodeValue(type, bytes)
    if (written === undefined)
      throw new TypeError(`value type "${type.name}" cannot decode its own encoding of "${key}"`)
    const content = current ? mergeValues(type, current, written) : written
    if (current && sameBytes(content.bytes, current.bytes)) return NO_CHANGES
    const contribution = type.ephemeral
      ? { type, stamp: 0n, floor: 0n, content }
      : { type, stamp: nanos, floor: cell?.floor ?? 0n, content }
    return this.#write(key, contribution)
  }

  /** Deletes a durable value on all nodes. For an ephemeral value, deletes only this node's contribution. */
  delete(key: string, wallNanos: bigint): SharedOutcome {
    const cell = this.#cells.get(key)
    if (cell?.view === undefined) return NO_CHANGES
    const { type } = cell.view
    if (type.ephemeral) return cell.live.has(this.#self) ? this.#withdraw(key) : NO_CHANGES
    const nanos = this.#clock.now(wallNanos)
    return this.#write(key, { type, stamp: nanos, floor: nanos })
  }

  /**
   * Applies deferred entries, adopts orphans, and deletes redundant entries. `isAdoptedHere` selects the departed
   * owners whose orphans this node adopts. Call this method periodically and whenever an owner departs.
   *
   * If `reserve` returns false, the adoption is skipped. The orphan remains readable, and a later call retries it.
   */
  maintain(
    wallNanos: bigint,
    isAdoptedHere: (departedOwner: string) => boolean,
    reserve: (adoption: SharedWrite) => boolean = () => true,
  ): SharedOutcome {
    const due = this.#early.due((stamp) => this.#clock.accepts(stamp, wallNanos))
    const changes = due.flatMap(({ owner, entry }) => this.apply(owner, entry, wallNanos))
    const writes: SharedWrite[] = []
    // Iterate over a copy, because the loop modifies the set.
    const keys = [...this.#keysToMaintain]
    let skipped = 0
    const reserveOrSkip = (adoption: SharedWrite): boolean => {
      if (reserve(adoption)) return true
      skipped++
      // Move the key to the end, so that the next call reaches the keys behind it.
      this.#keysToMaintain.delete(adoption.key)
      this.#keysToMaintain.add(adoption.key)
      return false
    }
    for (const key of keys) {
      if (writes.length + skipped >= MAX_MAINTENANCE_WRITES) break
      writes.push(...this.#maintainKey(key, wallNanos, isAdoptedHere, reserveOrSkip))
    }
    return { changes, writes }
  }

  #maintainKey(
    key: string,
    wallNanos: bigint,
    isAdoptedHere: (owner: string) => boolean,
    reserve: (adoption: SharedWrite) => boolean,
  ): readonly SharedWrite[] {
    this.#updateCell(key, (cell) => cell.dropCoveredOrphans())
    const cell = this.#cells.get(key)
    const adopted = cell?.adoptedEntry(this.#self, isAdoptedHere)
    if (adopted) {
      const write = toWrite(key, adopted)
      // The merged entry is too large to write, so this node cannot adopt the orphan. The orphan remains readable on
      // this node.
      if (write.bytes.length > MAX_VALUE_BYTES) return []
      if (!reserve(write)) return []
      this.#updateCell(key, (adopting) => {
        adopting.live.set(this.#self, adopted)
        adopting.dropAdoptedOrphans(isAdoptedHere)
      })
      return [write]
    }
    if (cell?.dropAdoptedOrphans(isAdoptedHere))
      return this.#maintainKey(key, wallNanos, isAdoptedHere, reserve)
    if (cell && (cell.isRedundant(this.#self) || this.#isMarkerExpired(cell, wallNanos)))
      return this.#withdraw(key).writes
    return []
  }

  /** Returns true if this node's tombstone for the key has outlived its grace period and no longer hides any value. */
  #isMarkerExpired(cell: Cell, wallNanos: bigint): boolean {
    const local = cell.live.get(this.#self)
    if (local === undefined || local.content || wallNanos - local.floor < this.#markerGraceNanos) return false
    return cell.all().every((other) => other === local || other.type.ephemeral || other.stamp > local.floor)
  }

  #write(key: string, contribution: Contribution): SharedOutcome {
    const write = toWrite(key, contribution)
    const { bytes } = write
    if (bytes.length > MAX_VALUE_BYTES) {
      throw new RangeError(
        `the value of "${key}" is ${bytes.length} bytes, which exceeds the limit of ${MAX_VALUE_BYTES} bytes`,
      )
    }
    this.#checkWrite?.(write)
    return { changes: this.#setContribution(this.#self, key, contribution), writes: [write] }
  }

  #withdraw(key: string): SharedOutcome {
    const changes = this.#setContribution(this.#self, key, undefined)
    return { changes, writes: [{ key, kind: 'tombstone', type: 0, bytes: NO_BYTES }] }
  }

  #setContribution(
    owner: string,
    key: string,
    contribution: Contribution | undefined,
  ): readonly SharedChange[] {
    if (contribution === undefined && !this.#cells.has(key)) return []
    return this.#updateCell(key, ({ live }) => {
      if (contribution) live.set(owner, contribution)
      else live.delete(owner)
    })
  }

  /** Every cell mutation goes through this method. Returns a change event if the mutation altered the merged value. */
  #updateCell(key: string, mutate: (cell: Cell) => void): readonly SharedChange[] {
    const cell = this.#cells.get(key) ?? new Cell()
    const before = cell.view
    mutate(cell)
    const after = mergeView(cell)
    cell.view = after
    if (cell.empty) this.#cells.delete(key)
    else this.#cells.set(key, cell)
    const local = cell.live.get(this.#self)
    const needsMaintenance =
      cell.orphans.length > 0 || (local && (local.content === undefined || cell.live.size > 1))
    if (needsMaintenance) this.#keysToMaintain.add(key)
    else this.#keysToMaintain.delete(key)
    return sameView(before, after) ? [] : [{ key, before, after }]
  }
}

function toWrite(key: string, contribution: Contribution): SharedWrite {
  return { key, kind: 'value', type: contribution.type.id, bytes: encodeContribution(contribution) }
}
