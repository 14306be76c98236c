import type { ByteReader } from '../wire/byte-reader.ts'
import type { ByteWriter } from '../wire/byte-writer.ts'
import { compareStrings, decodeWith, encodeWith, MAX_STATE_BYTES } from './encoding.ts'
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

type Elements = ReadonlyMap<string, readonly Dot[]>

/** The smallest encoded element: the length prefix of an empty string, a dot count and one dot. */
const MIN_ELEMENT_BYTES = 2 + MIN_DOT_BYTES

/**
 * An immutable observed-remove set (OR-Set) of strings. An add wins over a concurrent remove. Removed elements leave no
 * tombstones, because the vector clock already records which adds this replica has seen.
 */
export class OrSet {
  static readonly empty = new OrSet(new Map(), VectorClock.empty)
  readonly #elements: Elements
  readonly #context: VectorClock

  private constructor(elements: Elements, context: VectorClock) {
    this.#elements = elements
    this.#context = context
  }

  static decode(bytes: Uint8Array): OrSet | undefined {
    return decodeWith(bytes, (reader) => {
      const context = VectorClock.read(reader)
      return new OrSet(readElements(reader, context), context)
    })
  }

  get values(): string[] {
    return [...this.#elements.keys()].sort(compareStrings)
  }

  get size(): number {
    return this.#elements.size
  }

  has(element: string): boolean {
    return this.#elements.has(element)
  }

  /**
   * Adds an element under a new write ID (`Dot`). The new ID replaces the element's earlier IDs, because this add
   * causally follows the earlier adds. Pass `node.actor` as the actor.
   */
  add(actor: string, element: string): OrSet {
    if (!element.isWellFormed()) throw new RangeError('a set element must not contain unpaired surrogates')
    const context = this.#context.increment(actor)
    const dot = { actor, counter: context.count(actor) }
    return new OrSet(new Map(this.#elements).set(element, [dot]), context)
  }

  remove(element: string): OrSet {
    const elements = new Map(this.#elements)
    return elements.delete(element) ? new OrSet(elements, this.#context) : this
  }

  clear(): OrSet {
    return new OrSet(new Map(), this.#context)
  }

  merge(other: OrSet): OrSet {
    const elements = new Map<string, readonly Dot[]>()
    for (const element of new Set([...this.#elements.keys(), ...other.#elements.keys()])) {
      const ours = this.#elements.get(element) ?? []
      const theirs = other.#elements.get(element) ?? []
      const dots = mergeDots(ours, this.#context, theirs, other.#context)
      if (dots.length > 0) elements.set(element, dots)
    }
    return new OrSet(elements, this.#context.merge(other.#context))
  }

  encode(): Uint8Array {
    return encodeWith((writer) => {
      this.#context.write(writer)
      writeElements(writer, this.#elements, this.#context)
    })
  }
}

function writeElements(writer: ByteWriter, elements: Elements, context: VectorClock): void {
  const indexes = actorIndexes(context)
  writer.varint(elements.size)
  for (const element of [...elements.keys()].sort(compareStrings)) {
    const dots = elements.get(element) ?? []
    writer.text(element, 0, MAX_STATE_BYTES)
    writer.varint(dots.length)
    for (const dot of sortByActor(dots)) writeDot(writer, dot, indexes)
  }
}

function readElements(reader: ByteReader, context: VectorClock): Elements {
  const { actors } = context
  let previous: string | undefined
  const elements = reader.list(MIN_ELEMENT_BYTES, () => {
    const element = reader.text(0, MAX_STATE_BYTES)
    const dots = readDots(reader, context, actors)
    if (dots.length === 0 || (previous !== undefined && element <= previous)) reader.fail()
    previous = element
    return [element, dots] as const
  })
  return new Map(elements)
}

function readDots(reader: ByteReader, context: VectorClock, actors: readonly string[]): Dot[] {
  let previous: Dot | undefined
  return reader.list(MIN_DOT_BYTES, () => {
    previous = readDot(reader, context, actors, previous)
    return previous
  })
}
