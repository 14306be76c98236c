import { join } from 'node:path'
import { errorMessage } from '../../base/errors.ts'
import { type Validity, worst } from '../../lab/maelstrom/bench/checkers/verdict.ts'
import { limitReports, formatLimits, formatTarget } from '../../lab/maelstrom/bench/presets/metrics.ts'
import { type Preset, type PresetSolution, PRESETS } from '../../lab/maelstrom/bench/presets/presets.ts'
import { type AllRow, allTable } from '../../lab/maelstrom/bench/report/all-table.ts'
import { formatRun, formatValidity } from '../../lab/maelstrom/bench/report/run-text.ts'
import { flagLines, isHelpRequested, runWithHelp } from '../flags.ts'
import { BrokenPipeError, writeAll } from '../line-sink.ts'
import { Progress } from '../progress.ts'
import { EXIT_FAILED, EXIT_OK, printNotice } from '../terminal.ts'
import { workloadList } from './maelstrom.ts'
import {
  type AllCommand,
  FLAG_GROUPS,
  GLOMERS,
  type GlomersCommand,
  readGlomersCommand,
  type RunCommand,
} from './options.ts'
import { KEPT_TEMPORARY_FOLDERS, runOnce, runUntilSignal, createWatcher } from './run.ts'
import { runSeeds } from './seeds.ts'

/**
 * An inconclusive run has the same exit status as a usage error, because neither result shows whether the node is
 * correct.
 */
const EXIT_UNKNOWN = 2

/** `gamemesh glomers`: a test bench for nodes that speak the Maelstrom protocol. */
export async function glomers(argv: readonly string[]): Promise<number> {
  if (isHelpRequested(argv)) return run({ what: 'help' })
  return runWithHelp(GLOMERS, argv, () => run(readGlomersCommand(argv)))
}

async function run(command: GlomersCommand): Promise<number> {
  switch (command.what) {
    case 'help':
      show(glomersHelp())
      return EXIT_OK
    case 'list':
      show(glomersList())
      return EXIT_OK
    case 'all':
      return exitStatus(await runUntilSignal(command.inProcess, (stop) => runAll(command, stop)))
    default:
      return exitStatus(await (command.seeds > 1 ? runSeeds(command) : runOne(command)))
  }
}

/**
 * Prints to standard output. A closed pipe, as with `| head`, is ignored so that the exit status still reflects the
 * result.
 */
function show(text: string): void {
  try {
    writeAll(text)
  } catch (error) {
    if (!(error instanceof BrokenPipeError)) throw error
  }
}

function exitStatus(valid: Validity): number {
  if (valid === 'unknown') return EXIT_UNKNOWN
  return valid ? EXIT_OK : EXIT_FAILED
}

async function runOne(command: RunCommand): Promise<Validity> {
  const { title, inProcess, limits, json } = command
  const progress = new Progress(title, { logWhenNotTty: true })
  const { result, folder } = await runUntilSignal(inProcess, (stop) =>
    runOnce(command, stop, createWatcher(progress, title)),
  ).finally(() => progress.end())
  show(
    json
      ? `${JSON.stringify({ ...result, limits: limitReports(limits, result), folder }, null, 2)}\n`
      : `${formatRun(result, limits)}${describeFolder(command, folder)}\n`,
  )
  return result.valid
}

function describeFolder({ out }: RunCommand, folder: string | null): string {
  if (folder === null)
    return 'no files were saved; add --out FOLDER to save the history, the messages and a timeline'
  const until = ` (deleted after ${KEPT_TEMPORARY_FOLDERS} more failed runs)`
  return `history, messages and timeline: ${folder}${out === undefined ? until : ''}`
}

async function runAll({ runs, json }: AllCommand, stop: AbortSignal): Promise<Validity> {
  const rows: AllRow[] = []
  const progress = new Progress('', { logWhenNotTty: true })
  for (const [index, { preset, solution, command }] of runs.entries()) {
    if (stop.aborted) break
    const name = `challenge ${command.title}`
    if (!Progress.isVisible) printNotice(`${name} (run ${index + 1} of ${runs.length})`)
    const watcher = createWatcher(progress, name, { index, of: runs.length })
    const out = command.out === undefined ? undefined : join(command.out, folderName(preset, solution))
    try {
      const { result, folder } = await runOnce({ ...command, out }, stop, watcher)
      rows.push({ preset, solution, result })
      if (result.valid !== true) {
        progress.end()
        printNotice(`${name}: ${formatValidity(result.valid)}; files saved in ${folder}`)
      }
    } catch (error) {
      progress.end()
      printNotice(`${name}: ${errorMessage(error)}`)
      rows.push({ preset, solution, result: errorMessage(error) })
    }
  }
  progress.end()
  show(json ? `${JSON.stringify(rows, null, 2)}\n` : allTable(rows))
  return stop.aborted
    ? false
    : worst(rows.map(({ result }) => (typeof result === 'string' ? false : result.valid)))
}

function folderName({ name }: Preset, { variant, withoutPartitions }: PresetSolution): string {
  return `${name}-${variant}${withoutPartitions ? '-no-partitions' : ''}`
}

export function glomersHelp(): string {
  return `Tests a node against the six Gossip Glomers distributed-systems challenges. The test bench starts one process per
node, simulates the clients and the network, injects latency and partitions, and checks the responses. Nodes
exchange JSON lines in the Maelstrom protocol.

Usage:
  gamemesh glomers <challenge> [flags]        run a challenge with its standard settings:
                                              ${PRESETS.map(({ name }) => name).join(', ')}
  gamemesh glomers run -w WORKLOAD [flags]    run a workload with your own settings
  gamemesh glomers all [flags]                run every challenge and built-in variant in virtual time
  gamemesh glomers list                       list the workloads, variants and challenges

${FLAG_GROUPS.map(([title, flags]) => `${title}:\n${flagLines(flags)}\n`).join('\n')}
Exit status: 0 valid, 1 invalid or aborted, 2 inconclusive (the run was too short) or invalid usage.

Examples:
  gamemesh glomers 3b --bin ./my-node.py      test your own program in challenge 3b
  gamemesh glomers 3d --seeds 20              test the built-in variant with 20 seeds
  gamemesh glomers 4 --in-process --out run   save a timeline to run/timeline.html
`
}

export function glomersList(): string {
  const challenges = PRESETS.map(({ name, workload, options, limits, solutions: [{ target }] }) => {
    const goal = formatTarget(target)
    const settings = [
      options.nodeCount === 1 ? '1 node' : `${options.nodeCount} nodes`,
      options.partitions ? 'partitions' : '',
      ...formatLimits(limits),
      goal && `our target: at most ${goal}`,
    ]
    return `  ${name.padEnd(10)} ${workload.padEnd(16)} ${settings.filter(Boolean).join('; ')}`
  })
  return `Workloads and their built-in variants:\n${workloadList('  ')}\n\nChallenges:\n${challenges.join('\n')}\n`
}
