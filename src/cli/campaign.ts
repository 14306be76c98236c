import { once } from 'node:events'
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads'
import { errorMessage, isError } from '../base/errors.ts'
import type { SeedRange } from '../lab/simulator/campaign.ts'
import { Progress } from './progress.ts'
import { onStopSignals } from './signals.ts'
import { SHELL_COMMAND, shellQuote, printNotice } from './terminal.ts'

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
interface WorkerTask {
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
  const resultsBySeed = new Map<number, Result>()
  const progress = new Progress(`of ${seeds} seeds`, { logWhenNotTty: logsProgress })
  const onResult = ({ seed, result }: SeedMessage<Result>) => {
    resultsBySeed.set(seed, result)
    const failure = describeFailure?.(result) ?? []
    if (failure.length > 0) progress.end()
    failure.forEach(printNotice)
    progress.show(resultsBySeed.size / seeds)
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
  if (resultsBySeed.size === 0) throw new Error('stopped before the first seed had run')
  if (resultsBySeed.size < seeds) printNotice(`stopped after ${resultsBySeed.size} of ${seeds} seeds`)
  const results = [...resultsBySeed].toSorted(([a], [b]) => a - b).map(([, result]) => result)
  return { results, isComplete: results.length === seeds }
}

/** Says how many runs did not converge, and how to run the first of them again. */
export function reportFailedSeeds([first, ...others]: readonly number[], runs: number): void {
  if (first === undefined) return
  printNotice(
    `${1 + others.length} of ${runs} seeds did not converge; the first again: ${repeatCommand(first)}`,
  )
}

/** What to type to run one seed again: this command without the flags about many seeds. */
export function repeatCommand(seed: number, ...more: readonly string[]): string {
  const args = process.argv.slice(2).filter((arg, index, all) => {
    const isValue = /^--?(seeds?|from|jobs)$/.test(all[index - 1] ?? '')
    return !isValue && !/^--?(seeds?|from|jobs)(=|$)/.test(arg)
  })
  return [SHELL_COMMAND, ...args, ...more, '--seed', String(seed)].map(shellQuote).join(' ')
}

function startThread<Options, Result>(
  { module, runSeed, options }: Campaign<Options, Result>,
  range: Pick<WorkerTask, 'from' | 'to' | 'step'>,
  onResult: (message: SeedMessage<Result>) => void,
) {
  const task: WorkerTask = { module, functionName: runSeed.name, options, ...range }
  const worker = new Worker(new URL(import.meta.url), { workerData: task })
  worker.on('message', onResult)
  return { worker, ended: once(worker, 'exit') }
}

async function runWorkerTask({ module, functionName, options, from, to, step }: WorkerTask): Promise<void> {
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
if (!isMainThread) void runWorkerTask(workerData)
