import { once } from 'node:events'
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads'
import { errorMessage, isError } from '../base/errors.ts'
import type { SeedRange } from '../lab/simulator/campaign.ts'
import { Progress } from './progress.ts'
import { onStopSignals } from './signals.ts'
import { SHELL_COMMAND, shellWord, tell } from './terminal.ts'

/** The same run with many seeds. Threads share them, so that the main one can show progress and react to Ctrl-C. */
export interface Campaign<Options, Result> extends SeedRange {
  readonly jobs: number
  /** A function that `module` exports under its own name: each thread imports it from there. */
  readonly runSeed: (seed: number, options: Options) => Result | Promise<Result>
  /** `import.meta.url` of that module. */
  readonly module: string
  /** Plain data: each thread gets a copy. */
  readonly options: Options
  /** Lines about a seed that failed, shown at once. */
  readonly describeFailure?: (result: Result) => readonly string[]
  /** Also shows progress where standard error is no terminal. */
  readonly logsProgress?: boolean
}

/** What one thread runs: every `step`th seed. */
interface Share {
  readonly module: string
  readonly functionName: string
  readonly options: unknown
  readonly from: number
  readonly to: number
  readonly step: number
}

interface SeedMessage<Result> {
  readonly seed: number
  readonly result: Result
}

/** The results are in the order of the seeds. They are incomplete after Ctrl-C. */
export async function runCampaign<Options, Result>(campaign: Campaign<Options, Result>) {
  const { from, seeds, describeFailure, logsProgress = false } = campaign
  const resultOf = new Map<number, Result>()
  const progress = new Progress(`of ${seeds} seeds`, { linesElsewhere: logsProgress })
  const onResult = ({ seed, result }: SeedMessage<Result>) => {
    resultOf.set(seed, result)
    const failure = describeFailure?.(result) ?? []
    if (failure.length > 0) progress.end()
    failure.forEach(tell)
    progress.show(resultOf.size / seeds)
  }
  const step = Math.min(campaign.jobs, seeds)
  const threads = Array.from({ length: step }, (_, index) =>
    startThread(campaign, { from: from + index, to: from + seeds - 1, step }, onResult),
  )
  const stop = () => threads.forEach(({ worker }) => void worker.terminate())
  const release = onStopSignals(stop, stop)
  try {
    await Promise.all(threads.map(({ ended }) => ended))
  } finally {
    release()
    stop()
    progress.end()
  }
  if (resultOf.size === 0) throw new Error('stopped before the first seed had run')
  if (resultOf.size < seeds) tell(`stopped after ${resultOf.size} of ${seeds} seeds`)
  const results = [...resultOf].toSorted(([a], [b]) => a - b).map(([, result]) => result)
  return { results, isComplete: results.length === seeds }
}

/** Says how many runs did not converge, and how to run the first of them again. */
export function tellFailedSeeds([first, ...others]: readonly number[], runs: number): void {
  if (first === undefined) return
  tell(`${1 + others.length} of ${runs} seeds did not converge; the first again: ${repeatCommand(first)}`)
}

/** What to type to run one seed again: this command without the flags about many seeds. */
export function repeatCommand(seed: number, ...more: readonly string[]): string {
  const words = process.argv.slice(2).filter((word, index, all) => {
    const isValue = /^--?(seeds?|from|jobs)$/.test(all[index - 1] ?? '')
    return !isValue && !/^--?(seeds?|from|jobs)(=|$)/.test(word)
  })
  return [SHELL_COMMAND, ...words, ...more, '--seed', String(seed)].map(shellWord).join(' ')
}

function startThread<Options, Result>(
  { module, runSeed, options }: Campaign<Options, Result>,
  range: Pick<Share, 'from' | 'to' | 'step'>,
  onResult: (message: SeedMessage<Result>) => void,
) {
  const share: Share = { module, functionName: runSeed.name, options, ...range }
  const worker = new Worker(new URL(import.meta.url), { workerData: share })
  worker.on('message', onResult)
  return { worker, ended: once(worker, 'exit') }
}

async function runShare({ module, functionName, options, from, to, step }: Share): Promise<void> {
  const { [functionName]: runSeed } = await import(module)
  for (let seed = from; seed <= to; seed += step) {
    try {
      const message: SeedMessage<unknown> = { seed, result: await runSeed(seed, options) }
      parentPort?.postMessage(message, [])
    } catch (cause) {
      const reason = isError(cause) ? (cause.stack ?? cause.message) : errorMessage(cause)
      throw new Error(`seed ${seed} broke off: ${reason}`, { cause })
    }
  }
}

// Each thread of a campaign begins with this module.
if (!isMainThread) void runShare(workerData)
