import { hash32 } from '../wire/hash32.ts'
import { checkRetention, DEFAULT_RETENTION_MS, type SeenIds } from './seen-window.ts'

interface RotatingBloomOptions {
  /** An id is remembered for this long at least and twice as long at most. */
  readonly retentionMs?: number
  /** Ids per `retentionMs`. With more, the filters rotate earlier to keep the rate of false positives. */
  readonly expectedIds: number
  /** The share of new ids that may be taken for repeats. */
  readonly falsePositiveRate: number
  readonly maxLifetimeMs: number
}

/**
 * Bounded memory for any number of ids: two Bloom filters, of which both are read and the younger is written. They rotate when
 * the younger is `retentionMs` old or full. Each gets half of the allowed false positives.
 *
 * A false positive drops a new message, which is acceptable for limited broadcasts only. Reliable broadcasts are recognized by
 * their owner's versions and repaired by anti-entropy, so they do not depend on a filter.
 */
export class RotatingBloom implements SeenIds {
  readonly #retentionMs: number
  #current: BloomFilter
  #previous: BloomFilter
  #rotatedAtMs: number | undefined
  #rotatedEarly = 0

  constructor(options: RotatingBloomOptions) {
    const { retentionMs = DEFAULT_RETENTION_MS, expectedIds, falsePositiveRate, maxLifetimeMs } = options
    checkRetention(retentionMs, maxLifetimeMs)
    this.#retentionMs = retentionMs
    this.#current = new BloomFilter(expectedIds, falsePositiveRate / 2)
    this.#previous = new BloomFilter(expectedIds, falsePositiveRate / 2)
  }

  testAndAdd(id: string, nowMs: number): boolean {
    this.#rotateIfDue(nowMs)
    if (this.#previous.has(id)) return true
    return this.#current.add(id)
  }

  size(nowMs: number): number {
    this.#rotateIfDue(nowMs)
    return this.#current.added + this.#previous.added
  }

  get byteLength(): number {
    return this.#current.byteLength + this.#previous.byteLength
  }

  /** Rotations because of a full filter. If this grows, `expectedIds` is too small for the traffic. */
  get rotatedEarly(): number {
    return this.#rotatedEarly
  }

  #rotateIfDue(nowMs: number): void {
    this.#rotatedAtMs ??= nowMs
    const ageMs = nowMs - this.#rotatedAtMs
    const full = this.#current.added >= this.#current.expectedIds
    if (ageMs < this.#retentionMs && !full) return
    if (ageMs < this.#retentionMs) this.#rotatedEarly += 1
    this.#rotate(nowMs)
    // After two retention times without a rotation both filters are outdated.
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

/** Start value of the second hash. Any value other than that of FNV gives an independent hash. */
const SECOND_BASIS = 0x6c62272e

/**
 * A set with false positives and without false negatives (Bloom 1970), in -ln(rate) / ln(2)^2 bits per id. The k bits of an
 * id come from two hashes (Kirsch and Mitzenmacher 2006) by enhanced double hashing (Dillinger and Manolios 2004).
 */
export class BloomFilter {
  readonly expectedIds: number
  readonly #bits: Uint32Array
  readonly #bitCount: number
  readonly #hashes: number
  #added = 0

  constructor(expectedIds: number, falsePositiveRate: number) {
    if (!Number.isInteger(expectedIds) || expectedIds < 1 || expectedIds > MAX_EXPECTED_IDS) {
      throw new RangeError(`a filter is made for 1 to ${MAX_EXPECTED_IDS} ids, not ${expectedIds}`)
    }
    if (!(falsePositiveRate > 0 && falsePositiveRate < 1)) {
      throw new RangeError(`a rate of false positives lies between 0 and 1, not at ${falsePositiveRate}`)
    }
    const bitsPerId = -Math.log(falsePositiveRate) / Math.LN2 ** 2
    this.expectedIds = expectedIds
    this.#bitCount = Math.ceil(expectedIds * bitsPerId)
    this.#hashes = Math.max(1, Math.round(bitsPerId * Math.LN2))
    this.#bits = new Uint32Array(Math.ceil(this.#bitCount / 32))
  }

  /** The number of ids that were new when added. */
  get added(): number {
    return this.#added
  }

  get byteLength(): number {
    return this.#bits.byteLength
  }

  /** Returns whether the id had (probably) been added before. */
  add(id: string): boolean {
    let known = true
    let hash = hash32(id)
    let step = hash32(id, SECOND_BASIS)
    for (let index = 0; index < this.#hashes; index++) {
      if (!this.#isSet(hash)) known = false
      this.#set(hash)
      hash = (hash + step) >>> 0
      step = (step + index) >>> 0
    }
    if (!known) this.#added += 1
    return known
  }

  has(id: string): boolean {
    let hash = hash32(id)
    let step = hash32(id, SECOND_BASIS)
    for (let index = 0; index < this.#hashes; index++) {
      if (!this.#isSet(hash)) return false
      hash = (hash + step) >>> 0
      step = (step + index) >>> 0
    }
    return true
  }

  clear(): void {
    this.#bits.fill(0)
    this.#added = 0
  }

  #isSet(hash: number): boolean {
    const bit = hash % this.#bitCount
    return ((this.#bits[bit >>> 5] ?? 0) & (1 << (bit & 31))) !== 0
  }

  #set(hash: number): void {
    const bit = hash % this.#bitCount
    this.#bits[bit >>> 5] = (this.#bits[bit >>> 5] ?? 0) | (1 << (bit & 31))
  }
}
