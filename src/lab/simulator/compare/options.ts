import type { SeedRange } from '../campaign.ts'
import type { EpidemicOptions } from '../epidemic/options.ts'

export const BENCH_PARTS = ['strategies', 'fanout', 'sizes', 'failure-detection'] as const
export type BenchPart = (typeof BENCH_PARTS)[number]

/** The conditions that all comparisons share. */
interface Conditions extends SeedRange {
  /** For comparisons at a single size. */
  readonly nodes: number
  /** For comparisons of something else than fanouts. */
  readonly fanout: number
  /** Loss and latency. */
  readonly conditions: EpidemicOptions
}

export interface BenchOptions extends Conditions {
  readonly parts: readonly BenchPart[]
  readonly sizes?: readonly number[]
}

export interface BenchContext extends Conditions {
  readonly sizes: readonly number[]
  readonly meter: Meter
  readonly onProgress: (share: number) => void
}

export function mapWithProgress<Item, Row>(
  items: readonly Item[],
  { onProgress }: BenchContext,
  toRow: (item: Item) => Row,
): Row[] {
  return items.map((item, index) => {
    onProgress(index / items.length)
    return toRow(item)
  })
}

/** CPU time and memory of this machine, measured outside the simulation. */
export interface Meter {
  wallMs(): number
  /** After garbage collection. */
  memoryBytes(): number
}

export const USUAL_FANOUT = 3
export const BLOCKCHAIN_FANOUT = 8

export const DEFAULT_SIZES: Readonly<Record<Exclude<BenchPart, 'fanout'>, readonly number[]>> = {
  strategies: [10, 100, 1_000, 10_000],
  sizes: [10, 20, 50, 100, 200, 500, 1_000],
  'failure-detection': [4, 8, 16, 32, 64],
}
