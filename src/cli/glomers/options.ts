import { CONSISTENCY_MODELS } from '../../lab/maelstrom/bench/checkers/txn.ts'
import { LOAD_KINDS } from '../../lab/maelstrom/bench/load/loads.ts'
import { LATENCY_KINDS, DELIVERIES } from '../../lab/maelstrom/bench/network/network.ts'
import { TOPOLOGIES } from '../../lab/maelstrom/bench/network/topologies.ts'
import type { Bounds } from '../../lab/maelstrom/bench/presets/metrics.ts'
import { findPreset, PRESETS, type Preset, presetOptions } from '../../lab/maelstrom/bench/presets/presets.ts'
import { DEFAULT_OPTIONS, type RunOptions } from '../../lab/maelstrom/bench/run/run-options.ts'
import type { NodeProgram } from '../../lab/maelstrom/node/node-port.ts'
import { findVariant } from '../../lab/maelstrom/workloads/workloads.ts'
import { decimal, seconds, text, wholeNumber } from '../../platform/config/parsers.ts'
import {
  choice,
  type Command,
  type CommandLine,
  count,
  type Flags,
  readCommandLine,
  share,
  UsageError,
} from '../flags.ts'

const MAX_CONCURRENCY = 10_000
const MAX_SECONDS = 86_400
const DEFAULT_PROBE_MS = 10
const WORKLOADS = [...LOAD_KINDS.keys()].join(', ')

// These flags have no default values, because defaults would override a challenge's settings. The defaults shown in the
// help are those of `glomers run`.

const NODE_FLAGS = {
  variant: {
    placeholder: 'NAME',
    parse: text,
    description: 'built-in implementation to test; "glomers list" shows the variants',
  },
  bin: {
    placeholder: 'FILE',
    parse: text,
    description: 'test your own executable; arguments after -- are passed to it',
  },
  inProcess: { description: 'run a built-in variant in virtual time, which is fast and deterministic' },
  seed: count(`random seed (default: ${DEFAULT_OPTIONS.seed})`),
  seeds: count('number of consecutive seeds to run, in virtual time', 1, 100_000),
  jobs: { ...count('number of seeds to run in parallel', 1, 64), default: '1' },
  clockError: milliseconds('maximum clock skew of a node; requires --in-process', 3_600_000),
  processes: { description: 'run "all" with real processes, which takes about 15 minutes' },
} satisfies Flags

const CONDITION_FLAGS = {
  workload: {
    placeholder: 'NAME',
    parse: text,
    letter: 'w',
    description: `workload for "run": ${WORKLOADS}`,
  },
  nodeCount: count(`number of nodes (default: ${DEFAULT_OPTIONS.nodeCount})`, 1, 1_000),
  concurrency: {
    placeholder: 'N',
    parse: clients,
    description: 'number of clients; 2n means two per node (default: 1n)',
  },
  rate: {
    placeholder: 'N',
    parse: decimal(0.001, 100_000),
    description: `total requests per second (default: ${DEFAULT_OPTIONS.rate})`,
  },
  timeLimit: {
    placeholder: 'S',
    parse: seconds(0, MAX_SECONDS),
    description: `how long clients send requests, in seconds (default: ${DEFAULT_OPTIONS.timeLimitMs / 1_000})`,
  },
  latency: milliseconds('mean latency between nodes', 60_000),
  latencyDist: {
    ...choice('distribution of the latency', LATENCY_KINDS),
    defaultDescription: DEFAULT_OPTIONS.latency.kind,
  },
  loss: { ...share('fraction of messages between nodes that are dropped'), defaultDescription: '0' },
  nemesis: {
    ...choice('fault to inject repeatedly', ['partition', 'none']),
    defaultDescription: 'none',
  },
  nemesisInterval: {
    placeholder: 'S',
    parse: seconds(0.001, MAX_SECONDS),
    description: `mean duration of a partition, in seconds (default: ${DEFAULT_OPTIONS.nemesisIntervalMs / 1_000})`,
  },
  topology: {
    ...choice('topology to suggest to the nodes in the broadcast workload', TOPOLOGIES),
    defaultDescription: DEFAULT_OPTIONS.topology,
  },
  delivery: {
    ...choice(
      'how client requests are delivered: prompt delivers them immediately, and held queues them behind other messages, as Maelstrom does',
      DELIVERIES,
    ),
    defaultDescription: DEFAULT_OPTIONS.delivery,
  },
} satisfies Flags

