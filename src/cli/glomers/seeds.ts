import { errorMessage } from '../../base/errors.ts'
import { quantiles, type Validity, worst } from '../../lab/maelstrom/bench/checkers/verdict.ts'
import { LOAD_KINDS } from '../../lab/maelstrom/bench/load/loads.ts'
import { stableLatencies } from '../../lab/maelstrom/bench/presets/metrics.ts'
import { figure, listReasons, formatValidity } from '../../lab/maelstrom/bench/report/run-text.ts'
import { runInProcess } from '../../lab/maelstrom/bench/run/in-process.ts'
import type { RunOptions } from '../../lab/maelstrom/bench/run/run-options.ts'
import { findVariant } from '../../lab/maelstrom/workloads/workloads.ts'
import { repeatCommand, runCampaign } from '../campaign.ts'
import { writeAll } from '../line-sink.ts'
import type { RunCommand } from './options.ts'

interface SeedOptions {
  readonly variant: string
  readonly options: RunOptions
}

export async function runSeeds({ options, nodes, seeds, jobs, json }: RunCommand): Promise<Validity> {
  const variant = nodes.kind === 'variant' ? nodes.name : ''
  const { results, isComplete } = await runCampaign({
    from: options.seed,
    seeds,
    jobs,
    runSeed,
    module: import.meta.url,
    options: { variant, options },
    logsProgress: true,
    describeFailure: ({ seed, valid, why }: SeedOutcome) =>
      valid === true
        ? []
        : [
            `seed ${seed}: ${formatValidity(valid)}: ${why}; to reproduce: ${repeatCommand(seed, ['--in-process'])}`,
          ],
  })
  const valid = worst(results.map((outcome) => outcome.valid))
  writeAll(json ? `${JSON.stringify({ valid, seeds: results }, null, 2)}\n` : summary(results))
  return isComplete ? valid : false
}

type SeedOutcome = Awaited<ReturnType<typeof runSeed>>

export async function runSeed(seed: number, { variant, options }: SeedOptions) {
  try {
    const load = LOAD_KINDS.get(options.workload)
    const found = findVariant(options.workload, variant)
    if (!load || !found.ok) throw new Error(`no built-in variant for ${options.workload}`)
    const { result } = runInProcess({ ...options, seed, keepJournal: false }, load, await found.load())
    return {
      seed,
      valid: result.valid,
      why: listReasons(result).join('; '),
      msgsPerOp: result.net.servers['msgs-per-op'],
      maxLatency: stableLatencies(result)?.['1'] ?? null,
    }
  } catch (error) {
    return { seed, valid: false as const, why: errorMessage(error), msgsPerOp: null, maxLatency: null }
  }
}

function summary(outcomes: readonly SeedOutcome[]): string {
  const count = (valid: Validity) => outcomes.filter((outcome) => outcome.valid === valid).length
  const lines = [
    `${outcomes.length} seeds: ${count(true)} valid, ${count('unknown')} unknown, ${count(false)} invalid`,
    spread(
      'messages between servers per operation',
      outcomes.map(({ msgsPerOp }) => msgsPerOp),
    ),
    spread(
      'maximum stable latency, ms',
      outcomes.map(({ maxLatency }) => maxLatency),
    ),
  ]
  return `${lines.filter(Boolean).join('\n')}\n`
}

function spread(name: string, values: readonly (number | null)[]): string {
  const found = quantiles(values.filter((value) => value !== null))
  if (!found) return ''
  const [min, median, max] = [found['0'] ?? 0, found['0.5'] ?? 0, found['1'] ?? 0].map(figure)
  return `${name}: min ${min}, median ${median}, max ${max}`
}
