import { spawnSync } from 'node:child_process'
import { version } from '../../platform/version.ts'
import type { CheckedSeed, FailedSeed } from '../../lab/simulator/campaign.ts'
import { type Campaign, repeatCommand, runCampaign } from '../campaign.ts'
import { LineSink, BrokenPipeError } from '../line-sink.ts'
import { EXIT_FAILED, EXIT_OK, printNotice } from '../terminal.ts'
import type { CheckOptions } from './check-options.ts'
import { writeReport } from './output.ts'

export interface CheckedLevel<Options, Report, Summary> {
  readonly name: string
  /** The command that runs this level, without its arguments. The default is the CLI. */
  readonly program?: readonly string[]
  readonly module: string
  readonly checkSeed: Campaign<Options, CheckedSeed<Report>>['runSeed']
  readonly summarize: (checked: ReadonlyArray<CheckedSeed<Report>>) => Summary
  /**
   * Returns the kinds of fault that never occurred. The list is empty if there were too few seeds to expect every kind.
   */
  readonly missedFaults: (summary: Summary) => readonly string[]
  readonly summaryLines: (summary: Summary, elapsedSeconds: number) => readonly string[]
  readonly runWithTrace: (show: (line: string) => void) => TracedRun | Promise<TracedRun>
}

interface TracedRun extends Pick<FailedSeed, 'violations'> {
  readonly traceHash: string
}

const MAX_LISTED_VIOLATIONS = 5

export async function runCheckedSeeds<Options extends CheckOptions, Report, Summary extends object>(
  options: Options,
  level: CheckedLevel<Options, Report, Summary>,
): Promise<number> {
  if (options.trace !== undefined) return showTrace(options.from, options.trace, level)
  const { jobs, json, ...reported } = options
  const { from, seeds, once } = options
  const startMs = performance.now()
  const { results, isComplete } = await runCampaign({
    from,
    seeds,
    jobs,
    options,
    module: level.module,
    runSeed: level.checkSeed,
    describeFailure: (checked) => (json ? [] : failureLines(checked, level.program)),
  })
  const summary = level.summarize(results)
  const missed = level.missedFaults(summary)
  const failed = results.filter(({ violations }) => violations.length > 0).length
  const lines = () => [
    `seeds ${from} to ${from + seeds - 1}${isComplete ? '' : `, stopped after ${results.length}`}: ${failed} with violations, ${results.length - failed} clean${once ? '' : ', each run twice to check determinism'}`,
    ...level.summaryLines(summary, (performance.now() - startMs) / 1000),
    ...(missed.length === 0
      ? []
      : [`faults that never occurred in ${results.length} seeds: ${missed.join(', ')}`]),
  ]
  return writeReport(
    { report: json ? 'json' : 'text' },
    {
      level: level.name,
      options: reported,
      ok: isComplete && missed.length + failed === 0,
      result: summary,
    },
    { text: () => `${lines().join('\n')}\n` },
  )
}

/**
 * Prints one seed's trace. If the pipe closes, the process exits immediately. Throwing instead would make the
 * simulation report the error as an invariant violation.
 */
async function showTrace(
  seed: number,
  file: string,
  { runWithTrace, program }: Pick<CheckedLevel<unknown, unknown, unknown>, 'runWithTrace' | 'program'>,
): Promise<number> {
  const sink = new LineSink(file)
  const orExit = (write: () => void) => {
    try {
      write()
    } catch (error) {
      if (error instanceof BrokenPipeError) process.exit(EXIT_OK)
      throw error
    }
  }
  const { violations, traceHash } = await runWithTrace((line) => orExit(() => sink.write(`${line}\n`)))
  orExit(() => sink.end())
  failureLines({ seed, violations }, program).forEach(printNotice)
  printNotice(`seed ${seed}: trace ${traceHash}`)
  return violations.length === 0 ? EXIT_OK : EXIT_FAILED
}

function failureLines({ seed, violations }: FailedSeed, program: readonly string[] | undefined): string[] {
  if (violations.length === 0) return []
  const more = violations.length - MAX_LISTED_VIOLATIONS
  return [
    `seed ${seed} fails at ${sourceVersion()}; to reproduce: ${repeatCommand(seed, [], program)}`,
    ...violations.slice(0, MAX_LISTED_VIOLATIONS).map(({ rule, detail }) => `  ${rule}: ${detail}`),
    ...(more > 0 ? [`  and ${more} more`] : []),
  ]
}

/** Returns the current Git commit, or the package version outside a Git checkout. */
function sourceVersion(): string {
  const { stdout, status } = spawnSync('git', ['describe', '--always', '--dirty', '--abbrev=12'], {
    cwd: import.meta.dirname,
    encoding: 'utf8',
  })
  return status === 0 ? `commit ${stdout.trim()}` : `version ${version()}`
}
