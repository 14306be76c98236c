import { colored, COLORS, drawPanels } from '../chart.ts'
import { formatValue } from '../load/scenario.ts'
import type { Sample } from './endurance.ts'
import type { Figure } from './report.ts'

/** Each panel has one or two named lines. */
const PANELS: Record<string, Record<string, Figure>> = {
  'Latency of a move in ms': { p99: ({ p99Ms }) => p99Ms, median: ({ medianMs }) => medianMs },
  'CPU time per move in ms': {
    Cassandra: ({ cassandraMicros, moves }) => cassandraMicros / moves / 1_000,
    server: ({ serverMicros, moves }) => serverMicros / moves / 1_000,
  },
  'MiB on disk': { 'system.paxos': ({ paxosMib }) => paxosMib, 'our tables': ({ tablesMib }) => tablesMib },
  'Disk operations per second': { writes: ({ diskWritesPerSecond }) => diskWritesPerSecond },
  'Tombstones per read (p99)': {
    'worst table': ({ tombstonesPerRead }) => Math.max(...Object.values(tombstonesPerRead)),
    matches: ({ tombstonesPerRead }) => tombstonesPerRead['matches'] ?? 0,
  },
  'Load per second': {
    moves: ({ moves }) => moves / 60,
    'new players': ({ finishedMatches }) => (2 * finishedMatches) / 60,
  },
}

export function drawChart(samples: readonly Sample[], players: number): string {
  const panels = Object.entries(PANELS).map(([title, figures]) => {
    const lines = Object.entries(figures).map(([name, figure], index) => ({
      name,
      values: samples.map(figure),
      color: index === 0 ? COLORS.blue : COLORS.gray,
    }))
    const legend = lines.map(({ name, color }) => colored(name, color)).join(', ')
    return { title: `${title}: ${legend}`, lines, tickInterval: 10 }
  })
  return drawPanels(
    `${formatValue(players, ' players')} on one server and one Cassandra node, by minute`,
    panels,
  )
}
