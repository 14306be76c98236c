import { Epidemic, runEpidemic } from '../../lab/simulator/epidemic/epidemic.ts'
import { collectFinalStates, MERGE_RULES, NodeStates } from '../../lab/simulator/epidemic/written-values.ts'
import { DEFAULT_OPTIONS, type EpidemicOptions } from '../../lab/simulator/epidemic/options.ts'
import type { EpidemicObserver } from '../../lab/simulator/epidemic/observer.ts'
import { type EpidemicReport, plainContent } from '../../lab/simulator/epidemic/report.ts'
import {
  formatEpidemic,
  epidemicCsv,
  outcomeLine,
  formatStates,
  traceLine,
} from '../../lab/simulator/report/epidemic/epidemic-report.ts'
import { resultHash } from '../../lab/simulator/report/result-hash.ts'
import { epidemicPage } from '../../lab/simulator/report/epidemic/epidemic-page.ts'
import { Recording } from '../../lab/simulator/report/epidemic/recording.ts'
import {
  epidemicSeedsPage,
  type SeedRow,
  seedRow,
  seedsCsv,
  formatSeeds,
} from '../../lab/simulator/report/epidemic/seeds.ts'
import { MAX_RING_NODES } from '../../base/report.ts'
import { runCampaign, reportFailedSeeds } from '../campaign.ts'
import { LineSink } from '../line-sink.ts'
import { Progress } from '../progress.ts'
import { printNotice } from '../terminal.ts'
import type { EpidemicCommand } from './epidemic-options.ts'
import { writeReport } from './output.ts'

/** Above this number of nodes, a run records only the coverage per round and not each delivery. */
const MAX_RECORDED_NODES = 20_000
/** The virtual time between updates of the progress bar. */
const SLICE_MS = 5

export async function simEpidemic(command: EpidemicCommand): Promise<number> {
  return command.seeds > 1 ? runMany(command) : runOne(command)
}

function runOne({ options: input, from: seed, writes, output }: EpidemicCommand): number {
  const options = { ...input, seed }
  const { nodes = DEFAULT_OPTIONS.nodes } = options
  const recording = new Recording(nodes <= MAX_RING_NODES)
  const sink = output.trace === undefined ? undefined : new LineSink(output.trace)
  const getContent = (broadcasts: readonly number[]) =>
    states?.getContent(broadcasts) ?? plainContent(broadcasts)
  const observers: EpidemicObserver[] = []
  if (output.html !== undefined && nodes <= MAX_RECORDED_NODES) observers.push(recording.observer)
  if (sink) observers.push({ message: (...sent) => sink.write(traceLine(epidemic, getContent, sent)) })
  // Capture a write's content at the moment its broadcast starts.
  if (writes)
    observers.push({ delivery: (_atMs, node, from, id) => void (node === from && getContent([id])) })
  const epidemic: Epidemic = new Epidemic(options, combine(observers))
  const states = writes && new NodeStates(epidemic, writes.writes, MERGE_RULES[writes.merge])
  runToEnd(epidemic)
  sink?.end()
  const report = epidemic.report()
  const finalStates = states && collectFinalStates(epidemic, states)
  const reportedOptions = { ...DEFAULT_OPTIONS, ...options }
  const status = writeReport(
    output,
    {
      level: 'epidemic',
      seed,
      options: writes ? { ...reportedOptions, writes: writes.writes, merge: writes.merge } : reportedOptions,
      ok: report.converged,
      result: { ...report, ...finalStates },
      traceHash: resultHash(report),
    },
    {
      html: (envelope) => epidemicPage(report, recording, envelope),
      text: () => `${formatEpidemic(report)}${finalStates ? formatStates(finalStates) : ''}`,
      csv: () => epidemicCsv(report),
    },
  )
  warnOfLatePartitions(options, [report])
  if (!report.converged || output.report === 'none') printNotice(`seed ${seed}: ${outcomeLine(report)}`)
  const advice = adviseOn(report, options)
  if (advice !== undefined) printNotice(`the run ${advice}`)
  return status
}

