import { assertNever } from '../../../../base/errors.ts'
import type { Epidemic } from '../../epidemic/epidemic.ts'
import type { EpidemicObserver } from '../../epidemic/observer.ts'
import { DEFAULT_OPTIONS, type Latency } from '../../epidemic/options.ts'
import { type EpidemicReport, messageName, type NodeContent, plainContent } from '../../epidemic/report.ts'
import type { FinalStates } from '../../epidemic/written-values.ts'
import { nodeName } from '../../world/schedule.ts'
import { payloadFields } from '../envelope.ts'
import { csv, percent, short } from '../format.ts'

/** Formats the text report for a run. */
export function formatEpidemic(report: EpidemicReport): string {
  return `${[...header(report), '', ...progress(report), '', ...statistics(report)].join('\n')}\n`
}

/** Formats the distinct final states of the live nodes, for runs with writes. */
export function formatStates({ states, agree }: FinalStates): string {
  const lines = states.map(
    ({ state, nodes }) => `  ${nodes} ${nodes === 1 ? 'node has' : 'nodes have'} ${JSON.stringify(state)}`,
  )
  return `${[`States: ${agree ? 'identical on all live nodes' : 'different'}`, ...lines].join('\n')}\n`
}

export function outcomeLine(report: EpidemicReport): string {
  return `${report.converged ? 'converged' : 'not converged'}: ${outcomeDetail(report)}`
}

export function outcomeDetail(report: EpidemicReport): string {
  const { converged, rounds, convergenceMs, reached, live, endedMs } = report
  if (converged)
    return `after ${short(rounds ?? 0)} ${rounds === 1 ? 'round' : 'rounds'}, ${short(convergenceMs ?? 0, 0)}ms`
  const what = broadcastCount(report) > 1 ? 'all messages' : 'the message'
  const nodes = `${reached} of ${live} live ${live === 1 ? 'node' : 'nodes'}`
  return `${nodes} ${reached === 1 ? 'has' : 'have'} ${what} after ${short(endedMs, 0)}ms`
}

export function broadcastCount({
  broadcasts,
  broadcastsLeftOut,
}: Pick<EpidemicReport, 'broadcasts' | 'broadcastsLeftOut'>): number {
  return broadcasts.length + broadcastsLeftOut
}

function header({ nodes, fanout, latency, drop, strategy, topology }: EpidemicReport): string[] {
  return [
    '=== Gossip Network Simulation ===',
    `Nodes: ${nodes}`,
    `Fanout: ${fanout}`,
    `Latency: ${describeLatency(latency)}`,
    `Drop rate: ${percent(drop, 2)}`,
    ...(strategy === DEFAULT_OPTIONS.strategy ? [] : [`Strategy: ${strategy}`]),
    ...(topology === DEFAULT_OPTIONS.topology ? [] : [`Topology: ${topology}`]),
  ]
}

function progress(report: EpidemicReport): string[] {
  const origin = nodeName(report.broadcasts[0]?.origin ?? 0)
  const count = broadcastCount(report)
  const [begins, has] =
    count > 1
      ? [`Initiating ${count} broadcasts, the first from ${origin}...`, 'have a message on average']
      : [`Initiating broadcast from ${origin}...`, 'have the message']
  // Scripts parse these lines, so the word "nodes" cannot change. To avoid printing "1 nodes", skip the rounds in which
  // only the origin has the message. A run with a single node still needs its line, which says that it converged.
  const rounds = roundLines(report).filter(({ nodes, isLast }) => nodes !== 1 || (isLast && report.converged))
  const lines = rounds.map(({ round, nodes, isLast }) => {
    const end = isLast && report.converged ? ' (CONVERGED)' : ''
    return `Round ${round}: ${short(nodes)} nodes ${has}${end}`
  })
  const missed = report.converged ? [] : [`NOT CONVERGED: ${outcomeDetail(report)}`]
  return [begins, ...lines, ...missed]
}

function statistics(report: EpidemicReport): string[] {
  const { totalMessages, droppedMessages, convergenceMs, averageHops, duplicates, undeliverable } = report
  return [
    'Statistics:',
    `Total messages: ${totalMessages}`,
    `Dropped messages: ${droppedMessages}`,
    `Convergence time: ${convergenceMs === null ? 'never' : `${short(convergenceMs, 0)}ms`}`,
    `Average hops: ${averageHops.toFixed(1)}`,
    `Duplicates: ${duplicates}`,
    ...(undeliverable > 0 ? [`Undeliverable messages: ${undeliverable}`] : []),
    ...roundsCompared(report),
    `Seed: ${report.seed}`,
  ]
}

