import { mixBits } from '../../../mesh/wire/hash32.ts'
import { LN2, ln } from './exact-math.ts'
import { ticks } from './latency.ts'
import type { EpidemicOptions } from './options.ts'

const HASH_BITS = 32

type Sizes = Required<Pick<EpidemicOptions, 'nodes' | 'bloomIds' | 'bloomFalsePositives'>>

export function bloomBytes(sizes: Sizes): number {
  return 2 * sizes.nodes * Math.ceil(bitsFor(sizes) / HASH_BITS) * 4
}

/**
 * Two rotating Bloom filters per node. All filters share one typed array, because an object per node would use too much
 * memory. Each node salts its hashes differently, so false positives are independent across nodes.
 */
export class BloomBank {
  readonly #expectedIds: number
  readonly #retentionTicks: number
  readonly #bits: number
  readonly #words: number
  readonly #hashes: number
  /** The index of each node's active filter. The node's other filter is older and read-only. */
  readonly #active: Uint8Array
  readonly #added: Int32Array
  readonly #rotatedAt: Int32Array
  readonly #filters: Int32Array

  constructor(sizes: Sizes & { readonly dedupRetentionMs: number }) {
    const { nodes, bloomIds, dedupRetentionMs } = sizes
    this.#expectedIds = bloomIds
    this.#retentionTicks = ticks(dedupRetentionMs)
    this.#bits = bitsFor(sizes)
    this.#words = Math.ceil(this.#bits / HASH_BITS)
    this.#hashes = Math.max(1, Math.round((this.#bits / bloomIds) * LN2))
    this.#active = new Uint8Array(nodes)
    this.#added = new Int32Array(nodes)
    this.#rotatedAt = new Int32Array(nodes)
    this.#filters = new Int32Array(2 * nodes * this.#words)
  }

  has(node: number, id: number, tick: number): boolean {
    this.#rotateWhenDue(node, tick)
    return this.#isIn(2 * node, node, id) || this.#isIn(2 * node + 1, node, id)
  }

  add(node: number, id: number, tick: number): void {
    this.#rotateWhenDue(node, tick)
    const filter = 2 * node + (this.#active[node] ?? 0)
    let position = mix(id ^ mix(node))
    const step = mix(position) | 1
    for (let hash = 0; hash < this.#hashes; hash++) {
      const bit = position % this.#bits
      const word = filter * this.#words + (bit >>> 5)
      this.#filters[word] = (this.#filters[word] ?? 0) | (1 << (bit & 31))
      position = (position + step) >>> 0
    }
    this.#added[node] = (this.#added[node] ?? 0) + 1
  }

  clear(node: number): void {
    this.#filters.fill(0, 2 * node * this.#words, 2 * (node + 1) * this.#words)
    this.#added[node] = 0
  }

  #isIn(filter: number, node: number, id: number): boolean {
    let position = mix(id ^ mix(node))
    const step = mix(position) | 1
    for (let hash = 0; hash < this.#hashes; hash++) {
      const bit = position % this.#bits
      const word = this.#filters[filter * this.#words + (bit >>> 5)] ?? 0
      if ((word & (1 << (bit & 31))) === 0) return false
      position = (position + step) >>> 0
    }
    return true
  }

  #rotateWhenDue(node: number, tick: number): void {
    const age = tick - (this.#rotatedAt[node] ?? 0)
    if (age < this.#retentionTicks && (this.#added[node] ?? 0) < this.#expectedIds) return
    this.#rotate(node, tick)
    // After two retention periods without a rotation, both filters have expired.
    if (age >= 2 * this.#retentionTicks) this.#rotate(node, tick)
  }

  #rotate(node: number, tick: number): void {
    const older = 1 - (this.#active[node] ?? 0)
    const start = (2 * node + older) * this.#words
    this.#filters.fill(0, start, start + this.#words)
    this.#active[node] = older
    this.#added[node] = 0
    this.#rotatedAt[node] = tick
  }
}

/**
 * Each of the two filters gets half of the false-positive budget, and needs -ln(rate) / ln(2)^2 bits per ID (Bloom,
 * 1970).
 */
function bitsFor({ bloomIds, bloomFalsePositives }: Omit<Sizes, 'nodes'>): number {
  return Math.ceil((bloomIds * -ln(bloomFalsePositives / 2)) / (LN2 * LN2))
}

/** A golden-ratio multiplication followed by the MurmurHash3 finalizer (Appleby, public domain). */
function mix(value: number): number {
  return mixBits(Math.imul(value + 1, 0x9e3779b1))
}
