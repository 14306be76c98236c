import type { SeededRandom } from '../../../base/rng.ts'

/** The golden ratio: steps of this share of all nodes visit them in an order that keeps neighbours apart. */
const STRIDE_SHARE = 0.6180339887498949

const { ceil, floor, max } = Math

/**
 * at-once: all at the first tick of the interval. The other two spread the nodes evenly over it: by-number in memory order,
 * scattered with neighbours by number far apart, for topologies that link these.
 */
export type RoundOrder = 'at-once' | 'by-number' | 'scattered'

/** When each node acts: once per interval. Nothing is stored per node. */
export class Rounds {
  readonly #nodes: number
  readonly #intervalTicks: number
  readonly #aligned: boolean
  readonly stride: number
  readonly #offset: number

  constructor(nodes: number, intervalTicks: number, order: RoundOrder, draws: SeededRandom) {
    this.#nodes = nodes
    this.#intervalTicks = intervalTicks
    this.#aligned = order === 'at-once'
    this.stride = order === 'scattered' ? strideFor(nodes) : 1
    this.#offset = this.#aligned ? 0 : draws.below(nodes)
  }

  /** How many nodes act at a tick: `first`, then every `stride`-th, wrapping around. */
  count(tick: number): number {
    const position = tick % this.#intervalTicks
    return this.#positionsBefore(position + 1) - this.#positionsBefore(position)
  }

  first(tick: number): number {
    return (this.#positionsBefore(tick % this.#intervalTicks) * this.stride + this.#offset) % this.#nodes
  }

  /** The first tick from this one on at which some node acts. */
  nextFrom(tick: number): number {
    const into = tick % this.#intervalTicks
    const position = this.#positionsBefore(into)
    const start = tick - into
    return position < this.#nodes
      ? start + this.#positionToTick(position)
      : start + this.#intervalTicks + this.#positionToTick(0)
  }

  /** The tick within the interval at which the node at this place in the order acts. */
  #positionToTick(position: number): number {
    if (this.#aligned) return 0
    let tick = max(0, floor(((position + 0.5) * this.#intervalTicks) / this.#nodes) - 1)
    while (this.#positionsBefore(tick + 1) <= position) tick += 1
    return tick
  }

  /** How many nodes act in the first `ticks` ticks of the interval. */
  #positionsBefore(ticks: number): number {
    if (this.#aligned) return ticks === 0 ? 0 : this.#nodes
    return ceil((ticks * this.#nodes) / this.#intervalTicks - 0.5)
  }
}

/** Near the golden ratio and coprime to the number of nodes, so that every node is visited. */
function strideFor(nodes: number): number {
  let stride = Math.max(1, Math.round(nodes * STRIDE_SHARE))
  while (gcd(stride, nodes) > 1) stride += 1
  return stride
}

function gcd(a: number, b: number): number {
  return b === 0 ? a : gcd(b, a % b)
}
