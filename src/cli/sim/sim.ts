import { assertNever } from '../../base/errors.ts'
import { CLUSTER_BOUNDS } from '../../lab/simulator/cluster/cluster-options.ts'
import { PLACEMENT_POLICY_NAMES, type PlacementPolicyName } from '../../backend/regions/placement/policies.ts'
import { BENCH_PARTS, type BenchPart, USUAL_FANOUT } from '../../lab/simulator/compare/options.ts'
import { MAX_NODES } from '../../lab/simulator/epidemic/settings.ts'
import { findSetting } from '../../platform/config/settings.ts'
import { host, list, MAX_PORT, oneOf, quote, wholeNumber } from '../../platform/config/parsers.ts'
import {
  isHelpRequested,
  type Command,
  type CommandLine,
  commandHelp,
  count,
  flagName,
  parseInput,
  readCommandLine,
  runWithHelp,
  share,
  UsageError,
} from '../flags.ts'
import { writeAll } from '../line-sink.ts'
import { EXIT_OK, SHELL_COMMAND, shellQuote } from '../terminal.ts'
import { CHECK_FLAGS, type CheckOptions, checkOptions } from './check-options.ts'
import { CLUSTER, type ClusterCommand, readCluster } from './cluster-options.ts'
import {
  basicOptions,
  EPIDEMIC,
  EPIDEMIC_BASICS,
  type EpidemicCommand,
  epidemicOptions,
  readEpidemic,
} from './epidemic-options.ts'
import { DEFAULT_SEEDS, latency, SEED_FLAGS, seedFlags, seedRange } from './flags.ts'
import { JSON_FLAG, REPORT_FLAGS, simOutput } from './output.ts'
import type { PlacementOptions } from './placement.ts'

const MESH = {
  name: 'sim mesh',
  description: "Checks the real mesh engine's invariants under random faults.",
  rejectsRepeats: true,
  flags: CHECK_FLAGS,
} satisfies Command

/** The fanout benchmark runs every combination of fanout and seed, so a larger network would take hours. */
const MAX_FANOUT_NODES = 10_000
const MAX_SIZES = 20

const BENCH = {
  name: 'sim bench',
  description: `Runs gossip comparisons: ${BENCH_PARTS.join(', ')} (default: all).`,
  args: '[COMPARISON…]',
  rejectsRepeats: true,
  flags: {
    ...seedFlags(DEFAULT_SEEDS),
    nodes: count('number of nodes (default: 100)', 2, MAX_FANOUT_NODES),
    sizes: { placeholder: 'N,N,…', parse: sizes, description: 'network sizes to compare' },
    fanout: {
      ...count('number of peers each message is forwarded to', 1, MAX_FANOUT_NODES),
      default: String(USUAL_FANOUT),
    },
    latency: {
      placeholder: 'TIME',
      parse: latency,
      default: '10ms',
      description: 'network latency, such as 10ms or 1ms..100ms',
    },
    // The default is 0, because the theoretical predictions assume a lossless network.
    drop: { ...share('fraction of messages that are dropped'), default: '0' },
    ...REPORT_FLAGS,
  },
} satisfies Command

const PLACEMENT = {
  name: 'sim placement',
  description: 'Compares placement policies over a simulated day of player traffic.',
  args: '[FILE]',
  rejectsRepeats: true,
  flags: {
    seed: { ...SEED_FLAGS.seed, default: '1', description: 'random seed' },
    policies: {
      placeholder: 'NAME,NAME,…',
      parse: policies,
      description: 'policies to compare (default: the policies in FILE)',
    },
    ...JSON_FLAG,
  },
  notes: `FILE describes your regions, where your players live, and when and how long they play. To write your own, copy
the default, examples/placement-day.json. See docs/operate/placement.md for the file format and the report.

Examples:
  ${SHELL_COMMAND} sim placement
  ${SHELL_COMMAND} sim placement my-day.json --policies ${shellQuote('latency,balanced')}`,
} satisfies Command

const SERVE = {
  name: 'sim serve',
  description: 'Serves the Lab, an interactive version of the simulator for your browser.',
  rejectsRepeats: true,
  flags: {
    seed: SEED_FLAGS.seed,
    ...EPIDEMIC_BASICS,
    port: {
      ...count('port to listen on; 0 picks a free port', 0, MAX_PORT),
      // Avoid ports 8080 to 8082, which `npm start` uses.
      default: '8090',
    },
    host: { placeholder: 'NAME', parse: host, default: '127.0.0.1', description: 'address to listen on' },
  },
  notes: 'The simulation flags set the initial values on the page.',
} satisfies Command

