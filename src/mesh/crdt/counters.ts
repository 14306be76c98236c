import type { ByteReader } from '../wire/byte-reader.ts'
import type { ByteWriter } from '../wire/byte-writer.ts'
import { compareStrings, decodeWith, encodeWith } from './encoding.ts'

/** An immutable grow-only counter (G-Counter). Keeps one count per actor and merges by taking the maximum. */
export class GCounter {
  static readonly empty = new GCounter(new Map())
  readonly #counts: Counts

  private constructor(counts: Counts) {
    this.#counts = counts
  }

  static decode(bytes: Uint8Array): GCounter | undefined {
    return decodeWith(bytes, (reader) => new GCounter(readCounts(reader)))
  }

  get value(): number {
    return sumCounts(this.#counts)
  }

  /** Pass `node.actor` as the actor. */
  increment(actor: string, by = 1): GCounter {
    return new GCounter(addToCount(this.#counts, actor, by))
  }

  merge(other: GCounter): GCounter {
    return new GCounter(mergeCounts(this.#counts, other.#counts))
  }

  encode(): Uint8Array {
    return encodeWith((writer) => writeCounts(writer, this.#counts))
  }
}

/** An immutable PN-Counter. Tracks increments and decrements in two separate grow-only counters. */
export class PnCounter {
  static readonly empty = new PnCounter(new Map(), new Map())
  readonly #added: Counts
  readonly #subtracted: Counts

  private constructor(added: Counts, subtracted: Counts) {
    this.#added = added
    this.#subtracted = subtracted
  }

  static decode(bytes: Uint8Array): PnCounter | undefined {
    return decodeWith(bytes, (reader) => new PnCounter(readCounts(reader), readCounts(reader)))
  }

  get value(): number {
    return sumCounts(this.#added) - sumCounts(this.#subtracted)
  }

  /** Pass `node.actor` as the actor. */
  add(actor: string, by = 1): PnCounter {
    return by < 0
      ? new PnCounter(this.#added, addToCount(this.#subtracted, actor, -by))
      : new PnCounter(addToCount(this.#added, actor, by), this.#subtracted)
  }

  merge(other: PnCounter): PnCounter {
    return new PnCounter(
      mergeCounts(this.#added, other.#added),
      mergeCounts(this.#subtracted, other.#subtracted),
    )
  }

  encode(): Uint8Array {
    return encodeWith((writer) => {
      writeCounts(writer, this.#added)
      writeCounts(writer, this.#subtracted)
    })
  }
}

/** Maps each actor to its count. A node loses its counts when it restarts, so it continues as a new actor. */
export type Counts = ReadonlyMap<string, number>

const MAX_ACTOR_BYTES = 128
/** The smallest encoded count: one byte each for the name length, the name and the count. */
const MIN_COUNT_BYTES = 3

export function mergeCounts(a: Counts, b: Counts): Counts {
  const merged = new Map(a)
  for (const [actor, count] of b) merged.set(actor, Math.max(count, merged.get(actor) ?? 0))
  return merged
}

export function addToCount(counts: Counts, actor: string, by: number): Counts {
  const count = (counts.get(actor) ?? 0) + by
  if (!Number.isSafeInteger(by) || by < 0 || !Number.isSafeInteger(count)) {
    throw new RangeError(
      `cannot add ${by} to the count for ${actor}: counts must be integers from 0 to 2^53 - 1`,
    )
  }
  return by === 0 ? counts : new Map(counts).set(actor, count)
}

/** The sum is capped at `Number.MAX_SAFE_INTEGER`. */
function sumCounts(counts: Counts): number {
  let sum = 0
  for (const count of counts.values()) sum = Math.min(Number.MAX_SAFE_INTEGER, sum + count)
  return sum
}

export function sortedActors(counts: Counts): string[] {
  return [...counts.keys()].sort(compareStrings)
}

export function writeCounts(writer: ByteWriter, counts: Counts): void {
  writer.varint(counts.size)
  for (const actor of sortedActors(counts)) {
    writer.text(actor, 1, MAX_ACTOR_BYTES)
    writer.varint(counts.get(actor) ?? 0)
  }
}

export function readCounts(reader: ByteReader): Counts {
  let previous = ''
  const counts = reader.list(MIN_COUNT_BYTES, () => {
    const actor = reader.text(1, MAX_ACTOR_BYTES)
    const count = reader.varint()
    if (actor <= previous || count === 0) reader.fail()
    previous = actor
    return [actor, count] as const
  })
  return new Map(counts)
}
