import { printable } from '../terminal.ts'

/** The number of records of each kind. */
export type Counts = Record<string, number>

export function addToCounts(counts: Counts, { kind }: { readonly kind: string }): void {
  counts[kind] = (counts[kind] ?? 0) + 1
}

export function totalCount(counts: Counts): number {
  return Object.values(counts).reduce((total, count) => total + count, 0)
}

export function describeCounts(counts: Counts): string[] {
  return Object.entries(counts).map(
    ([kind, count]) => `  ${printable(kind).replaceAll('_', ' ')}: ${count.toLocaleString('en-US')}`,
  )
}