const LEVELS = {
  epidemic: EPIDEMIC,
  cluster: CLUSTER,
  mesh: MESH,
  bench: BENCH,
  placement: PLACEMENT,
  serve: SERVE,
} satisfies Readonly<Record<string, Command>>

type SimLevel = keyof typeof LEVELS
export const SIM_LEVELS = Object.keys(LEVELS) as SimLevel[]

export type SimCommand =
  | EpidemicCommand
  | ClusterCommand
  | { readonly what: 'mesh'; readonly options: CheckOptions }
  | ReturnType<typeof readBench>
  | PlacementOptions
  | ReturnType<typeof readServe>

export async function sim(argv: readonly string[]): Promise<number> {
  const level = SIM_LEVELS.find((name) => name === argv[0])
  if (isHelpRequested(argv)) {
    writeAll(simHelp(level))
    return EXIT_OK
  }
  const command = level === undefined ? { ...EPIDEMIC, name: 'sim' } : LEVELS[level]
  return runWithHelp(command, argv, () => run(parseInput(readSimCommand, argv)))
}

/** Imports lazily, so that each level loads only the part of the simulator that it needs. */
async function run(command: SimCommand): Promise<number> {
  switch (command.what) {
    case 'epidemic':
      return (await import('./epidemic.ts')).simEpidemic(command)
    case 'cluster':
      return (await import('./cluster.ts')).simCluster(command)
    case 'mesh':
      return (await import('./mesh.ts')).simMesh(command.options)
    case 'bench':
      return (await import('./bench.ts')).simBench(command.options, command.output)
    case 'placement':
      return (await import('./placement.ts')).simPlacement(command)
    case 'serve':
      return (await import('./serve.ts')).simServe(command)
    default:
      return assertNever(command)
  }
}

/**
 * Parses the arguments after `gamemesh sim`. The default level is `epidemic`, unless `readKillAsCluster` selects
 * `cluster`.
 */
export function readSimCommand(argv: readonly string[]): SimCommand {
  const cluster = readKillAsCluster(argv)
  if (cluster) return cluster
  const [first = ''] = argv
  const level = /^(-.*)?$/.test(first) ? 'epidemic' : SIM_LEVELS.find((name) => name === first)
  if (level === undefined)
    throw new UsageError(`unknown level: ${quote(first)}; choose from: ${SIM_LEVELS.join(', ')}`)
  const rest = first === level ? argv.slice(1) : argv
  rejectOtherLevelFlags(level, rest)
  switch (level) {
    case 'epidemic':
      return readEpidemic(readCommandLine(EPIDEMIC, rest).flags)
    case 'cluster':
      return readCluster(readCommandLine(CLUSTER, rest).flags)
    case 'mesh':
      return { what: 'mesh', options: checkOptions(readCommandLine(MESH, rest).flags) }
    case 'bench':
      return readBench(readCommandLine(BENCH, rest))
    case 'placement':
      return readPlacement(readCommandLine(PLACEMENT, rest))
    case 'serve':
      return readServe(readCommandLine(SERVE, rest).flags)
    default:
      return assertNever(level)
  }
}

/**
 * Treats `sim --kill` as `sim cluster --kill`, because the epidemic simulation has no failure detector. Returns
 * undefined if the command also has a flag that only `sim epidemic` accepts.
 */
function readKillAsCluster(argv: readonly string[]): ClusterCommand | undefined {
  try {
    const { flags } = readCommandLine(CLUSTER, argv)
    return flags.kill.length > 0 ? readCluster(flags) : undefined
  } catch {
    return undefined
  }
}

/** Rejects a flag that belongs to a different level. The error lists the levels that support the flag. */
function rejectOtherLevelFlags(level: SimLevel, argv: readonly string[]): void {
  for (const arg of argv) {
    const [, written] = /^--?([a-z][\w-]*)/i.exec(arg) ?? []
    const owners = SIM_LEVELS.filter((name) => written && findSetting(LEVELS[name].flags, written))
    if (written === undefined || owners.length === 0 || owners.includes(level)) continue
    const names = owners.map((name) => `"sim ${name}"`).join(', ')
    throw new UsageError(`${flagName(written)}: not supported by "sim ${level}", only by ${names}`)
  }
}

