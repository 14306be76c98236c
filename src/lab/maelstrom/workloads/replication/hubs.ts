/** For how many periods a hub that failed is skipped. */
export const ABSENT_PERIODS = 50

/** A node, by its index among all, and the period until which it is skipped. */
export type Absence = readonly [node: number, untilPeriod: number]

/**
 * Decides which node is the hub of a period. The role rotates over all nodes and skips those that failed in their turn.
 * Nodes exchange what they saw with every flush and batch, so all soon agree. Until then a period may have two hubs, which
 * costs messages only.
 */
export class HubRotation {
  readonly #untilPeriods: number[]

  constructor(nodes: number) {
    this.#untilPeriods = Array.from({ length: nodes }, () => 0)
  }

  /** If every node is absent, the rotation skips none. */
  hubForPeriod(period: number): number {
    const nodes = this.#untilPeriods.length
    for (let step = 0; step < nodes; step++) {
      const node = (period + step) % nodes
      if ((this.#untilPeriods[node] ?? 0) <= period) return node
    }
    return period % nodes
  }

  reportFailure(node: number, period: number): void {
    this.merge([[node, period + ABSENT_PERIODS]], period)
  }

  merge(absences: readonly Absence[], period: number): void {
    for (const [node, untilPeriod] of absences) {
      const known = this.#untilPeriods[node]
      if (known === undefined || untilPeriod <= known) continue
      this.#untilPeriods[node] = Math.min(untilPeriod, period + ABSENT_PERIODS)
    }
  }

  absencesAt(period: number): Absence[] {
    return this.#untilPeriods.flatMap((untilPeriod, node): Absence[] =>
      untilPeriod > period ? [[node, untilPeriod]] : [],
    )
  }
}

/** The wait before there is any measurement. */
const FIRST_DELAY_MS = 105
const MIN_DELAY_MS = 5
/** Timers fire a little late. */
const MARGIN_MS = 0.5
const MAX_REPORTS = 8
/** A report that exceeds the next lower one by this factor is an outlier and is ignored. */
const OUTLIER_FACTOR = 1.5

/**
 * How long a hub waits for the flushes of a period. A flush that comes later costs another batch. Each batch reports the
 * lateness of its last flush; the wait follows the greatest of the latest reports, and is longer the more they differ.
 */
export class HubDelay {
  readonly #maxMs: number
  /** Of the latest flush in this period. */
  #lateMs: number | undefined
  readonly #reports: number[] = []

  constructor(maxMs: number) {
    this.#maxMs = maxMs
  }

  /** Notes how long after the start of its period a flush arrived. */
  measure(lateMs: number): void {
    this.#lateMs = Math.max(this.#lateMs ?? 0, lateMs)
  }

  /** Returns the report that goes out with the next batch, and counts it here too. */
  takeReport(): { readonly late?: number } {
    const lateMs = this.#lateMs
    this.#lateMs = undefined
    if (lateMs === undefined) return {}
    this.addReport(lateMs)
    return { late: Math.ceil(lateMs) }
  }

  addReport(lateMs: number): void {
    this.#reports.push(lateMs)
    if (this.#reports.length > MAX_REPORTS) this.#reports.shift()
  }

  get ms(): number {
    return Math.min(this.#maxMs, Math.max(MIN_DELAY_MS, this.#expectedMs() + MARGIN_MS))
  }

  /** What remains of the wait when a flush arrives `sinceMs` after the start of its period. */
  remainingMs(sinceMs: number): number {
    return Math.min(this.ms - sinceMs, this.ms)
  }

  #expectedMs(): number {
    const reports = this.#reports.toSorted((a, b) => b - a)
    const [greatest, second = greatest] = reports
    if (greatest === undefined || second === undefined) return FIRST_DELAY_MS
    const latest = greatest > OUTLIER_FACTOR * second ? second : greatest
    const median = reports[reports.length >> 1] ?? latest
    return latest + Math.max(0, latest - median)
  }
}
