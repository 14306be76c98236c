import { hash32 } from '../wire/hash32.ts'
import { checkRetention, type SeenIds } from './seen-window.ts'

interface RotatingBloomOptions {
  /** Each ID is remembered for between one and two retention periods. */
  readonly retentionMs: number
  /**
   * The expected number of IDs per retention period. If more arrive, the filters rotate early so that the
   * false-positive rate does not rise.
   */
  readonly expectedIds: number
  /** The fraction of new IDs that may be mistaken for duplicates. */
  readonly falsePositiveRate: number
  readonly maxLifetimeMs: number
}

/**
 * Deduplicates IDs in constant memory with two Bloom filters. Lookups check both filters, and inserts go to the newer
 * filter. The filters rotate when the newer filter is full or has been in use for `retentionMs`.
 *
 * A false positive drops a new message, so this class is used only for best-effort broadcasts with a TTL. Reliable
 * broadcasts are deduplicated by version number.
 */
export class RotatingBloom implements SeenIds {
  readonly #retentionMs: number
  #current: BloomFilter
  #previous: BloomFilter
  #rotatedAtMs: number | undefined

  constructor(options: RotatingBloomOptions) {
    const { retentionMs, expectedIds, falsePositiveRate, maxLifetimeMs } = options
    checkRetention(retentionMs, maxLifetimeMs)
    this.#retentionMs = retentionMs
    this.#current = new BloomFilter(expectedIds, falsePositiveRate / 2)
    this.#previous = new BloomFilter(expectedIds, falsePositiveRate / 2)
  }

  testAndAdd(id: string, nowMs: number): boolean {
    this.#rotateIfDue(nowMs)
    if (this.#previous.has(id) || this.#current.has(id)) return true
    this.#current.add(id)
    return false
  }

  #rotateIfDue(nowMs: number): void {
    this.#rotatedAtMs ??= nowMs
    const ageMs = nowMs - this.#rotatedAtMs
    const full = this.#current.added >= this.#current.expectedIds
    if (ageMs < this.#retentionMs && !full) return
    this.#rotate(nowMs)
    // After two idle retention periods, both filters have expired.
    if (ageMs >= 2 * this.#retentionMs) this.#rotate(nowMs)
  }

  #rotate(nowMs: number): void {
    const dropped = this.#previous
    dropped.clear()
    this.#previous = this.#current
    this.#current = dropped
    this.#rotatedAtMs = nowMs
  }
}

const MAX_EXPECTED_IDS = 10_000_000

/** Seed for the second hash function. Any value other than the FNV offset basis works. */
const SECOND_BASIS = 0x6c62272e

/**
 * A Bloom filter (Bloom 1970). Uses enhanced double hashing to derive all bit positions from two hashes (Kirsch and
 * Mitzenmacher 2006; Dillinger and Manolios 2004).
 */
export class BloomFilter {
  readonly expectedIds: number
  readonly #bits: Uint32Array
  readonly #bitCount: number
  readonly #hashes: number
  #added = 0

  constructor(expectedIds: number, falsePositiveRate: number) {
    if (!Number.isInteger(expectedIds) || expectedIds < 1 || expectedIds > MAX_EXPECTED_IDS) {
      throw new RangeError(`expectedIds must be an integer from 1 to ${MAX_EXPECTED_IDS}, got ${expectedIds}`)
    }
    if (!(falsePositiveRate > 0 && falsePositiveRate < 1)) {
      throw new RangeError(`falsePositiveRate must be between 0 and 1, got ${falsePositiveRate}`)
    }
    const bitsPerId = -Math.log(falsePositiveRate) / Math.LN2 ** 2
    this.expectedIds = expectedIds
    this.#bitCount = Math.ceil(expectedIds * bitsPerId)
    this.#hashes = Math.max(1, Math.round(bitsPerId * Math.LN2))
    this.#bits = new Uint32Array(Math.ceil(this.#bitCount / 32))
  }

  get added(): number {
    return this.#added
  }

  get byteLength(): number {
    return this.#bits.byteLength
  }

  add(id: string): void {
    for (const bit of this.#bitsOf(id))
      this.#bits[bit >>> 5] = (this.#bits[bit >>> 5] ?? 0) | (1 << (bit & 31))
    this.#added += 1
  }

  has(id: string): boolean {
    return this.#bitsOf(id).every((bit) => ((this.#bits[bit >>> 5] ?? 0) & (1 << (bit & 31))) !== 0)
  }

  clear(): void {
    this.#bits.fill(0)
    this.#added = 0
  }

  #bitsOf(id: string): number[] {
    const bits: number[] = []
    let hash = hash32(id)
    let step = hash32(id, SECOND_BASIS)
    for (let index = 0; index < this.#hashes; index++) {
      bits.push(hash % this.#bitCount)
      hash = (hash + step) >>> 0
      step = (step + index) >>> 0
    }
    return bits
  }
}