function readBench({ flags, args }: CommandLine<(typeof BENCH)['flags']>) {
  const parts = args.length === 0 ? BENCH_PARTS : args.map(benchPart)
  const nodes = flags.nodes ?? 100
  const largest = parts.includes('failure-detection') ? CLUSTER_BOUNDS.nodes.max : MAX_NODES
  const compared = flags.sizes ?? (flags.nodes === undefined ? undefined : [flags.nodes])
  if (compared?.some((size) => size > largest))
    throw new UsageError(`the limit is ${largest} nodes for ${parts.join(', ')}`)
  if (flags.fanout > nodes)
    throw new UsageError(`--fanout: ${flags.fanout} exceeds the number of nodes, ${nodes}`)
  const { drop, latency: delay } = flags
  return {
    what: 'bench' as const,
    options: {
      parts,
      ...seedRange(flags, DEFAULT_SEEDS),
      nodes,
      fanout: flags.fanout,
      ...(compared && { sizes: compared }),
      conditions: { drop, latency: delay },
    },
    output: simOutput(flags, { from: 1, seeds: 1 }),
  }
}

function benchPart(name: string): BenchPart {
  const part = BENCH_PARTS.find((known) => known === name)
  if (part !== undefined) return part
  throw new UsageError(`unknown comparison: ${quote(name)}; choose from: ${BENCH_PARTS.join(', ')}`)
}

function sizes(value: string): readonly number[] {
  const all = value.split(',').map((size) => wholeNumber(2, MAX_NODES)(size.trim()))
  if (all.length <= MAX_SIZES) return all.toSorted((a, b) => a - b)
  throw new Error(`${all.length} sizes exceed the limit of ${MAX_SIZES}`)
}

function readPlacement({ flags, args: [file] }: CommandLine<(typeof PLACEMENT)['flags']>): PlacementOptions {
  return { what: 'placement', file, ...flags }
}

function policies(value: string): readonly PlacementPolicyName[] {
  return [...new Set(list(value).map(oneOf(PLACEMENT_POLICY_NAMES)))]
}

function readServe(flags: CommandLine<(typeof SERVE)['flags']>['flags']) {
  const simulation = epidemicOptions({ ...basicOptions(flags), seed: flags.seed })
  return { what: 'serve' as const, host: flags.host, port: flags.port, simulation }
}

const EXIT_STATUS_HELP = 'Exit status: 0 success, 1 no convergence or a failed check, 2 invalid usage.'

const NOTES = `Write times as 500ms, 1.5s or 2m, and lists of nodes as node-1,node-4..node-9. Scheduled times are relative to
the start of the run. In "sim cluster", they are relative to the moment when the cluster has formed.

${EXIT_STATUS_HELP}

Examples:
  ${SHELL_COMMAND} sim --nodes 1000 --preset textbook
  ${SHELL_COMMAND} sim --nodes 1000000 --latency 1ms..100ms
  ${SHELL_COMMAND} sim --nodes 30 --strategy push-pull --html run.html
  ${SHELL_COMMAND} sim --nodes 100 --seeds 1000
  ${SHELL_COMMAND} sim --kill node-3@500ms
  ${SHELL_COMMAND} sim cluster --nodes 64 --partition ${shellQuote('node-0..node-31|*@5s-15s')} --html cluster.html
  ${SHELL_COMMAND} sim bench strategies --nodes 100`

/** Returns the help for one level. If no level is given, the help lists all levels and the default level's flags. */
export function simHelp(level?: SimLevel): string {
  if (level !== undefined)
    return commandHelp({
      notes: level === 'epidemic' || level === 'cluster' ? NOTES : EXIT_STATUS_HELP,
      ...LEVELS[level],
    })
  const levels = SIM_LEVELS.map((name) => `  ${name.padEnd(10)}${LEVELS[name].description}`)
  return `Simulates gossip, the mesh engine or session placement in virtual time. The same seed always gives the same run.

Usage: gamemesh sim [LEVEL] [flags]

Levels:
${levels.join('\n')}

The default level is "epidemic". With --kill, it is "cluster", which detects failures, unless your other flags
apply only to an epidemic. Run "gamemesh sim LEVEL --help" to see a level's flags.

${commandHelp({ ...EPIDEMIC, notes: NOTES })}`
}
