import type { ByteReader } from '../wire/byte-reader.ts'
import type { Codec } from './codecs.ts'
import { decodeWith, encodeWith, MAX_STATE_BYTES } from './encoding.ts'
import {
  actorIndexes,
  type Dot,
  mergeDots,
  MIN_DOT_BYTES,
  readDot,
  sortByActor,
  VectorClock,
  writeDot,
} from './vector-clock.ts'

/** The smallest encoded sibling, which is a `Dot` plus the length prefix of an empty value. */
const MIN_SIBLING_BYTES = MIN_DOT_BYTES + 1

interface Sibling<T> extends Dot {
  readonly value: T
}

/** An immutable multi-value register. Concurrent writes are kept as siblings until a later write replaces them. */
export class MvRegister<T> {
  readonly #codec: Codec<T>
  readonly #siblings: ReadonlyArray<Sibling<T>>
  readonly #context: VectorClock

  private constructor(codec: Codec<T>, siblings: ReadonlyArray<Sibling<T>>, context: VectorClock) {
    this.#codec = codec
    this.#siblings = sortByActor(siblings)
    this.#context = context
  }

  static empty<T>(codec: Codec<T>): MvRegister<T> {
    return new MvRegister<T>(codec, [], VectorClock.empty)
  }

  static decode<T>(codec: Codec<T>, bytes: Uint8Array): MvRegister<T> | undefined {
    return decodeWith(bytes, (reader) => {
      const context = VectorClock.read(reader)
      return new MvRegister(codec, readSiblings(codec, reader, context), context)
    })
  }

  /** Returns one value per concurrent write, in the same order on every node. */
  get values(): T[] {
    return this.#siblings.map(({ value }) => value)
  }

  get clock(): VectorClock {
    return this.#context
  }

  /** Writes a value that replaces all values this replica has seen. Pass `node.actor` as the actor. */
  write(actor: string, value: T): MvRegister<T> {
    const context = this.#context.increment(actor)
    return new MvRegister(this.#codec, [{ actor, counter: context.count(actor), value }], context)
  }

  /** If there are multiple siblings, replaces them with the result of `merge`. Pass `node.actor` as the actor. */
  resolve(actor: string, merge: (values: readonly T[]) => T): MvRegister<T> {
    return this.#siblings.length < 2 ? this : this.write(actor, merge(this.values))
  }

  clear(): MvRegister<T> {
    return new MvRegister<T>(this.#codec, [], this.#context)
  }

  merge(other: MvRegister<T>): MvRegister<T> {
    const siblings = mergeDots(this.#siblings, this.#context, other.#siblings, other.#context)
    return new MvRegister(this.#codec, siblings, this.#context.merge(other.#context))
  }

  encode(): Uint8Array {
    const indexes = actorIndexes(this.#context)
    const values = this.#siblings.map(({ value }) => this.#codec.encode(value))
    return encodeWith((writer) => {
      this.#context.write(writer)
      writer.varint(this.#siblings.length)
      for (const [index, sibling] of this.#siblings.entries()) {
        writeDot(writer, sibling, indexes)
        writer.block(values[index] ?? new Uint8Array(), MAX_STATE_BYTES)
      }
    })
  }
}

function readSiblings<T>(codec: Codec<T>, reader: ByteReader, context: VectorClock): Array<Sibling<T>> {
  const { actors } = context
  const siblings: Array<Sibling<T>> = []
  reader.list(MIN_SIBLING_BYTES, () => {
    const dot = readDot(reader, context, actors, siblings.at(-1))
    const value = codec.decode(reader.block(MAX_STATE_BYTES))
    if (value === undefined) reader.fail()
    else siblings.push({ ...dot, value })
  })
  return siblings
}
