import { once } from 'node:events'
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads'
import { errorMessage, isError } from '../base/errors.ts'
import type { SeedRange } from '../lab/simulator/campaign.ts'
import { Progress } from './progress.ts'
import { onStopSignals } from './signals.ts'
import { printNotice, programArgs, shellLine } from './terminal.ts'

/**
 * Runs the same simulation once for each of many seeds. Worker threads do the work, so that the main thread can show
 * progress and handle Ctrl-C.
 */
export interface Campaign<Options, Result> extends SeedRange {
  readonly jobs: number
  /** Runs one seed. `module` must export this function, because each worker imports it by name. */
  readonly runSeed: (seed: number, options: Options) => Result | Promise<Result>
  /** The `import.meta.url` of the module that exports `runSeed`. */
  readonly module: string
  /** The options must be cloneable, because each worker gets a copy. */
  readonly options: Options
  /** Formats a failed seed's result. The lines are printed as soon as the seed fails. */
  readonly describeFailure?: (result: Result) => readonly string[]
  /** Logs progress even if standard error is not a terminal. */
  readonly logsProgress?: boolean
}

/** A worker runs every `step`th seed between `from` and `to`. */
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

/** Returns the results sorted by seed. After Ctrl-C, some results are missing. */
export async function runCampaign<Options, Result>(campaign: Campaign<Options, Result>) {
  const { from, seeds, module, runSeed, options, describeFailure, logsProgress = false } = campaign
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
  const workers = Array.from({ length: step }, (_, index) => {
    const range = { from: from + index, to: from + seeds - 1, step }
    const task: WorkerTask = { module, functionName: runSeed.name, options, ...range }
    return new Worker(new URL(import.meta.url), { workerData: task }).on('message', onResult)
  })
  const stop = () => workers.forEach((worker) => void worker.terminate())
  const release = onStopSignals(stop, stop)
  try {
    await Promise.all(workers.map((worker) => once(worker, 'exit')))
  } finally {
    release()
    stop()
    progress.end()
  }
  if (resultsBySeed.size === 0) throw new Error('interrupted before any seed finished')
  if (resultsBySeed.size < seeds) printNotice(`stopped after ${resultsBySeed.size} of ${seeds} seeds`)
  const results = [...resultsBySeed].toSorted(([a], [b]) => a - b).map(([, result]) => result)
  return { results, isComplete: results.length === seeds }
}

/** Prints the number of seeds that did not converge, and a command that reproduces the first failure. */
export function reportFailedSeeds([first, ...others]: readonly number[], runs: number): void {
  if (first === undefined) return
  printNotice(
    `${1 + others.length} of ${runs} seeds did not converge; to reproduce the first failure, run: ${repeatCommand(first)}`,
  )
}

/** Returns the current command line, modified so that it runs only the given seed. */
export function repeatCommand(
  seed: number,
  more: readonly string[] = [],
  program: readonly string[] = programArgs(),
): string {
  const args = process.argv.slice(2).filter((arg, index, all) => {
    const isValue = /^--?(seeds?|from|jobs)$/.test(all[index - 1] ?? '')
    return !isValue && !/^--?(seeds?|from|jobs)(=|$)/.test(arg)
  })
  return shellLine([...program, ...args, ...more, '--seed', String(seed)])
}

async function runWorkerTask({ module, functionName, options, from, to, step }: WorkerTask): Promise<void> {
  const { [functionName]: runSeed } = await import(module)
  for (let seed = from; seed <= to; seed += step) {
    try {
      const message: SeedMessage<unknown> = { seed, result: await runSeed(seed, options) }
      parentPort?.postMessage(message, [])
    } catch (cause) {
      const reason = isError(cause) ? (cause.stack ?? cause.message) : errorMessage(cause)
      throw new Error(`seed ${seed} crashed: ${reason}`, { cause })
    }
  }
}

// This module is also the entry point of the worker threads.
if (!isMainThread) void runWorkerTask(workerData)
