import { quantiles } from '../checkers/verdict.ts'
import type { History } from '../history.ts'
import type { Load } from '../load/load.ts'
import type { NemesisEvent } from '../network/nemesis.ts'

export type Visibility = ReturnType<typeof trackVisibility>

/** Records when each item became visible at all nodes. */
export function trackVisibility(nodeCount: number, probeMs: number) {
  const seenBy = new Map<string, { readonly nodes: Set<string>; lastMs: number }>()

  const add = (item: string, node: string, atMs: number) => {
    const seen = seenBy.get(item) ?? { nodes: new Set(), lastMs: atMs }
    seenBy.set(item, seen)
    if (seen.nodes.has(node)) return
    seen.nodes.add(node)
    seen.lastMs = atMs
  }
  const report = (
    history: History,
    getItems: NonNullable<Load['getItems']>,
    faults: readonly NemesisEvent[],
  ) => {
    const accepted = history
      .filter(({ outcome, final }) => outcome === 'ok' && !final)
      .flatMap((operation) => getItems(operation).map((item) => ({ item, atMs: operation.invokedMs })))
    const everywhere = accepted.flatMap(({ item, atMs }) => {
      const seen = seenBy.get(item)
      return seen && seen.nodes.size === nodeCount ? [{ atMs, lastMs: seen.lastMs }] : []
    })
    const since = (fromMs: number, lastMs: number) => Math.max(0, Math.round(lastMs - fromMs))
    const sinceHealing = everywhere.flatMap(({ atMs, lastMs }) => {
      const fault = faults.findLast((event) => event.atMs <= lastMs)
      return fault?.what === 'heal' && fault.atMs >= atMs ? [since(fault.atMs, lastMs)] : []
    })
    return {
      'probe-ms': probeMs,
      /** Effects of acknowledged operations that all nodes showed, and others: not visible yet, or overwritten before. */
      'everywhere-count': everywhere.length,
      'not-everywhere-count': accepted.length - everywhere.length,
      /** From the invocation until the last node showed it. */
      'accept-to-everywhere-ms': quantiles(everywhere.map(({ atMs, lastMs }) => since(atMs, lastMs))),
      /** From the healing of the network until the last node showed it; only of what a partition had held back. */
      'heal-to-everywhere-ms': quantiles(sinceHealing),
    }
  }
  return { add, report }
}
