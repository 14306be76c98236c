import { OverloadedError } from '../../base/errors.ts'
import type { SetTimer } from '../../base/runtime-port.ts'
import { sameBytes } from '../crdt/encoding.ts'
import { HybridClock, type Stamp } from '../crdt/hlc.ts'
import type { Engine } from '../engine/engine.ts'
import type { Command, MeshEvent } from '../engine/port.ts'
import { hash32 } from '../wire/hash32.ts'
import {
  type SharedChange,
  type SharedOutcome,
  SharedValues,
  type SharedWrite,
} from '../shared/shared-values.ts'
import { type ValueType, ValueTypes } from '../shared/value-types.ts'
import { entryMemory } from '../state/key-space.ts'
import type { Capacity } from '../state/options.ts'
import type { Entry } from '../wire/messages.ts'
import { NodeFullError } from './errors.ts'
import { RESERVED_PREFIX } from './node-event.ts'
import { Reservations } from './reservations.ts'

const DEFAULT_MAX_UNWRITTEN = 50_000
/**
 * When a member departs, one designated node takes over (adopts) its values. After this delay, any node may adopt the
 * values, in case the designated node never received them.
 */
export const ADOPTER_ONLY_MS = 10_000
const MAINTENANCE_INTERVAL_MS = 1_000

export interface SharedKeysOptions {
  readonly self: string
  readonly types: Iterable<ValueType<unknown>>
  readonly spaces: () => Pick<Engine, 'get' | 'entries'>
  readonly command: (command: Command) => void
  readonly arm: SetTimer
  readonly wallMs: () => number
  /** The clock that timestamps writes. Defaults to a new clock. */
  readonly clock?: HybridClock
  /** The maximum number of writes that can wait for the engine to accept them. */
  readonly maxUnwritten?: number
  /** Returns how much more this node's key space can store. Defaults to no limit. */
  readonly freeCapacity?: () => Capacity
  readonly onChanges: (changes: readonly SharedChange[]) => void
  readonly onUnreadable?: (owner: string, key: string) => void
}

/**
 * Connects `SharedValues` to the engine. This class passes engine events to `SharedValues`, writes local changes to
 * this node's key space, and adopts the values of departed members.
 */
export class SharedKeys {
  readonly #options: SharedKeysOptions
  readonly #types: ValueTypes
  readonly #values: SharedValues
  /** Live members, including this node. */
  readonly #live: Set<string>
  /** Departed members for which more entries arrived after the departure. */
  readonly #late = new Set<string>()
  /** Writes that the engine has not accepted yet. */
  readonly #unwritten = new Map<string, SharedWrite>()
  readonly #reservations = new Reservations()
  /**
   * When each member departed. Until `ADOPTER_ONLY_MS` has passed, only the designated node adopts that member's
   * values.
   */
  readonly #departedAtMs = new Map<string, number>()
  #disarm: (() => void) | undefined
  #isMaintenanceDue = false
  #unreportedRejections = 0
  /** The version of this node's latest write that must outlast the node. */
  #durableVersion = 0