const REQUIREMENT_FLAGS = {
  availability: {
    placeholder: 'SHARE',
    parse: (value: string) => (value === 'total' ? value : decimal(0, 1)(value)),
    description: 'fraction of requests that must succeed: 0 to 1, or "total" for all',
  },
  consistencyModels: {
    ...choice('consistency model that transactions must satisfy', CONSISTENCY_MODELS),
    defaultDescription: DEFAULT_OPTIONS.consistencyModel,
  },
  // Keys are drawn from an exponential distribution, in which each key is twice as likely as the previous key. With
  // more than 50 keys, the least likely keys would never be drawn.
  keyCount: count(
    `number of active keys in the log and transaction workloads (default: ${DEFAULT_OPTIONS.keyCount})`,
    1,
    50,
  ),
  maxTxnLength: count(
    `maximum number of operations per transaction (default: ${DEFAULT_OPTIONS.maxTxnLength})`,
    1,
    1_000,
  ),
  maxWritesPerKey: count(
    `maximum number of writes per key (default: ${DEFAULT_OPTIONS.maxWritesPerKey})`,
    1,
    1_000,
  ),
} satisfies Flags

const OUTPUT_FLAGS = {
  json: { description: 'print the result as JSON' },
  out: {
    placeholder: 'FOLDER',
    parse: text,
    description:
      'save the result, history, messages, logs and timeline in this folder. Without this flag, only runs that do not pass are saved, and their files are truncated and written to a temporary folder',
  },
  probe: {
    placeholder: 'MS',
    parse: wholeNumber(0, 60_000),
    description:
      'how often to poll each node to measure when values become visible; 0 turns polling off. In virtual time, polling happens in a separate run (default: 10). With real processes, polling adds load (default: 0)',
  },
  logStderr: { description: 'print the standard error of each node' },
} satisfies Flags

function milliseconds(description: string, highest: number) {
  return { placeholder: 'MS', parse: decimal(0, highest), description: `${description} (default: 0)` }
}

export const GLOMERS = {
  name: 'glomers',
  description: 'A test bench for nodes that speak the Maelstrom protocol.',
  args: '[CHALLENGE]',
  passthrough: 'ARGS',
  flags: { ...NODE_FLAGS, ...CONDITION_FLAGS, ...REQUIREMENT_FLAGS, ...OUTPUT_FLAGS },
} satisfies Command

export const FLAG_GROUPS: ReadonlyArray<readonly [title: string, flags: Flags]> = [
  ["Nodes (by default, the challenge's first built-in variant runs as real processes)", NODE_FLAGS],
  ['Load and faults', CONDITION_FLAGS],
  ['Correctness checks', REQUIREMENT_FLAGS],
  ['Output', OUTPUT_FLAGS],
]

type GlomersLine = CommandLine<(typeof GLOMERS)['flags']>
type GlomersFlags = GlomersLine['flags']

/** The program that each node runs: a built-in variant or the user's executable. */
export type Nodes =
  | { readonly kind: 'variant'; readonly name: string; readonly load: () => Promise<NodeProgram> }
  | { readonly kind: 'bin'; readonly file: string; readonly args: readonly string[] }

export type RunCommand = ReturnType<typeof runCommand>
export type AllCommand = ReturnType<typeof allCommand>
export type GlomersCommand = { readonly what: 'help' | 'list' } | RunCommand | AllCommand

export function readGlomersCommand(argv: readonly string[]): GlomersCommand {
  const line = readCommandLine(GLOMERS, argv)
  const [name] = line.args
  if (name === undefined) return { what: 'help' }
  if (name === 'list') return { what: name }
  if (name === 'run') return customCommand(line)
  if (name === 'all') return allCommand(line)
  const preset = findPreset(name)
  if (preset) return presetCommand(preset, line)
  const known = PRESETS.map(({ name: challenge }) => challenge).join(', ')
  throw new UsageError(
    `unknown challenge or command: ${JSON.stringify(name)}; choose from: run, all, list, ${known}`,
  )
}

function customCommand(line: GlomersLine): RunCommand {
  const { workload, variant } = line.flags
  if (workload === undefined) throw new UsageError(`"run" requires -w WORKLOAD; choose from: ${WORKLOADS}`)
  return runCommand(line, { ...DEFAULT_OPTIONS, workload }, {}, variant, workload)
}

function presetCommand(preset: Preset, line: GlomersLine): RunCommand {
  const { workload, variant = preset.solutions[0].variant } = line.flags
  if (workload !== undefined && workload !== preset.workload)
    throw new UsageError(`-w ${workload}: challenge ${preset.name} uses the ${preset.workload} workload`)
  return runCommand(line, presetOptions(preset), preset.limits, variant, preset.name)
}

