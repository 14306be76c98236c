import { type Site, SITES } from '../../test/support/sites/addresses.ts'
import type { PartResult } from '../part.ts'
import { median } from '../statistics.ts'

/** Long enough that processing time cannot hide a round trip. */
export const ROUND_TRIP_MS = 320

/** The maximum number of round trips per operation. */
export const TARGETS = {
  start: 2.5,
  exit: 2.9,
  resume: 1.5,
  lookup: 1.5,
  heartbeat: 1.5,
  score: 1.5,
  move: 2.5,
} as const
const REGRESSION_LIMITS: ReadonlySet<string> = new Set(['exit'])
const OPERATIONS = Object.keys(TARGETS) as (keyof typeof TARGETS)[]

export interface Sample {
  readonly operation: keyof typeof TARGETS | 'connect_to_live'
  readonly site: Site
  readonly ms: number
}

export interface Samples {
  /** New users with new sessions, with `ROUND_TRIP_MS` between all sites. */
  readonly fresh: readonly Sample[]
  /** Returning users whose sessions grow older than the TTL, with the same delay. */
  readonly aged: readonly Sample[]
  /** New users with new sessions, with realistic delays. */
  readonly realistic: readonly Sample[]
  /** Like `fresh`, but at QUORUM instead of LOCAL_QUORUM. The targets do not apply. */
  readonly quorum: readonly Sample[]
}

export function createReport({ fresh, aged, realistic, quorum }: Samples): PartResult {
  const counts = OPERATIONS.map((operation) => {
    const [freshCount, agedCount] = [roundTrips(fresh, operation), roundTrips(aged, operation)]
    // The target applies to both kinds of session.
    const count = Math.max(freshCount, agedCount)
    return { operation, freshCount, agedCount, count, passed: count <= TARGETS[operation] }
  })
  const latencies = [...OPERATIONS, 'connect_to_live' as const].map((operation) => ({
    operation,
    bySite: SITES.map((site) => {
      const samples = realistic.filter((sample) => sample.site === site)
      return [site, Math.round(medianMs(samples, operation))] as const
    }),
  }))
  return {
    markdown: [
      `| Round trips of ${ROUND_TRIP_MS} ms | New session | Session older than the TTL | Target | Result | New session at QUORUM |`,
      '|---|---|---|---|---|---|',
      ...counts.map(({ operation, freshCount, agedCount, passed }) =>
        row([
          operation,
          freshCount.toFixed(2),
          agedCount.toFixed(2),
          REGRESSION_LIMITS.has(operation) ? `Regression limit: ${TARGETS[operation]}` : TARGETS[operation],
          passed ? 'met' : 'missed',
          roundTrips(quorum, operation).toFixed(2),
        ]),
      ),
      '',
      row(['Latency with realistic delays', ...SITES]),
      '|---|---|---|---|',
      ...latencies.map(({ operation, bySite }) => row([operation, ...bySite.map(([, ms]) => `${ms} ms`)])),
    ].join('\n'),
    json: {
      round_trip_ms: ROUND_TRIP_MS,
      new_sessions: Object.fromEntries(counts.map(({ operation, freshCount }) => [operation, freshCount])),
      old_sessions: Object.fromEntries(counts.map(({ operation, agedCount }) => [operation, agedCount])),
      at_quorum: Object.fromEntries(
        OPERATIONS.map((operation) => [operation, roundTrips(quorum, operation)]),
      ),
      latency_ms: Object.fromEntries(
        latencies.map(({ operation, bySite }) => [operation, Object.fromEntries(bySite)]),
      ),
    },
    topLevelJson: {
      round_trips: Object.fromEntries(counts.map(({ operation, count }) => [operation, count])),
    },
    meetsTargets: counts.every(({ passed }) => passed),
  }
}

function roundTrips(samples: readonly Sample[], operation: Sample['operation']): number {
  return Math.round((100 * medianMs(samples, operation)) / ROUND_TRIP_MS) / 100
}

function medianMs(samples: readonly Sample[], operation: Sample['operation']): number {
  return median(samples.filter((sample) => sample.operation === operation).map(({ ms }) => ms))
}

function row(cells: readonly (string | number)[]): string {
  return `| ${cells.join(' | ')} |`
}