/** Says why a run did not converge, and which flag to change. The result completes a sentence about the run. */
function adviseOn(
  { converged, endedMs, drop, maxHops }: EpidemicReport,
  { durationMs = DEFAULT_OPTIONS.durationMs, ttl }: EpidemicOptions,
): string | undefined {
  if (converged) return undefined
  if (drop === 1) return 'could not converge, because the network loses every message; lower --drop'
  // The hop limit comes before the time limit, because no amount of time reaches the nodes beyond it.
  if (maxHops === ttl) return `reached the hop limit of ${ttl}; raise --ttl`
  // The gossip died out, and more time would not help.
  if (endedMs < durationMs) return undefined
  return `stopped at the time limit of ${durationMs}ms; to allow more time, raise --duration`
}

/** A run ends when it converges, which often takes only milliseconds. */
function warnOfLatePartitions({ partitions = [] }: EpidemicOptions, runs: readonly SeedRow[]): void {
  for (const { fromMs } of partitions) {
    const early = runs.find(({ convergenceMs }) => convergenceMs !== null && convergenceMs < fromMs)
    if (early)
      printNotice(
        `seed ${early.seed} converged at ${early.convergenceMs}ms, so the partition at ${fromMs}ms had no effect; start it earlier, such as at 0ms`,
      )
  }
}

/** Combines the observers. Returns undefined if there are none, so that the run can skip emitting events. */
function combine(observers: readonly EpidemicObserver[]): EpidemicObserver | undefined {
  if (observers.length === 0) return undefined
  return {
    message: (...sent) => {
      for (const observer of observers) observer.message?.(...sent)
    },
    delivery: (...arrival) => {
      for (const observer of observers) observer.delivery?.(...arrival)
    },
    membership: (...change) => {
      for (const observer of observers) observer.membership?.(...change)
    },
  }
}

/**
 * Runs the simulation to completion. If a progress bar is visible, the simulation runs in slices so that the bar can
 * update.
 */
function runToEnd(epidemic: Epidemic): void {
  if (!Progress.isVisible) {
    epidemic.advance(Infinity)
    return
  }
  const progress = new Progress('of nodes reached')
  for (let untilMs = SLICE_MS; !epidemic.isOver; untilMs = epidemic.nowMs + SLICE_MS) {
    epidemic.advance(untilMs)
    const { reached, live } = epidemic.stats()
    progress.show(reached / Math.max(1, live))
  }
  progress.end()
}

export function runSeed(seed: number, options: EpidemicOptions) {
  const report = runEpidemic({ ...options, seed })
  return { row: seedRow(report), advice: adviseOn(report, options) }
}

async function runMany({ options, from, seeds, jobs, output }: EpidemicCommand): Promise<number> {
  const campaign = { from, seeds, jobs, options, runSeed, module: import.meta.url }
  const { results, isComplete } = await runCampaign(campaign)
  const rows = results.map(({ row }) => row)
  const failed = rows.filter((row) => !row.converged).map(({ seed }) => seed)
  const status = writeReport(
    output,
    {
      level: 'epidemic',
      options: { ...DEFAULT_OPTIONS, ...options, seed: undefined, from, seeds },
      ok: isComplete && failed.length === 0,
      result: { converged: rows.length - failed.length, seeds: rows },
      traceHash: resultHash(rows),
    },
    {
      html: (envelope) => epidemicSeedsPage(rows, options, envelope),
      text: () => formatSeeds(rows),
      csv: () => seedsCsv(rows),
    },
  )
  warnOfLatePartitions(options, rows)
  reportFailedSeeds(failed, rows.length)
  for (const [advice, runs] of Map.groupBy(results, (result) => result.advice))
    if (advice !== undefined) printNotice(`${runs.length} of them ${advice}`)
  return status
}
