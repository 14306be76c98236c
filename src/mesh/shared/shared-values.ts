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

/** Must exceed the longest time for which a node may be partitioned and still return with its old entries. */
const DEFAULT_MARKER_GRACE_NANOS = 86_400_000_000_000n
/** Bound of the writes of one call of `maintain`. The next call continues. */
export const MAX_MAINTENANCE_WRITES = 1000

interface SharedValuesOptions {
  readonly self: string
  readonly types: ValueTypes
  readonly clock: HybridClock
  readonly markerGraceNanos?: bigint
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
 * Values that all nodes can write, on top of key spaces with one writer each: the value of a key is the merge of all owners'
 * entries under it. Entries of other owners are passed to `apply`. Writes take effect here at once, so this node's own entries
 * are not passed back.
 *
 * - A write of a durable value builds on the merged value, so its entry covers the others, and their owners delete them. In
 *   the end a key has one entry, at its last writer.
 * - When an owner is gone, its durable entries stay visible as orphans until a live node has written the same. `maintain` does
 *   this on the adopting node. Several adopters are harmless, and if one fails the next continues.
 * - A deletion writes a marker with a floor, which deletes everything written before. It is kept for as long as a partitioned
 *   node may return with older values.
 * - An entry with a timestamp too far in the future is kept aside until the local clock has caught up. It must not win against
 *   all others meanwhile, and in the end all nodes have the same values.
 */
export class SharedValues {
  readonly #self: string
  readonly #types: ValueTypes
  readonly #clock: HybridClock
  readonly #markerGraceNanos: bigint
  readonly #cells = new Map<string, Cell>()
  readonly #early = new EarlyEntries()
  /** Keys with orphans, markers or redundant entries. */
  readonly #keysToMaintain = new Set<string>()

  constructor({ self, types, clock, markerGraceNanos = DEFAULT_MARKER_GRACE_NANOS }: SharedValuesOptions) {
    this.#self = self
    this.#types = types
    this.#clock = clock
    this.#markerGraceNanos = markerGraceNanos
  }

  /** Undefined if there is no value or one of another type. */
  get<T>(key: string, type: ValueType<T>): T | undefined {
    const view = this.#cells.get(key)?.view
    // The value was decoded by this type.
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

  /** Entries kept aside because the clock of their writer, or this one, is wrong. */
  get waiting(): number {
    return this.#early.size
  }

  /** Applies an entry of another owner. A tombstone or an entry of an unknown type removes its contribution. */
  apply(owner: string, entry: SharedEntry, wallNanos: bigint): readonly SharedChange[] {
    if (owner === this.#self || entry.kind === 'event') return []
    this.#early.delete(owner, entry.key)
    const type = entry.kind === 'value' ? this.#types.byId(entry.type) : undefined
    const contribution = type && decodeContribution(type, entry.bytes)
    if (contribution && !this.#clock.observe(contribution.stamp, wallNanos)) {
      this.#early.add(owner, entry, contribution.stamp)
      return this.#setContribution(owner, entry.key, undefined)
    }
    return this.#setContribution(owner, entry.key, contribution)
  }

  /** The owner has died, left or restarted. If it turns out to be alive, its entries have to be applied again. */
  ownerDeparted(owner: string): readonly SharedChange[] {
    this.#early.deleteAll(owner)
    const keys = [...this.#cells].filter(([, { live }]) => live.has(owner)).map(([key]) => key)
    return keys.flatMap((key) => this.#updateCell(key, (cell) => cell.orphan(owner)))
  }

  /**
   * Writes the result of `change`, which gets the merged value of a durable type or this node's own value of an ephemeral one.
   * The result has to include the current value, as it does with every method of the CRDTs; a new value is merged with it.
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
      throw new TypeError(`value type "${type.name}" cannot read what it encoded for "${key}"`)
    const content = current ? mergeValues(type, current, written) : written
    if (current && sameBytes(content.bytes, current.bytes)) return NO_CHANGES
    const contribution = type.ephemeral
      ? { type, stamp: 0n, floor: 0n, content }
      : { type, stamp: nanos, floor: cell?.floor ?? 0n, content }
    return this.#write(key, contribution)
  }

  /** Deletes a durable value for all nodes, or this node's own ephemeral value. */
  delete(key: string, wallNanos: bigint): SharedOutcome {
    const cell = this.#cells.get(key)
    if (cell?.view === undefined) return NO_CHANGES
    const { type } = cell.view
    if (type.ephemeral) return cell.live.has(this.#self) ? this.#withdraw(key) : NO_CHANGES
    const nanos = this.#clock.now(wallNanos)
    return this.#write(key, { type, stamp: nanos, floor: nanos })
  }

  /**
   * To be called regularly and when an owner is gone. Applies entries that were kept aside, takes over the orphans of owners
   * for which `isAdoptedHere` is true, and deletes redundant entries. Only entries kept aside can change visible values.
   */
  maintain(wallNanos: bigint, isAdoptedHere: (departedOwner: string) => boolean): SharedOutcome {
    const due = this.#early.due((stamp) => this.#clock.accepts(stamp, wallNanos))
    const changes = due.flatMap(({ owner, entry }) => this.apply(owner, entry, wallNanos))
    const writes: SharedWrite[] = []
    // A copy, because the set changes in the loop.
    const keys = [...this.#keysToMaintain]
    for (const key of keys) {
      if (writes.length >= MAX_MAINTENANCE_WRITES) break
      writes.push(...this.#maintainKey(key, wallNanos, isAdoptedHere))
    }
    return { changes, writes }
  }

  #maintainKey(
    key: string,
    wallNanos: bigint,
    isAdoptedHere: (owner: string) => boolean,
  ): readonly SharedWrite[] {
    this.#updateCell(key, (cell) => cell.dropCoveredOrphans())
    const cell = this.#cells.get(key)
    const adopted = cell?.adoptedEntry(this.#self, isAdoptedHere)
    // Together with this node's own value it is too large for one entry, so it stays an orphan and readable here.
    if (adopted && encodeContribution(adopted).length > MAX_VALUE_BYTES) return []
    if (adopted)
      return this.#write(key, adopted, (written) => written.dropAdoptedOrphans(isAdoptedHere)).writes
    if (cell?.dropAdoptedOrphans(isAdoptedHere)) return this.#maintainKey(key, wallNanos, isAdoptedHere)
    if (cell && (cell.isRedundant(this.#self) || this.#isMarkerExpired(cell, wallNanos)))
      return this.#withdraw(key).writes
    return []
  }

  /** No owner has values that this node's marker deletes, and no partitioned node can return with them. */
  #isMarkerExpired(cell: Cell, wallNanos: bigint): boolean {
    const local = cell.live.get(this.#self)
    if (local === undefined || local.content || wallNanos - local.floor < this.#markerGraceNanos) return false
    return cell.all().every((other) => other === local || other.type.ephemeral || other.stamp > local.floor)
  }

  #write(
    key: string,
    contribution: Contribution,
    afterWrite: (cell: Cell) => unknown = () => {},
  ): SharedOutcome {
    const bytes = encodeContribution(contribution)
    if (bytes.length > MAX_VALUE_BYTES) {
      throw new RangeError(
        `"${key}" would take ${bytes.length} bytes; a value of the mesh takes at most ${MAX_VALUE_BYTES}`,
      )
    }
    const changes = this.#updateCell(key, (cell) => {
      cell.live.set(this.#self, contribution)
      afterWrite(cell)
    })
    return { changes, writes: [{ key, kind: 'value', type: contribution.type.id, bytes }] }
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

  /** All changes of a cell are made here. Reports a change if the merged value differs. */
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
