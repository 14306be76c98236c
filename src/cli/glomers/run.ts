import {
  accessSync,
  constants,
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { errorMessage } from '../../base/errors.ts'
import type { RunProgress } from '../../lab/maelstrom/bench/run/bench-run.ts'
import type { FinishedRun } from '../../lab/maelstrom/bench/report/evaluate-run.ts'
import { type NodeCommand, runProcesses } from '../../lab/maelstrom/bench/run/processes.ts'
import { runInProcess } from '../../lab/maelstrom/bench/run/in-process.ts'
import { formatValidity } from '../../lab/maelstrom/bench/report/run-text.ts'
import { NODE_LOGS, storeRun } from '../../lab/maelstrom/bench/report/store-run.ts'
import type { Progress } from '../progress.ts'
import { isOtherProcess, onStopSignals } from '../signals.ts'
import { ENTRY } from '../terminal.ts'
import type { Nodes, RunCommand } from './options.ts'

/** The size limit for each file in a temporary folder. The logs of all nodes count as one file. */
const MAX_TEMPORARY_BYTES = 5_000_000

export const KEPT_TEMPORARY_FOLDERS = 5
const TEMPORARY_PREFIX = 'gamemesh-glomers-'
const MAX_TITLE_LENGTH = 40

export interface StoredRun extends FinishedRun {
  /** The folder that contains the run's files. Null if the run passed and `--out` was not set. */
  readonly folder: string | null
}

type OnProgress = (progress: RunProgress) => void

export interface Watcher {
  readonly onProgress: OnProgress
  /** Receives each line that a node writes to standard error. */
  readonly onLog: (line: string) => void
}

/** Shows a run's progress on one line. `part` is the run's position in a series of runs. */
export function createWatcher(progress: Progress, title: string, part = { index: 0, of: 1 }): Watcher {
  return {
    onProgress: ({ share, phase }) => progress.show((part.index + share) / part.of, `${title}: ${phase}`),
    onLog: (line) => {
      progress.end()
      process.stderr.write(`${line}\n`)
    },
  }
}

/**
 * Runs one test, either in virtual time or with real processes. The run's files are saved if `--out` is set or if the
 * test does not pass.
 */
export async function runOnce(command: RunCommand, stop: AbortSignal, watcher: Watcher): Promise<StoredRun> {
  const outFolder = command.out === undefined ? undefined : prepareFolder(command.out)
  if (command.inProcess) {
    const run = await virtualRun(command, watcher.onProgress)
    if (outFolder === undefined && run.result.valid === true) return { ...run, folder: null }
    return store(outFolder ?? temporaryFolder(command.title), command, run)
  }
  const folder = outFolder ?? temporaryFolder(command.title)
  const run = await realRun(command, folder, stop, watcher)
  if (outFolder !== undefined || run.result.valid !== true) return store(folder, command, run)
  rmSync(folder, { recursive: true, force: true })
  return { ...run, folder: null }
}

/**
 * Saves a run's files. If saving fails, the error includes the verdict, so that the result of a long run is not lost.
 */
function store(folder: string, { title, limits, out }: RunCommand, run: FinishedRun): StoredRun {
  try {
    storeRun(folder, title, run, limits, out === undefined ? MAX_TEMPORARY_BYTES : Infinity)
    if (out === undefined) removeOldFolders()
  } catch (error) {
    const verdict = formatValidity(run.result.valid)
    throw new Error(
      `verdict: ${verdict}, but the files could not be saved in ${folder}: ${errorMessage(error)}`,
      {
        cause: error,
      },
    )
  }
  return { ...run, folder }
}

/**
 * Runs a test in virtual time. Update visibility is measured in a second run with the same seed, because polling the
 * nodes would skew the first run's statistics.
 */
async function virtualRun(
  { options, load, nodes, probeMs }: RunCommand,
  onProgress: OnProgress,
): Promise<FinishedRun> {
  if (nodes.kind === 'bin') throw new Error('an executable cannot run in virtual time')
  const program = await nodes.load()
  const runs = probeMs === 0 ? 1 : 2
  const progressForRun =
    (done: number): OnProgress =>
    ({ share, phase }) =>
      onProgress({ share: (done + share) / runs, phase })
  const run = runInProcess(options, load, program, progressForRun(0))
  if (probeMs === 0) return run
  const probed = runInProcess({ ...options, probeMs, keepJournal: false }, load, program, progressForRun(1))
  return { ...run, result: { ...run.result, visibility: probed.result.visibility } }
}

/**
 * Runs `work`, and stops the node processes gracefully if a signal arrives. A run in virtual time keeps the default
 * signal handling, because it blocks the event loop and a handler could not run.
 */
export async function runUntilSignal<T>(
  inProcess: boolean,
  work: (stop: AbortSignal) => Promise<T>,
): Promise<T> {
  const stop = new AbortController()
  if (inProcess) return work(stop.signal)
  const release = onStopSignals(
    () => stop.abort(),
    () => undefined,
  )
  // Stop the nodes when the terminal closes. They do not receive SIGHUP themselves, because each node has its own
  // process group.
  const onHangup = () => stop.abort()
  process.on('SIGHUP', onHangup)
  try {
    return await work(stop.signal)
  } finally {
    release()
    process.off('SIGHUP', onHangup)
  }
}

async function realRun(
  { options, load, nodes, probeMs, logStderr, out }: RunCommand,
  folder: string,
  stop: AbortSignal,
  { onProgress, onLog }: Watcher,
): Promise<FinishedRun> {
  const logs = join(folder, NODE_LOGS)
  try {
    return await runProcesses({
      options: { ...options, probeMs },
      kind: load,
      command: nodeCommand(nodes, options.workload),
      logs: {
        folder: logs,
        maxBytes: out === undefined ? MAX_TEMPORARY_BYTES / options.nodeCount : Infinity,
        ...(logStderr && { onLine: onLog }),
      },
      signal: stop,
      onProgress,
    })
  } catch (error) {
    if (out === undefined) removeOldFolders()
    if (existsSync(logs) && readdirSync(logs).length > 0)
      throw new Error(`${errorMessage(error)}\nnode logs: ${logs}`, {
        cause: error,
      })
    if (out === undefined) rmSync(folder, { recursive: true, force: true })
    throw error
  }
}

function nodeCommand(nodes: Nodes, workload: string): NodeCommand {
  if (nodes.kind === 'bin') return { file: resolveExecutable(nodes.file), args: nodes.args }
  return { file: process.execPath, args: [ENTRY, 'maelstrom', workload, '--variant', nodes.name] }
}

/** Resolves an executable. Searches the working directory before the PATH, so that `./` is optional. */
function resolveExecutable(file: string): string {
  return existsSync(file) ? resolve(file) : file
}

/** Checks that the `--out` folder is writable. The check happens before the run, so that the results are not lost. */
function prepareFolder(folder: string): string {
  try {
    mkdirSync(folder, { recursive: true })
    accessSync(folder, constants.W_OK)
  } catch (error) {
    throw new Error(`cannot write to the output folder: ${errorMessage(error)}`, { cause: error })
  }
  return folder
}

/** Creates a temporary output folder, for use when `--out` is not set. */
export function temporaryFolder(title: string, parent = tmpdir()): string {
  const name = title.replaceAll(/[^\w.-]+/g, '-').slice(0, MAX_TITLE_LENGTH)
  // The PID in the name lets other runs check whether the folder is still in use.
  return mkdtempSync(join(parent, `${TEMPORARY_PREFIX}${process.pid}-${name}-`))
}

/** Deletes this user's old temporary folders, and keeps the most recent few. */
export function removeOldFolders(parent = tmpdir()): void {
  const finished = readdirSync(parent).flatMap((name) => {
    const path = join(parent, name)
    const [, pid] = name.startsWith(TEMPORARY_PREFIX)
      ? name.slice(TEMPORARY_PREFIX.length - 1).split('-')
      : []
    const stats = pid === undefined ? undefined : lstatSync(path, { throwIfNoEntry: false })
    if (!stats?.isDirectory() || isOtherProcess(Number(pid))) return []
    // Windows has no user IDs, but gives each user a separate temporary folder.
    if (process.getuid && stats.uid !== process.getuid()) return []
    return [{ path, changedMs: stats.mtimeMs }]
  })
  const old = finished.toSorted((a, b) => b.changedMs - a.changedMs).slice(KEPT_TEMPORARY_FOLDERS)
  for (const { path } of old) rmSync(path, { recursive: true, force: true })
}
