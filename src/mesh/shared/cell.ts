import { compareBytes, decodeWith, encodeWith, MAX_STATE_BYTES, sameBytes } from '../crdt/encoding.ts'
import { readNanos, writeNanos } from '../crdt/hlc.ts'
import { MAX_VALUE_BYTES } from '../wire/limits.ts'
import type { ValueType } from './value-types.ts'

/** A value and its canonical encoding. */
interface EncodedValue {
  readonly value: unknown
  readonly bytes: Uint8Array
}

/** The merged value of a key, as readers see it. */
export interface View extends EncodedValue {
  readonly type: ValueType<unknown>
  /** True if the value does not fit in one entry, so that no node can adopt it when its writers depart. */
  readonly isOversized: boolean
}

/**
 * One owner's entry for a key.
 *
 * A durable entry has the timestamp of its write (`stamp`) and the timestamp of the latest known deletion (`floor`).
 * All writes up to `floor` count as deleted. A durable entry without content is a tombstone for the shared key (a
 * `MARKER` when encoded). An ephemeral entry has only content.
 */
export interface Contribution {
  readonly type: ValueType<unknown>
  /** The write timestamp, or 0 for an ephemeral entry. */
  readonly stamp: bigint
  /** The timestamp of the latest known deletion, or 0 if there is none. */
  readonly floor: bigint
  readonly content?: EncodedValue
}

interface Orphan {
  readonly owner: string
  readonly entry: Contribution
}

/**
 * All owners' entries for one key. A departed owner's entry is called an orphan. An orphan is kept until a live node
 * adopts it by writing a copy to its own key space.
 */
export class Cell {
  readonly live = new Map<string, Contribution>()
  orphans: readonly Orphan[] = []
  view: View | undefined

  get empty(): boolean {
    return this.live.size === 0 && this.orphans.length === 0
  }

  all(): Contribution[] {
    return [...this.live.values(), ...this.orphans.map(({ entry }) => entry)]
  }

  /** All writes up to this timestamp count as deleted. */
  get floor(): bigint {
    return highestFloor(this.all())
  }

  /** Turns a departed owner's entry into an orphan, or removes the entry if it is ephemeral. */
  orphan(owner: string): void {
    const entry = this.live.get(owner)
    this.live.delete(owner)
    if (entry && !entry.type.ephemeral) this.orphans = [...this.orphans, { owner, entry }]
  }

