import { canonical, type Json } from '../../../../base/exact-json.ts'
import type { History, Operation } from '../history.ts'
import { toVerdict, problem, quantiles, truncateForDisplay, shortValue } from './verdict.ts'

export type SetOperation =
  | Operation<'add' | 'broadcast', Json, null>
  | Operation<'read', null, readonly Json[]>

const MAX_WORST = 8
const MAX_LISTED = 48

export type SetVerdict = ReturnType<typeof checkSet>

/**
 * Checks each element of a grow-only set. An acknowledged element is stale if reads miss it temporarily, and lost if
 * they miss it permanently.
 */
export function checkSet(history: History<SetOperation>) {
  const { elements, duplicated, unexpected } = readTimes(history)
  const stable = elements.filter(isStable)
  const lost = elements.filter(isLost)
  const neverRead = elements.filter((element) => !isStable(element) && !isLost(element))
  const stale = stable.filter((element) => stableLatency(element) > 0)
  const values = (some: readonly ElementTimes[]) => some.slice(0, MAX_LISTED).map(({ value }) => value)
  return {
    ...toVerdict(
      [
        ...problem(
          'lost',
          lost.map(({ value }) => shortValue(value)),
        ),
        ...problem('duplicated within one read', [...duplicated.keys()].map(truncateForDisplay)),
        ...problem('read but never added', [...unexpected.keys()].map(truncateForDisplay)),
      ],
      stable.length === 0 && 'no read returned an added value',
    ),
    'attempt-count': elements.length,
    'stable-count': stable.length,
    lost: values(lost),
    'lost-count': lost.length,
    'never-read': values(neverRead),
    'never-read-count': neverRead.length,
    stale: values(stale),
    'stale-count': stale.length,
    'worst-stale': findMostStale(stale),
    duplicated: Object.fromEntries([...duplicated].slice(0, MAX_LISTED)),
    'duplicated-count': duplicated.size,
    unexpected: [...unexpected.values()].slice(0, MAX_LISTED),
    'unexpected-count': unexpected.size,
    'stable-latencies': quantiles(stable.map(stableLatency)),
    'lost-latencies': quantiles(lost.map(lostLatency)),
  }
}

function isStable({ lastPresent, lastAbsent }: ElementTimes): boolean {
  return lastPresent !== undefined && lastPresent.order > (lastAbsent?.order ?? -1)
}

function isLost({ known, lastPresent, lastAbsent }: ElementTimes): boolean {
  if (known === undefined || lastAbsent === undefined) return false
  return lastAbsent.order > (lastPresent?.order ?? -1) && lastAbsent.order > known.order
}

function stableLatency({ known, lastAbsent }: ElementTimes): number {
  return known && lastAbsent ? Math.max(0, Math.floor(lastAbsent.atMs - known.atMs)) : 0
}

function lostLatency({ known, lastPresent }: ElementTimes): number {
  return known && lastPresent ? Math.max(0, Math.floor(lastPresent.atMs - known.atMs)) : 0
}

function findMostStale(stale: readonly ElementTimes[]) {
  const byLatency = stale.toSorted(
    (a, b) => stableLatency(b) - stableLatency(a) || canonical(a.value).localeCompare(canonical(b.value)),
  )
  return byLatency.slice(0, MAX_WORST).map((element) => ({
    element: element.value,
    'known-ms': Math.floor(element.known?.atMs ?? 0),
    'stable-latency': stableLatency(element),
  }))
}

interface Moment {
  readonly atMs: number
  readonly order: number
}

interface ElementTimes {
  readonly value: Json
  readonly addInvoked: Moment
  /** When a client first knew that the element existed, because its add completed or a read returned it. */
  known?: Moment | undefined
  /**
   * `lastPresent` is the start of the last read that returned the element. `lastAbsent` is the start of the last read
   * that missed it. A read is ignored if it completed before the add started.
   */
  lastPresent?: Moment
  lastAbsent?: Moment
  /** The index of the last read that returned the element. */
  shownBy: number
}

function readTimes(history: History<SetOperation>) {
  const byKey = addedElements(history)
  const elements = [...byKey.values()]
  const duplicated = new Map<string, number>()
  const unexpected = new Map<string, Json>()
  let number = 0
  for (const read of history) {
    if (read.f !== 'read' || read.outcome !== 'ok') continue
    number += 1
    const completed = { atMs: read.completedMs, order: read.completedOrder }
    const invoked = { atMs: read.invokedMs, order: read.invokedOrder }
    const counts = new Map<string, number>()
    for (const value of read.result ?? []) {
      const key = canonical(value)
      const count = (counts.get(key) ?? 0) + 1
      counts.set(key, count)
      if (count > 1) duplicated.set(key, Math.max(count, duplicated.get(key) ?? 0))
      const element = byKey.get(key)
      if (!element || element.addInvoked.order > completed.order) {
        unexpected.set(key, value)
        continue
      }
      element.shownBy = number
      element.lastPresent = invoked
      element.known = earliest(element.known, completed)
    }
    for (const element of elements) {
      // Elements are sorted by when they were added, so all remaining elements were added after this read.
      if (element.addInvoked.order > completed.order) break
      if (element.shownBy !== number) element.lastAbsent = invoked
    }
  }
  return { elements, duplicated, unexpected }
}

function addedElements(history: History<SetOperation>): Map<string, ElementTimes> {
  const byKey = new Map<string, ElementTimes>()
  for (const operation of history) {
    if (operation.f === 'read') continue
    const { value, outcome, completedMs, completedOrder, invokedMs, invokedOrder } = operation
    const known = outcome === 'ok' ? { atMs: completedMs, order: completedOrder } : undefined
    const element: ElementTimes = byKey.get(canonical(value)) ?? {
      value,
      addInvoked: { atMs: invokedMs, order: invokedOrder },
      shownBy: 0,
    }
    element.known = earliest(element.known, known)
    byKey.set(canonical(value), element)
  }
  return byKey
}

function earliest(a: Moment | undefined, b: Moment | undefined): Moment | undefined {
  if (!a || !b) return a ?? b
  return b.order < a.order ? b : a
}
