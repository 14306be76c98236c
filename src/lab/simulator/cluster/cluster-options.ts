import type { DetectorKind } from '../../../mesh/engine/config.ts'
import { type MembershipTiming, TIMING_PRESETS, type TimingPreset } from '../../../mesh/membership/timing.ts'
import type { Churn, Cut, Partition, Pause, Restart, Slowness, Stop } from '../world/schedule.ts'
import { NO_DELAY, NO_FRAME_FAULTS } from './cluster-world.ts'

/**
 * How concurrent writes to a key are merged:
 * - `lww`: the last write wins.
 * - `max`: the greatest value wins.
 * - `vector`: all values are kept until the next write (a multi-value register).
 * - `crdt`: increments are summed (a grow-only counter).
 */
export const MERGE_KINDS = ['lww', 'max', 'vector', 'crdt'] as const
export type MergeKind = (typeof MERGE_KINDS)[number]

/** An empty fault schedule. Times in a schedule are relative to the moment that the mesh finishes forming. */
export const NO_FAULTS = {
  partitions: [] as readonly Partition[],
  cuts: [] as readonly Cut[],
  kills: [] as readonly Stop[],
  leaves: [] as readonly Stop[],
  restarts: [] as readonly Restart[],
  pauses: [] as readonly Pause[],
  slowness: [] as readonly Slowness[],
  churn: undefined as Churn | undefined,
}

export type FaultSchedule = Readonly<typeof NO_FAULTS>

/** The default options for a run. All randomness derives from the seed. */
export const DEFAULT_CLUSTER = {
  seed: 1,
  nodes: 10,
  preset: 'lan' as TimingPreset,
  /** Overrides the preset's timing. */
  timing: {} as Partial<MembershipTiming>,
  detector: 'swim' as DetectorKind,
  /** The number of peers that each update is forwarded to. */
  fanout: 4,
  merge: 'lww' as MergeKind,
  /** Nodes join through node-0 at random times within this period. With 0, all nodes join simultaneously. */
  joinWithinMs: 1_000,
  /** How long faults and writes continue after the mesh has formed. All faults end after this period. */
  durationMs: 30_000,
  links: { ...NO_DELAY, fastestMs: 1, slowestMs: 20 },
  frames: NO_FRAME_FAULTS,
  /** The maximum clock drift rate. For example, 0.01 lets a clock run 1% fast or slow. */
  driftShare: 0,
  /** If true, sending a frame to a dead process raises an `unreachable` error. */
  reportsDown: false,
  /** The number of writes and the number of broadcasts. Both are spread evenly over the run. */
  writes: 20,
  broadcasts: 10,
  schedule: NO_FAULTS as FaultSchedule,
}

export type ClusterRunOptions = Readonly<typeof DEFAULT_CLUSTER>

export function resolveTiming({ preset, timing }: ClusterRunOptions): MembershipTiming {
  return { ...TIMING_PRESETS[preset], ...timing }
}

/** The allowed range of each option, inclusive. */
export const CLUSTER_BOUNDS = {
  nodes: { min: 1, max: 4_096 },
  fanout: { min: 1, max: 64 },
  joinWithinMs: { min: 0, max: 600_000 },
  durationMs: { min: 1, max: 86_400_000 },
  /** Applies to `links.fastestMs`, `links.slowestMs` and `links.heldUpMs`. */
  delayMs: { min: 0, max: 60_000 },
  driftShare: { min: 0, max: 0.2 },
  probeIntervalMs: { min: 10, max: 60_000 },
  probeTimeoutMs: { min: 1, max: 60_000 },
  indirectProbes: { min: 0, max: 16 },
  suspicionMs: { min: 0, max: 3_600_000 },
  writes: { min: 0, max: 100_000 },
  broadcasts: { min: 0, max: 100_000 },
} as const
