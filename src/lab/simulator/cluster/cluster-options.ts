import type { DetectorKind } from '../../../mesh/engine/config.ts'
import { type MembershipTiming, TIMING_PRESETS, type TimingPreset } from '../../../mesh/membership/timing.ts'
import type { Churn, Cut, Partition, Pause, Restart, Slowness, Stop } from '../world/schedule.ts'
import { NO_DELAY, NO_FRAME_FAULTS } from './cluster-world.ts'

/**
 * How concurrent writes of a key merge: the later one wins (`lww`), the greater one wins (`max`), both are kept until the
 * next write (`vector`, a multi-value register), or counts add up (`crdt`, a grow-only counter).
 */
export const MERGE_KINDS = ['lww', 'max', 'vector', 'crdt'] as const
export type MergeKind = (typeof MERGE_KINDS)[number]

/** The faults to inject. Times count from the end of the forming phase. */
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

/** All options of a run. Everything random follows from the seed. */
export const DEFAULT_CLUSTER = {
  seed: 1,
  nodes: 10,
  preset: 'lan' as TimingPreset,
  /** Overrides of the preset. */
  timing: {} as Partial<MembershipTiming>,
  detector: 'swim' as DetectorKind,
  /** To how many nodes each node forwards news. */
  fanout: 4,
  merge: 'lww' as MergeKind,
  /** All others join through node-0 at random times within this span. With 0 all join at once. */
  joinWithinMs: 1_000,
  /** How long faults and writes continue after the mesh has formed. Then all faults are healed. */
  durationMs: 30_000,
  links: { ...NO_DELAY, fastestMs: 1, slowestMs: 20 },
  frames: NO_FRAME_FAULTS,
  /** The largest clock drift, as a share. */
  driftShare: 0,
  /** The transport reports frames to dead processes as unreachable. */
  reportsDown: false,
  /** Numbers of writes and broadcasts, spread over the duration. */
  writes: 20,
  broadcasts: 10,
  schedule: NO_FAULTS as FaultSchedule,
}

export type ClusterRunOptions = Readonly<typeof DEFAULT_CLUSTER>

export function resolveTiming({ preset, timing }: ClusterRunOptions): MembershipTiming {
  return { ...TIMING_PRESETS[preset], ...timing }
}

/** Inclusive bounds. */
export const CLUSTER_BOUNDS = {
  nodes: { min: 1, max: 4_096 },
  fanout: { min: 1, max: 64 },
  joinWithinMs: { min: 0, max: 600_000 },
  durationMs: { min: 1, max: 86_400_000 },
  /** `links.fastestMs`, `slowestMs`, `heldUpMs`. */
  delayMs: { min: 0, max: 60_000 },
  /** `links.lossShare`, `links.heldUpShare`, `frames.duplicateShare`, `frames.corruptShare`. */
  share: { min: 0, max: 1 },
  driftShare: { min: 0, max: 0.2 },
  probeIntervalMs: { min: 10, max: 60_000 },
  probeTimeoutMs: { min: 1, max: 60_000 },
  indirectProbes: { min: 0, max: 16 },
  suspicionMs: { min: 0, max: 3_600_000 },
  writes: { min: 0, max: 100_000 },
  broadcasts: { min: 0, max: 100_000 },
} as const
