import type { ByteReader } from '../wire/byte-reader.ts'
import type { ByteWriter } from '../wire/byte-writer.ts'
import { MAX_NAME_LENGTH } from '../wire/limits.ts'
import { compareStrings } from './encoding.ts'

/** How far a timestamp from another node may be ahead of the local clock. */
export const DEFAULT_MAX_DRIFT_NANOS = 60_000_000_000n

/**
 * A hybrid logical clock (Kulkarni et al. 2014) in one number: physical nanoseconds, incremented by one when the wall clock
 * has not advanced since the last timestamp given or seen. Effects are therefore always later than their causes, whatever
 * the wall clocks say.
 *
 * A timestamp more than `maxDrift` ahead of the local clock is refused and changes nothing; otherwise one clock that is
 * years ahead would drag all others along. The caller decides what follows: a client's timestamp is an error, a value of
 * the mesh waits until its time has come (`SharedValues`). Timestamps are never clamped, because nodes would then store
 * different timestamps for one write and disagree on the winner.
 */
export class HybridClock {
  readonly #maxDrift: bigint
  #last = 0n

  constructor(maxDriftNanos = DEFAULT_MAX_DRIFT_NANOS) {
    this.#maxDrift = maxDriftNanos
  }

  /** Later than every timestamp given or accepted before. */
  now(wallNanos: bigint): bigint {
    this.#last = wallNanos > this.#last ? wallNanos : this.#last + 1n
    return this.#last
  }

  /** Advances the clock to a timestamp from another node. Returns false if it is too far ahead. */
  observe(nanos: bigint, wallNanos: bigint): boolean {
    if (!this.accepts(nanos, wallNanos)) return false
    if (nanos > this.#last) this.#last = nanos
    return true
  }

  accepts(nanos: bigint, wallNanos: bigint): boolean {
    return nanos <= wallNanos + this.#maxDrift && nanos < MAX_NANOS
  }
}

/** The time of a write by the hybrid clock of its node. Totally ordered across the mesh. */
export interface Stamp {
  readonly nanos: bigint
  readonly node: string
}

/** The greater node name breaks ties. */
export function compareStamps(a: Stamp, b: Stamp): number {
  if (a.nanos !== b.nanos) return a.nanos < b.nanos ? -1 : 1
  return compareStrings(a.node, b.node)
}

export function writeStamp(writer: ByteWriter, stamp: Stamp): void {
  writeNanos(writer, stamp.nanos)
  writer.text(stamp.node, 1, MAX_NAME_LENGTH)
}

export function readStamp(reader: ByteReader): Stamp {
  return { nanos: readNanos(reader), node: reader.text(1, MAX_NAME_LENGTH) }
}

// --- nanoseconds since 1970: bigint in memory, decimal digits in JSON, because a number cannot hold them exactly

/** The largest signed 64-bit integer, so that every language can read a timestamp. */
export const MAX_NANOS = 2n ** 63n - 1n

const NANOS_PER_MS = 1_000_000n
const DIGITS = /^(?:0|[1-9]\d{0,18})$/
const LOW_BITS = 0xffff_ffffn

/** Undefined unless the text is a timestamp in plain decimal digits. */
export function parseNanos(digits: string): bigint | undefined {
  if (!DIGITS.test(digits)) return undefined
  const nanos = BigInt(digits)
  return nanos <= MAX_NANOS ? nanos : undefined
}

/** Converts a wall clock reading in milliseconds, fractions included. */
export function msToNanos(ms: number): bigint {
  const whole = Math.floor(ms)
  return BigInt(whole) * NANOS_PER_MS + BigInt(Math.floor((ms - whole) * Number(NANOS_PER_MS)))
}

export function nanosToMs(nanos: bigint): number {
  return Number(nanos / NANOS_PER_MS) + Number(nanos % NANOS_PER_MS) / Number(NANOS_PER_MS)
}

export function writeNanos(writer: ByteWriter, nanos: bigint): void {
  writer.uint32(Number(nanos >> 32n))
  writer.uint32(Number(nanos & LOW_BITS))
}

export function readNanos(reader: ByteReader): bigint {
  const high = reader.uint32()
  const nanos = (BigInt(high) << 32n) | BigInt(reader.uint32())
  if (nanos > MAX_NANOS) reader.fail()
  return nanos
}
