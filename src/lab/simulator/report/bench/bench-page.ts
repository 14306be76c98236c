import { USUAL_FANOUT } from '../../compare/options.ts'
import type { BenchReport } from '../../compare/run-bench.ts'
import type { Report, Stat } from '../../../../base/report.ts'
import { aboutSection, type Envelope } from '../envelope.ts'
import { grouped, percent, short } from '../format.ts'
import { benchTables, benchFindings } from './bench-text.ts'
import { benchCharts } from './bench-charts.ts'

/** The comparisons as a page: drawn, and in figures. */
export function benchPage(report: BenchReport, envelope: Envelope): Report {
  const findings = benchFindings(report)
  return {
    title: 'Gossip strategies compared',
    intro:
      'Means over many seeds. Times and memory are those of one machine; everything else follows from the seeds.',
    stats: buildStats(report),
    sections: [
      benchCharts(report),
      ...(findings.length === 0
        ? []
        : [
            {
              title: 'In words',
              parts: [{ kind: 'list', items: findings.map((text) => ({ text })) } as const],
            },
          ]),
      ...benchTables(report).map((table) => ({
        title: table.caption.split(/[:,]/)[0] ?? '',
        parts: [table],
      })),
      aboutSection(envelope),
    ],
  }
}

function buildStats({ connections, sizes, fanouts, failureDetection }: BenchReport): Stat[] {
  const usual = fanouts?.find(({ fanout }) => fanout === USUAL_FANOUT)
  const largest = failureDetection?.at(-1)
  const found = [
    connections && {
      name: `Connections, ${connections.nodes} nodes`,
      value: grouped(connections.gossip),
      note: `a full mesh has ${grouped(connections.fullMesh)}`,
    },
    usual?.push.rounds && {
      name: `Rounds with fanout ${USUAL_FANOUT}`,
      value: usual.push.rounds.mean.toFixed(1),
      note: `log_F N says ${usual.ruleOfThumb}`,
    },
    usual?.push.rounds && {
      name: `Messages with fanout ${USUAL_FANOUT}`,
      value: grouped(usual.push.messages),
      note: `${usual.push.converged} of ${usual.push.runs} converged`,
    },
    sizes && {
      name: 'Rounds',
      value: `${short(sizes.rounds.slope)} log2 N`,
      note: `fits to ${percent(sizes.rounds.r2, 1)}`,
    },
    sizes && {
      name: 'Messages',
      value: `${short(sizes.messages.slope)} N log2 N`,
      note: `fits to ${percent(sizes.messages.r2, 1)}`,
    },
    largest && {
      name: `SWIM, ${largest.nodes} nodes`,
      value: `${short(largest.swimMessages, 1)}/s`,
      note: `heartbeats to all: ${largest.heartbeats}/s per node`,
    },
  ]
  return found.filter((stat) => stat !== undefined)
}