/** Returns the mean number of rounds that a broadcast took to reach all nodes, or null if the run did not converge. */
export function roundsPerBroadcast({ rounds: inAll, roundMs, broadcasts }: EpidemicReport): number | null {
  if (broadcasts.length === 1 || inAll === null) return inAll
  const each = broadcasts.map(({ convergenceMs }) => Math.ceil((convergenceMs ?? 0) / roundMs))
  return each.reduce((sum, one) => sum + one, 0) / each.length
}

function roundsCompared(report: EpidemicReport): string[] {
  const { predicted } = report
  const measured = roundsPerBroadcast(report)
  const mean = broadcastCount(report) > 1 ? ' on average' : ''
  const found = `measured: ${measured === null ? 'never' : `${short(measured, 1)}${mean}`}`
  if (!predicted) return [`Predicted rounds: none for this strategy, topology or partition; ${found}`]
  const { rounds: count, formula, ruleOfThumb } = predicted
  const estimate = ruleOfThumb === null ? '' : `; rule of thumb log_F n: ${short(ruleOfThumb, 1)}`
  return [`Predicted rounds: ${short(count, 1)} (${formula}${estimate}), ${found}`]
}

/** If a run has more rounds than this, as a chain does, the report shows only every n-th round. */
const MAX_LINES = 60

/**
 * Returns the cumulative number of informed nodes after each round, up to convergence. If there are several broadcasts,
 * the result is their average.
 */
export function roundLines({ coverageByRound, rounds, reached }: EpidemicReport) {
  const last = Math.max(1, Math.ceil(rounds ?? coverageByRound.length))
  const lines = []
  let nodes = 0
  for (let round = 1; round <= last; round++) {
    nodes = Math.max(nodes, coverageByRound[round - 1] ?? nodes)
    if (round === last && rounds !== null) nodes = Math.max(nodes, reached)
    lines.push({ round, nodes, isLast: round === last })
  }
  if (lines.length <= MAX_LINES) return lines
  const every = Math.ceil(lines.length / MAX_LINES)
  return lines.filter(({ round, isLast }) => round % every === 0 || isLast)
}

export function describeLatency(latency: Latency): string {
  switch (latency.kind) {
    case 'constant':
      return `${short(latency.ms)}ms`
    case 'uniform':
      return `${short(latency.fromMs)}-${short(latency.toMs)}ms`
    case 'exponential':
      return `exponential, mean ${short(latency.meanMs)}ms`
    case 'log-normal':
      return `log-normal, median ${short(latency.medianMs)}ms`
    case 'regions':
      return 'measured between cloud regions'
    default:
      return assertNever(latency)
  }
}

const CSV_COLUMNS = {
  round: 'round',
  until_ms: 'untilMs',
  nodes_reached: 'reached',
  messages: 'messages',
  duplicates: 'duplicates',
} as const

export function epidemicCsv(report: EpidemicReport): string {
  const rows = report.messagesByRound.map((messages, index) => ({
    round: index + 1,
    untilMs: (index + 1) * report.roundMs,
    reached: report.coverageByRound[index],
    messages,
    duplicates: report.duplicatesByRound[index],
  }))
  return csv(CSV_COLUMNS, rows)
}

type Sent = Parameters<NonNullable<EpidemicObserver['message']>>

/**
 * Formats a sent message as a trace line. `messageId` is null if the message covers several broadcasts. For a broadcast
 * or update, the payload is the message's content. For a ping or ack, it is the sender's state.
 */
export function traceLine(
  epidemic: Epidemic,
  getContent: (broadcasts: readonly number[]) => NodeContent,
  [atMs, from, to, broadcast, type, hops, dropped, , carried]: Sent,
): string {
  const one = broadcast < 0 ? undefined : [broadcast]
  const isContent = type === 'update' || type === 'broadcast'
  const payload = isContent
    ? getContent(one ?? carried)
    : plainContent(one ?? epidemic.broadcastsKnownTo(from))
  return `${JSON.stringify({
    timestamp: atMs,
    from: nodeName(from),
    to: nodeName(to),
    messageId: one ? messageName(broadcast) : null,
    type,
    hops,
    dropped,
    ...payloadFields(payload),
  })}\n`
}
