import { compareStrings } from '../crdt/encoding.ts'
import { hash32 } from '../wire/hash32.ts'

/** With 256 points per node, the busiest of ten nodes gets about 20% more keys than average. */
const DEFAULT_VIRTUAL_NODES = 256
export const MAX_VIRTUAL_NODES = 4096

interface Point {
  readonly position: number
  readonly node: string
}

/**
 * A consistent hash ring (Karger et al. 1997). Each node has many points on a 32-bit ring, and a key belongs to the
 * first point at or after its hash. Adding or removing a node moves only that node's keys. The result does not depend
 * on the order in which nodes are added.
 */
export class HashRing {
  readonly #virtualNodes: number
  readonly #nodes = new Set<string>()
  #points: Point[] = []

  constructor(nodes: Iterable<string> = [], virtualNodes = DEFAULT_VIRTUAL_NODES) {
    if (!Number.isInteger(virtualNodes) || virtualNodes < 1 || virtualNodes > MAX_VIRTUAL_NODES) {
      throw new RangeError(
        `virtualNodes must be an integer from 1 to ${MAX_VIRTUAL_NODES}, got ${virtualNodes}`,
      )
    }
    this.#virtualNodes = virtualNodes
    for (const node of nodes) {
      if (this.#nodes.has(node)) continue
      this.#nodes.add(node)
      this.#points.push(...this.#createPoints(node))
    }
    this.#points.sort(comparePoints)
  }

  get nodes(): string[] {
    return [...this.#nodes].sort()
  }

  /** Returns false if the node is already on the ring. */
  add(node: string): boolean {
    if (this.#nodes.has(node)) return false
    this.#nodes.add(node)
    this.#points = this.#points.concat(this.#createPoints(node)).sort(comparePoints)
    return true
  }

  /** Returns false if the node is not on the ring. */
  remove(node: string): boolean {
    if (!this.#nodes.delete(node)) return false
    this.#points = this.#points.filter((point) => point.node !== node)
    return true
  }

  /** Returns the node that owns the key, or undefined if the ring is empty. */
  nodeOf(key: string): string | undefined {
    return this.#points[this.#firstFrom(hash32(key))]?.node
  }

  /** Returns up to `copies` distinct nodes that should store the key, in ring order. */
  nodesOf(key: string, copies: number): string[] {
    const count = Math.min(copies, this.#nodes.size)
    const found = new Set<string>()
    const start = this.#firstFrom(hash32(key))
    for (let step = 0; step < this.#points.length && found.size < count; step++) {
      const point = this.#points[(start + step) % this.#points.length]
      if (point) found.add(point.node)
    }
    return [...found]
  }

  #createPoints(node: string): Point[] {
    return Array.from({ length: this.#virtualNodes }, (_, index) => ({
      position: hash32(`${index}#${node}`),
      node,
    }))
  }

  /** Returns the index of the first point at or after `position`, wrapping around at the end of the ring. */
  #firstFrom(position: number): number {
    let low = 0
    let high = this.#points.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((this.#points[middle]?.position ?? 0) < position) low = middle + 1
      else high = middle
    }
    return low === this.#points.length ? 0 : low
  }
}

/** Orders points by position and breaks ties by node name. */
function comparePoints(a: Point, b: Point): number {
  return a.position - b.position || compareStrings(a.node, b.node)
}