  dropCoveredOrphans(): void {
    const live = [...this.live.values()]
    this.orphans = this.orphans.filter(({ entry }) => !live.some((other) => this.#isCovered(entry, other)))
  }

  /** Removes the orphans that are assigned to this node for adoption. Returns false if there are none. */
  dropAdoptedOrphans(isAdoptedHere: (owner: string) => boolean): boolean {
    const count = this.orphans.length
    this.orphans = this.orphans.filter(({ owner }) => !isAdoptedHere(owner))
    return this.orphans.length < count
  }

  /**
   * Returns the entry that this node must write to adopt its assigned orphans. The entry merges those orphans with this
   * node's own value and all known deletions. Returns undefined if the orphans do not affect the key's value.
   */
  adoptedEntry(self: string, isAdoptedHere: (owner: string) => boolean): Contribution | undefined {
    const type = this.view?.type
    const hasEffect = (entry: Contribution) =>
      entry.content === undefined || entry.floor > 0n || entry.type === type
    const adopted = this.orphans.filter(({ owner }) => isAdoptedHere(owner)).map(({ entry }) => entry)
    if (!adopted.some(hasEffect)) return undefined
    const local = this.live.get(self)
    const values = [...adopted, ...(local ? [local] : [])].filter(
      (entry) => entry.type === type && !entry.type.ephemeral,
    )
    const markers = this.all().flatMap(({ type: of, floor }) =>
      floor > 0n ? [{ type: of, stamp: floor, floor }] : [],
    )
    return mergeContributions([...values, ...markers])
  }

  /**
   * Returns true if another live owner's entry supersedes this node's entry. If two entries are equivalent, the owner
   * names decide which entry is redundant.
   */
  isRedundant(self: string): boolean {
    const local = this.live.get(self)
    if (local === undefined) return false
    for (const [owner, other] of this.live) {
      if (owner === self || !this.#isCovered(local, other)) continue
      if (owner < self || !this.#isCovered(other, local)) return true
    }
    return false
  }

  /**
   * Returns true if `other` supersedes `one`, so that `one` can be removed safely. If the types differ, the later write
   * supersedes the earlier write, unless the key has since changed back to the earlier type.
   */
  #isCovered(one: Contribution, other: Contribution): boolean {
    if (one.type.ephemeral || other.type.ephemeral) return false
    if (other.floor >= one.stamp) return true
    if (other.stamp < one.stamp || other.floor < one.floor) return false
    if (other.type !== one.type) return other.stamp > one.stamp && one.type !== this.view?.type
    if (one.content === undefined || other.content === undefined) return false
    return sameBytes(mergeValues(one.type, one.content, other.content).bytes, other.content.bytes)
  }
}

export function mergeView(cell: Cell): View | undefined {
  const merged = mergeContributions(cell.all())
  return merged?.content && { type: merged.type, ...merged.content, isOversized: isOversized(merged) }
}

/** An ephemeral value is never adopted, so only each owner's part of it has to fit. */
function isOversized(merged: Contribution): boolean {
  const size = merged.content?.bytes.length ?? 0
  if (merged.type.ephemeral || size + MAX_HEADER_BYTES <= MAX_VALUE_BYTES) return false
  return size > MAX_VALUE_BYTES || encodeContribution(merged).length > MAX_VALUE_BYTES
}

export function sameView(a: View | undefined, b: View | undefined): boolean {
  if (a === undefined || b === undefined) return a === b
  return a.type === b.type && sameBytes(a.bytes, b.bytes)
}

// --- merging

/**
 * Merges entries. The result does not depend on their order. Writes up to the latest deletion are discarded. The latest
 * remaining write determines the type, and values of other types are ignored.
 */
function mergeContributions(all: readonly Contribution[]): Contribution | undefined {
  const [only] = all
  if (all.length < 2) return only
  const floor = highestFloor(all)
  const present = all.filter(({ content, stamp, type }) => content && (type.ephemeral || stamp > floor))
  const latest = present.reduce<Contribution | undefined>(
    (best, entry) => (best && !isLater(entry, best) ? best : entry),
    undefined,
  )
  if (latest === undefined) return only && { type: only.type, stamp: floor, floor }
  const { type } = latest
  // Sort by bytes first, so that all nodes agree even if a custom merge function is not commutative.
  const values = present.flatMap((entry) => (entry.type === type && entry.content ? [entry.content] : []))
  const [first, ...rest] = values.sort((a, b) => compareBytes(a.bytes, b.bytes))
  return first && { ...latest, floor, content: rest.reduce((sum, one) => mergeValues(type, sum, one), first) }
}

function highestFloor(all: readonly Contribution[]): bigint {
  return all.reduce((highest, { floor }) => (floor > highest ? floor : highest), 0n)
}

function isLater(a: Contribution, b: Contribution): boolean {
  return a.stamp === b.stamp ? a.type.id > b.type.id : a.stamp > b.stamp
}

/** Decodes bytes from the network. Returns undefined if a custom decoder rejects them or throws. */
export function decodeValue(type: ValueType<unknown>, bytes: Uint8Array): EncodedValue | undefined {
  try {
    const value = type.decode(bytes)
    return value === undefined ? undefined : { value, bytes: type.encode(value) }
  } catch {
    return undefined
  }
}

/**
 * Merges two values. If a custom merge function throws, the winner is chosen by comparing encoded bytes, so that all
 * nodes still agree.
 */
export function mergeValues(type: ValueType<unknown>, a: EncodedValue, b: EncodedValue): EncodedValue {
  if (sameBytes(a.bytes, b.bytes)) return a
  try {
    const value = type.merge(a.value, b.value)
    return { value, bytes: type.encode(value) }
  } catch {
    return compareBytes(a.bytes, b.bytes) > 0 ? a : b
  }
}

// --- encoding

const VALUE = 0
const VALUE_WITH_FLOOR = 1
const MARKER = 2
/** The most that an entry adds to its value: the kind, two timestamps and the length. */
const MAX_HEADER_BYTES = 20

export function encodeContribution({ type, stamp, floor, content }: Contribution): Uint8Array {
  if (type.ephemeral && content) return content.bytes
  return encodeWith((writer) => {
    const kind = content === undefined ? MARKER : floor > 0n ? VALUE_WITH_FLOOR : VALUE
    writer.byte(kind)
    writeNanos(writer, stamp)
    if (kind === VALUE_WITH_FLOOR) writeNanos(writer, floor)
    if (content) writer.block(content.bytes, MAX_STATE_BYTES)
  })
}

/** Returns undefined if the bytes are malformed. */
export function decodeContribution(type: ValueType<unknown>, bytes: Uint8Array): Contribution | undefined {
  if (type.ephemeral) {
    const content = decodeValue(type, bytes)
    return content && { type, stamp: 0n, floor: 0n, content }
  }
  return decodeWith(bytes, (reader) => {
    const kind = reader.byte()
    const stamp = readNanos(reader)
    if (kind === MARKER) return { type, stamp, floor: stamp }
    const floor = kind === VALUE_WITH_FLOOR ? readNanos(reader) : 0n
    const content = decodeValue(type, reader.block(MAX_STATE_BYTES))
    if (content === undefined || kind > VALUE_WITH_FLOOR || stamp <= floor) return undefined
    return { type, stamp, floor, content }
  })
}
