import { bytesCodec, type Codec, type Json, jsonCodec, type Lattice } from '../crdt/codecs.ts'
import { GCounter, PnCounter } from '../crdt/counters.ts'
import { decodeWith, encodeWith } from '../crdt/encoding.ts'
import { LwwMap, LwwRegister } from '../crdt/lww.ts'
import { MvRegister } from '../crdt/mv-register.ts'
import { OrSet } from '../crdt/or-set.ts'

/** Ids begin at 1. Id 0 is plain bytes, which are not merged. */
export const MAX_TYPE_ID = 63
/** Lower ids are reserved for Gamemesh. */
export const FIRST_APPLICATION_TYPE_ID = 16

/** How values of one type are encoded and merged. An id must have the same meaning on every node of a mesh. */
export interface ValueType<T> extends Lattice<T> {
  readonly id: number
  readonly name: string
  /**
   * A durable value (the default) belongs to the mesh: a write builds on the merged value of all nodes and outlives its
   * writer. An ephemeral value describes its writer: a write builds on the node's own value and disappears with the node.
   * Readers get the merge of the live nodes' values.
   */
  readonly ephemeral?: boolean
}

/** A programming error of the application, never caused by input from the network. */
export class ValueTypeError extends Error {
  override readonly name = 'ValueTypeError'
}

/** The registered value types: built-in ones and those of the application. */
export class ValueTypes {
  readonly #byId = new Map<number, ValueType<unknown>>(BUILT_IN_TYPES.map((type) => [type.id, type]))

  constructor(types: Iterable<ValueType<unknown>> = []) {
    for (const type of types) this.#register(type)
  }

  byId(id: number): ValueType<unknown> | undefined {
    return this.#byId.get(id)
  }

  /** Throws unless this type object is registered. */
  check(type: ValueType<unknown>): void {
    const registered = this.#byId.get(type.id)
    if (registered === type) return
    const reason = registered
      ? `id ${type.id} stands for "${registered.name}"`
      : `nothing is known of id ${type.id}`
    throw new ValueTypeError(
      `value type "${type.name}" is not registered, ${reason}: name it among the value types when the node is created`,
    )
  }

  #register(type: ValueType<unknown>): void {
    if (!Number.isInteger(type.id) || type.id < FIRST_APPLICATION_TYPE_ID || type.id > MAX_TYPE_ID) {
      throw new ValueTypeError(
        `value type "${type.name}" has id ${type.id}: an application's ids are ` +
          `${FIRST_APPLICATION_TYPE_ID} to ${MAX_TYPE_ID}`,
      )
    }
    const sameId = this.#byId.get(type.id)
    if (sameId) {
      throw new ValueTypeError(
        `value types "${sameId.name}" and "${type.name}" both have id ${type.id}: give one of them another id`,
      )
    }
    const sameName = [...this.#byId.values()].find(({ name }) => name === type.name)
    if (sameName) {
      throw new ValueTypeError(
        `value types ${sameName.id} and ${type.id} are both called "${type.name}": give one of them another name`,
      )
    }
    this.#byId.set(type.id, type)
  }
}

// --- built-in types

interface Mergeable<T> {
  encode(): Uint8Array
  merge(other: T): T
}

function defineType<T extends Mergeable<T>>(
  id: number,
  name: string,
  decode: (bytes: Uint8Array) => T | undefined,
): ValueType<T> {
  return { id, name, decode, encode: (value) => value.encode(), merge: (a, b) => a.merge(b) }
}

function lww<T>(id: number, name: string, codec: Codec<T>): ValueType<LwwRegister<T>> {
  return defineType(id, name, (bytes) => LwwRegister.decode(codec, bytes))
}

export const lwwBytes = lww(1, 'lww-bytes', bytesCodec)
export const lwwJson = lww(2, 'lww-json', jsonCodec)
export const gCounter = defineType(3, 'g-counter', (bytes) => GCounter.decode(bytes))
export const pnCounter = defineType(4, 'pn-counter', (bytes) => PnCounter.decode(bytes))
export const orSet = defineType(5, 'or-set', (bytes) => OrSet.decode(bytes))
export const mvJson = defineType(6, 'mv-json', (bytes) => MvRegister.decode(jsonCodec, bytes))
export const lwwMapJson = defineType(7, 'lww-map-json', (bytes) => LwwMap.decode(jsonCodec, bytes))

/** The greatest number written by any node, for example a high score. */
export const maximum: ValueType<number> = {
  id: 8,
  name: 'maximum',
  encode: (value) => {
    if (!Number.isSafeInteger(value) || value < 0)
      throw new RangeError(`a maximum is a whole number, not ${value}`)
    return encodeWith((writer) => writer.varint(value))
  },
  decode: (bytes) => decodeWith(bytes, (reader) => reader.varint()),
  merge: (a, b) => Math.max(a, b),
}

/** A value that describes a live node, such as its load. */
export const liveJson: ValueType<LwwRegister<Json>> = { ...lww(9, 'live-json', jsonCodec), ephemeral: true }

/** The sum over all live nodes, each with its own count. */
export const livePnCounter: ValueType<PnCounter> = {
  ...defineType(10, 'live-pn-counter', (bytes) => PnCounter.decode(bytes)),
  ephemeral: true,
}

export const BUILT_IN_TYPES: ReadonlyArray<ValueType<unknown>> = [
  lwwBytes,
  lwwJson,
  gCounter,
  pnCounter,
  orSet,
  mvJson,
  lwwMapJson,
  maximum,
  liveJson,
  livePnCounter,
]