function allCommand({ flags, ...line }: GlomersLine) {
  if (flags.variant !== undefined || flags.bin !== undefined || flags.workload !== undefined)
    throw new UsageError(
      '"all" runs every built-in variant, so it cannot be combined with -w, --variant or --bin',
    )
  const inProcess = !flags.processes
  const runs = PRESETS.flatMap((preset) =>
    preset.solutions.map((solution) => {
      const changed: GlomersFlags = {
        ...flags,
        inProcess,
        variant: solution.variant,
        ...(solution.withoutPartitions && { nemesis: 'none' }),
        ...(solution.held && { delivery: 'held' }),
      }
      return { preset, solution, command: presetCommand(preset, { ...line, flags: changed }) }
    }),
  )
  return { what: 'all' as const, runs, inProcess, json: flags.json }
}

function runCommand(
  { flags, passthrough }: GlomersLine,
  base: RunOptions,
  limits: Bounds,
  variant: string | undefined,
  name: string,
) {
  const load = LOAD_KINDS.get(base.workload)
  if (!load)
    throw new UsageError(`unknown workload: ${JSON.stringify(base.workload)}; choose from: ${WORKLOADS}`)
  const nodes = resolveNodes(flags, passthrough, base.workload, variant)
  const seeds = flags.seeds ?? 1
  const inProcess = flags.inProcess || seeds > 1
  if (inProcess && nodes.kind === 'bin')
    throw new UsageError('--bin runs in real time, so it cannot be combined with --in-process or --seeds')
  if (!inProcess && flags.clockError !== undefined)
    throw new UsageError('--clock-error requires --in-process')
  if (inProcess && flags.processes)
    throw new UsageError('--processes cannot be combined with --in-process or --seeds')
  return {
    what: 'run' as const,
    title: `${name} ${nodes.kind === 'bin' ? nodes.file : nodes.name}`,
    options: runOptions(flags, base),
    load,
    limits,
    nodes,
    inProcess,
    seeds,
    jobs: flags.jobs,
    probeMs: flags.probe ?? (inProcess && seeds === 1 ? DEFAULT_PROBE_MS : 0),
    json: flags.json,
    logStderr: flags.logStderr,
    out: flags.out,
  }
}

function resolveNodes(
  flags: GlomersFlags,
  passthrough: readonly string[],
  workload: string,
  variant: string | undefined,
): Nodes {
  if (flags.bin !== undefined) {
    if (flags.variant !== undefined) throw new UsageError('--variant cannot be combined with --bin')
    return { kind: 'bin', file: flags.bin, args: passthrough }
  }
  if (passthrough.length > 0) throw new UsageError('arguments after -- require --bin')
  const found = findVariant(workload, variant)
  if (!found.ok) throw new UsageError(found.message)
  return { kind: 'variant', name: found.name, load: found.load }
}

/** Applies the flags on top of the challenge's settings or the defaults. */
function runOptions(flags: GlomersFlags, base: RunOptions): RunOptions {
  const nodeCount = flags.nodeCount ?? base.nodeCount
  // If the user changes the node count, scale the concurrency to keep the challenge's number of clients per node.
  const concurrency =
    flags.concurrency?.(nodeCount) ?? Math.max(1, Math.round((base.concurrency / base.nodeCount) * nodeCount))
  if (concurrency > MAX_CONCURRENCY)
    throw new UsageError(`--concurrency: ${concurrency} clients exceed the limit of ${MAX_CONCURRENCY}`)
  return {
    ...base,
    nodeCount,
    concurrency,
    rate: flags.rate ?? base.rate,
    timeLimitMs: flags.timeLimit ?? base.timeLimitMs,
    latency: {
      meanMs: flags.latency ?? base.latency.meanMs,
      kind: flags.latencyDist ?? base.latency.kind,
    },
    loss: flags.loss ?? base.loss,
    delivery: flags.delivery ?? base.delivery,
    topology: flags.topology ?? base.topology,
    partitions: flags.nemesis === undefined ? base.partitions : flags.nemesis === 'partition',
    nemesisIntervalMs: flags.nemesisInterval ?? base.nemesisIntervalMs,
    availability: flags.availability ?? base.availability,
    consistencyModel: flags.consistencyModels ?? base.consistencyModel,
    keyCount: flags.keyCount ?? base.keyCount,
    maxTxnLength: flags.maxTxnLength ?? base.maxTxnLength,
    maxWritesPerKey: flags.maxWritesPerKey ?? base.maxWritesPerKey,
    seed: flags.seed ?? base.seed,
    clockErrorMs: flags.clockError ?? base.clockErrorMs,
  }
}

/** Parses a client count: `10`, or `2n` for two clients per node. */
function clients(value: string): (nodeCount: number) => number {
  const [, digits, perNode] = /^(\d+)(n?)$/.exec(value) ?? []
  if (digits === undefined || Number(digits) === 0)
    throw new Error(
      `${JSON.stringify(value)} is not a number from 1 to ${MAX_CONCURRENCY} or a per-node count such as 2n`,
    )
  return (nodeCount) => Number(digits) * (perNode === 'n' ? nodeCount : 1)
}