  constructor(options: SharedKeysOptions) {
    const { self, types, clock = new HybridClock(), onUnreadable } = options
    this.#options = options
    this.#types = new ValueTypes(types)
    this.#values = new SharedValues({
      self,
      types: this.#types,
      clock,
      onUnreadable,
      checkWrite: (write) => this.checkFits(write),
    })
    this.#live = new Set([self])
  }

  /** Starts periodic maintenance. */
  start(): void {
    this.#scheduleMaintenance(MAINTENANCE_INTERVAL_MS)
  }

  stop(): void {
    this.#disarm?.()
    this.#disarm = undefined
  }

  /** Read-only, because every write must also reach the engine. */
  get values(): Pick<SharedValues, 'get' | 'getView' | 'keys' | 'size' | 'waiting'> {
    return this.#values
  }

  change<T>(key: string, type: ValueType<T>, change: (current: T | undefined, stamp: Stamp) => T): void {
    this.#checkCapacity()
    this.#perform(this.#values.change(key, type, change, this.#wallNanos()))
  }

  /** Returns false if the key does not exist. */
  delete(key: string): boolean {
    this.#checkCapacity()
    const outcome = this.#values.delete(key, this.#wallNanos())
    this.#perform(outcome)
    return outcome.writes.length > 0
  }

  get unwritten(): number {
    return this.#unwritten.size
  }

  /** Throws a `NodeFullError` if the write does not fit in this node's key space. */
  checkFits(write: SharedWrite): void {
    if (this.#fits(write)) return
    throw new NodeFullError(
      `"${write.key}" was not written, because this node has reached its limit on bytes or keys; ` +
        'write on another node, or shrink the values that this node wrote. ' +
        'Deleting a key frees the bytes of its value, but the key counts for about 25 more hours',
    )
  }

  /** Whether a peer that has this node's changes up to `version` has all of its durable writes. */
  isReplicatedAt(version: number): boolean {
    // A reservation ends as soon as the engine applies its write. `#unwritten` keeps that write until the next
    // maintenance, which would delay a leave by up to a second.
    return this.#reservations.size === 0 && version >= this.#durableVersion
  }

  handle(event: MeshEvent): void {
    if (event.kind === 'entry') this.#entry(event.owner, event.entry)
    else if (event.kind === 'dropped') this.#dropped(event.owner, event.entries, event.why)
    else if (event.kind === 'member') {
      const { change, member } = event
      if (change === 'died' || change === 'left' || change === 'forgotten') this.memberDeparted(member.name)
      else if (change !== 'flapping') this.#memberAlive(member.name)
    }
  }

  memberDeparted(name: string): void {
    if (name === this.#options.self) return
    this.#live.delete(name)
    this.#orphan(name)
    this.#maintainSoon()
  }

  /**
   * Rewrites this node's entries to a new engine. If a key has a pending write, that write wins because it is newer.
   */
  rewrite(entries: Iterable<Entry>): void {
    this.#durableVersion = 0
    for (const { key, kind, type, bytes } of entries)
      if (kind === 'value') this.#write(this.#unwritten.get(key) ?? { key, kind, type, bytes })
  }

  /** Retries pending writes and adopts the values of departed members. Returns true if more work may remain. */
  maintain(): boolean {
    this.#orphanLateEntries()
    for (const write of this.#unwritten.values()) {
      // Repeating a write that the engine has since applied would use up its rate limit and its queue.
      if (this.#isWritten(write)) this.#markWritten(write.key)
      else this.#write(write)
    }
    this.#expireDeparted()
    const adopted = new Map<string, boolean>()
    const isAdoptedHere = (departed: string): boolean => {
      const known =
        adopted.get(departed) ??
        (!this.#departedAtMs.has(departed) || findAdopter(departed, this.#live) === this.#options.self)
      adopted.set(departed, known)
      return known
    }
    return this.#maintainValues(isAdoptedHere).written > 0
  }

  /**
   * Adopts every orphan, even if another node is designated to adopt it. That node may have just joined, so a leaving
   * node can have the only copy. Returns false if some orphans do not fit.
   */
  adoptAll(): boolean {
    this.#orphanLateEntries()
    for (;;) {
      const { written, skipped } = this.#maintainValues(() => true)
      if (written === 0) return skipped === 0
    }
  }

  /** Skips adoptions that do not fit. They would otherwise fill the write queue, which blocks even deletions. */
  #maintainValues(isAdoptedHere: (departed: string) => boolean): { written: number; skipped: number } {
    let skipped = 0
    const outcome = this.#values.maintain(this.#wallNanos(), isAdoptedHere, (adoption) => {
      const fits = this.#fits(adoption)
      if (fits) this.#reservations.reserve(adoption.key, this.#growth(adoption))
      else skipped++
      return fits
    })
    this.#perform(outcome)
    if (skipped > 0) {
      const detail = 'this node is too full to take over the values of a member that left or died'
      this.#options.command({ kind: 'writes-rejected', count: skipped, detail })
    }
    return { written: outcome.writes.length, skipped }
  }

  #orphanLateEntries(): void {
    for (const name of this.#late) if (!this.#live.has(name)) this.#orphan(name)
    this.#late.clear()
  }

  #expireDeparted(): void {
    const nowMs = this.#options.wallMs()
    for (const [name, atMs] of this.#departedAtMs)
      if (Math.abs(nowMs - atMs) >= ADOPTER_ONLY_MS) this.#departedAtMs.delete(name)
  }

  #entry(owner: string, entry: Entry): void {
    // A reserved key must not become a shared key, because adopting it would overwrite this node's metadata.
    if (entry.key.startsWith(RESERVED_PREFIX)) return
    if (owner === this.#options.self) return this.#ownEntry(entry)
    this.#report(this.#values.apply(owner, entry, this.#wallNanos()))
    if (this.#live.has(owner) || this.#late.has(owner)) return
    this.#late.add(owner)
    this.#maintainSoon()
  }

  #ownEntry({ key, kind, type, version }: Entry): void {
    if (kind === 'value' && !this.#types.byId(type)?.ephemeral) this.#durableVersion = version
    const queued = this.#unwritten.get(key)
    if (queued && this.#isWritten(queued)) this.#reservations.release(key)
  }

  /** Handles entries that the engine removed even though their owner did not delete them. */
  #dropped(owner: string, entries: readonly Entry[], reason: 'restarted' | 'forgotten' | 'collected'): void {
    if (reason === 'collected') {
      const wallNanos = this.#wallNanos()
      for (const entry of entries)
        this.#report(this.#values.apply(owner, { ...entry, kind: 'tombstone' }, wallNanos))
    } else {
      this.#orphan(owner)
      this.#maintainSoon()
    }
  }

  #memberAlive(name: string): void {
    if (this.#live.has(name)) return
    this.#live.add(name)
    this.#late.delete(name)
    // The member was wrongly declared dead and still has its entries, so apply those entries again.
    for (const entry of this.#options.spaces().entries(name)) this.#entry(name, entry)
    this.#maintainSoon()
  }

  #orphan(name: string): void {
    this.#departedAtMs.set(name, this.#options.wallMs())
    this.#report(this.#values.ownerDeparted(name))
  }

  #maintainSoon(): void {
    if (this.#disarm && !this.#isMaintenanceDue) this.#scheduleMaintenance(0)
  }

  #scheduleMaintenance(ms: number): void {
    this.#disarm?.()
    this.#isMaintenanceDue = ms === 0
    this.#disarm = this.#options.arm(ms, () => {
      // Schedule the next run before calling `maintain`, because `maintain` may reschedule it for an earlier time.
      this.#scheduleMaintenance(MAINTENANCE_INTERVAL_MS)
      if (this.maintain()) this.#maintainSoon()
    })
  }

  #perform({ changes, writes }: SharedOutcome): void {
    for (const write of writes) this.#write(write)
    this.#report(changes)
  }

  /** Offers a write to the engine. If the engine does not accept it, `maintain` retries later. */
  #write(write: SharedWrite): void {
    const { kind, key, type, bytes } = write
    this.#unwritten.set(key, write)
    this.#options.command(kind === 'value' ? { kind: 'set', key, type, bytes } : { kind: 'delete', key })
    // A listener can write the same key during the command. Its write is then the one to track.
    if (this.#unwritten.get(key) !== write) return
    if (this.#isWritten(write)) this.#markWritten(key)
    else this.#reservations.reserve(key, this.#growth(write))
  }

  #markWritten(key: string): void {
    this.#unwritten.delete(key)
    this.#reservations.release(key)
  }

  /** Returns the capacity that a write needs, in addition to that of the entry that it replaces. */
  #growth(write: SharedWrite): Capacity {
    const stored = this.#options.spaces().get(this.#options.self, write.key)
    if (stored === undefined) return { entries: 1, bytes: entryMemory(write) }
    return { entries: 0, bytes: Math.max(0, write.bytes.length - stored.bytes.length) }
  }

  #fits(write: SharedWrite): boolean {
    const free = this.#options.freeCapacity?.()
    return free === undefined || this.#reservations.fits(write.key, this.#growth(write), free)
  }

  #isWritten({ key, kind, type, bytes }: SharedWrite): boolean {
    const current = this.#options.spaces().get(this.#options.self, key)
    if (kind === 'tombstone') return current === undefined
    return current !== undefined && current.type === type && sameBytes(current.bytes, bytes)
  }

  #report(changes: readonly SharedChange[]): void {
    if (changes.length > 0) this.#options.onChanges(changes)
  }

  #checkCapacity(): void {
    const { maxUnwritten = DEFAULT_MAX_UNWRITTEN } = this.#options
    if (this.#unwritten.size < maxUnwritten) return

    // Report a burst as one command, so that rejected writes cannot fill the engine's input queue.
    if (this.#unreportedRejections === 0) this.#options.arm(0, () => this.#reportRejections())
    this.#unreportedRejections++
    throw new OverloadedError(`the write queue is full (${maxUnwritten} keys); reduce the write rate`)
  }

  #reportRejections(): void {
    const count = this.#unreportedRejections
    this.#unreportedRejections = 0
    this.#options.command({ kind: 'writes-rejected', count })
  }

  #wallNanos(): bigint {
    return BigInt(Math.floor(this.#options.wallMs())) * 1_000_000n
  }
}

/**
 * Returns the member that is designated to adopt a departed member's values. The adopter is the next live member on the
 * hash ring.
 */
export function findAdopter(departed: string, live: Iterable<string>): string | undefined {
  const place = hash32(departed)
  let adopter: string | undefined
  let minDistance = Number.POSITIVE_INFINITY
  for (const name of live) {
    // A restarted member has lost its old values, so it cannot adopt them.
    if (name === departed) continue
    const distance = (hash32(name) - place) >>> 0
    if (distance < minDistance || (distance === minDistance && adopter !== undefined && name < adopter)) {
      minDistance = distance
      adopter = name
    }
  }
  return adopter
}
