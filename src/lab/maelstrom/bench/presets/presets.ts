import { DEFAULT_OPTIONS, type RunOptions } from '../run/run-options.ts'
import type { Bounds } from './metrics.ts'

/** The standard settings for a challenge or for another Maelstrom workload. */
export interface Preset {
  readonly name: string
  readonly workload: string
  /** The first solution is the default. `glomers all` runs every solution. */
  readonly solutions: readonly [PresetSolution, ...PresetSolution[]]
  readonly options: Partial<RunOptions>
  readonly limits: Bounds
  /** The best results that others have published. */
  readonly published: string
}

/** A built-in solution to a challenge, with its performance target. */
export interface PresetSolution {
  readonly variant: string
  readonly target: Bounds
  /** Runs the challenge without partitions. The result is a baseline for measuring the cost of partitions. */
  readonly withoutPartitions?: true
  /** Delivers messages one at a time, as Maelstrom does (see `heldInbox`). */
  readonly held?: true
}

const SECOND_MS = 1_000
const FOR_20_S = { timeLimitMs: 20 * SECOND_MS }
const BROADCAST = { ...FOR_20_S, rate: 10 }
const LARGE_BROADCAST: Partial<RunOptions> = {
  ...FOR_20_S,
  ...nodes(25),
  rate: 100,
  latency: { meanMs: 100, kind: 'constant' },
}
/** The best published message count for batching, within the challenge's latency limits. */
const BATCHING_TARGET: Bounds = { 'msgs-per-op': 1.92, 'median-latency': 400, 'max-latency': 600 }
const THREE_PARTITIONED = { ...FOR_20_S, ...nodes(3), rate: 100, partitions: true }
const KAFKA = { ...FOR_20_S, rate: 1000 }
const TXN = { ...FOR_20_S, rate: 1000, availability: 'total' } as const
const UNCOMMITTED = { ...TXN, consistencyModel: 'read-uncommitted' } as const

export const PRESETS: readonly Preset[] = [
  preset('1', 'echo', [solution('plain')], { ...nodes(1), timeLimitMs: 10 * SECOND_MS }),
  preset(
    '2',
    'unique-ids',
    [solution('hybrid-clock', { 'msgs-per-op': 0 })],
    { ...nodes(3), timeLimitMs: 30 * SECOND_MS, rate: 1000, availability: 'total', partitions: true },
    { published: '0' },
  ),
  preset('3a', 'broadcast', [solution('single')], { ...BROADCAST, ...nodes(1) }),
  preset('3b', 'broadcast', [solution('all-to-all')], { ...BROADCAST, ...nodes(5) }),
  preset('3c', 'broadcast', [solution('all-to-all')], { ...BROADCAST, ...nodes(5), partitions: true }),
  preset(
    '3d',
    'broadcast',
    [
      solution('batched', BATCHING_TARGET),
      { ...solution('wide', BATCHING_TARGET), held: true },
      solution('auto'),
      solution('all-to-all', { 'msgs-per-op': 12, 'median-latency': 90, 'max-latency': 115 }),
      solution('tree', { 'msgs-per-op': 23 }),
    ],
    LARGE_BROADCAST,
    {
      limits: { 'msgs-per-op': 30, 'median-latency': 400, 'max-latency': 600 },
      published: '1.987 (339/678); flood 11.8 (84/105)',
    },
  ),
  preset(
    '3e',
    'broadcast',
    [solution('throughput', { 'msgs-per-op': 0.34, 'median-latency': 1000, 'max-latency': 1900 })],
    LARGE_BROADCAST,
    {
      limits: { 'msgs-per-op': 20, 'median-latency': 1000, 'max-latency': 2000 },
      published: '1.92 (764/1087)',
    },
  ),
  preset('g-set', 'g-set', [solution('batched')], THREE_PARTITIONED),
  preset(
    '4',
    'g-counter',
    [
      solution('crdt', { 'msgs-per-op': 0.06 }),
      { ...solution('crdt', { 'msgs-per-op': 0.06, 'max-behind': 1000 }), withoutPartitions: true },
      solution('seq-kv'),
    ],
    THREE_PARTITIONED,
  ),
  preset(
    'pn-counter',
    'pn-counter',
    [solution('crdt', { 'msgs-per-op': 0.06 }), solution('seq-kv')],
    THREE_PARTITIONED,
  ),
  preset('5a', 'kafka', [solution('single')], { ...KAFKA, ...nodes(1, 2) }),
  preset(
    '5b',
    'kafka',
    [solution('multi'), solution('efficient', { 'msgs-per-op': 1.37 })],
    { ...KAFKA, ...nodes(2, 2) },
    { published: '1.37' },
  ),
  preset(
    '5c',
    'kafka',
    [
      solution('interleaved', { 'msgs-per-op': 0.04, 'max-visible': 150 }),
      solution('interleaved-slow', { 'msgs-per-op': 0.01, 'max-visible': 600 }),
    ],
    { ...KAFKA, ...nodes(2, 2) },
    { published: '1.37' },
  ),
  preset('6a', 'txn-rw-register', [solution('read-committed')], { ...UNCOMMITTED, ...nodes(1, 2) }),
  preset(
    '6b',
    'txn-rw-register',
    [
      solution('read-uncommitted', { 'msgs-per-op': 0.025 }),
      {
        ...solution('read-uncommitted', { 'msgs-per-op': 0.025, 'max-visible': 150 }),
        withoutPartitions: true,
      },
    ],
    { ...UNCOMMITTED, ...nodes(2, 2), partitions: true },
  ),
  preset('6c', 'txn-rw-register', [solution('read-committed', { 'msgs-per-op': 0.025 })], {
    ...TXN,
    ...nodes(2, 2),
    consistencyModel: 'read-committed',
    partitions: true,
  }),
]

function preset(
  name: string,
  workload: string,
  solutions: Preset['solutions'],
  options: Partial<RunOptions>,
  more: Partial<Pick<Preset, 'limits' | 'published'>> = {},
): Preset {
  return { name, workload, solutions, options, limits: {}, published: '', ...more }
}

function solution(variant: string, target: Bounds = {}): PresetSolution {
  return { variant, target }
}

function nodes(nodeCount: number, clientsPerNode = 1): Pick<RunOptions, 'nodeCount' | 'concurrency'> {
  return { nodeCount, concurrency: nodeCount * clientsPerNode }
}

export function findPreset(name: string): Preset | undefined {
  return PRESETS.find((one) => one.name === name)
}

export function presetOptions({ workload, options }: Preset): RunOptions {
  return { ...DEFAULT_OPTIONS, ...options, workload }
}
