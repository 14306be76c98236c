import { between, integerBelow, type RandomStream, seededStream } from '../../../../base/rng.ts'
import { type EngineConfig, presetConfig } from '../../../../mesh/engine/config.ts'
import { type TimingPreset, TIMING_PRESETS } from '../../../../mesh/membership/timing.ts'
import { DEFAULT_STATE_OPTIONS } from '../../../../mesh/state/options.ts'
import type { LinkQuality } from '../../world/links.ts'
import type { FrameFaults } from '../cluster-world.ts'

/** Describes the faults that a run injects. The plan is derived from the seed. */
export interface ChaosPlan {
  readonly seed: number
  readonly nodes: number
  readonly faultsMs: number
  /** The fault-free period after the initial joins. */
  readonly quietMs: number
  readonly links: LinkQuality
  readonly frames: FrameFaults
  readonly config: EngineConfig
  /** `faultPauseMs` is the mean time between faults. `workPauseMs` is the mean time between workload operations. */
  readonly faultPauseMs: number
  readonly workPauseMs: number
  /** If true, sending a frame to a dead process raises an `unreachable` error. */
  readonly reportsDown: boolean
  /** The factor by which all durations are scaled, relative to the `local` preset. */
  readonly pace: number
  /** The maximum clock drift rate. For example, 0.01 lets a clock run 1% fast or slow. */
  readonly driftShare: number
  readonly extras: readonly ExtraFault[]
}

/** Optional faults. Only some plans include them. */
export const EXTRA_FAULTS = [
  'slow node',
  'restart with stale generation',
  'duplicate name',
  'clean restart of seeds',
] as const
export type ExtraFault = (typeof EXTRA_FAULTS)[number]

const MIN_NODES = 3
const MAX_NODES = 12
const MAX_LOSS = 0.3
/** Retain broadcasts until the run ends, so that a node can always recover a broadcast that it missed. */
const RETENTION_MS = 600_000
const DOUBT_MS = 2_000
/** A low rate limit that forces writes to queue. */
const SLOW_WRITES: Partial<EngineConfig> = {
  updateRate: {
    maxPerSecond: 50,
    minPerSecond: 10,
    stepPerSecond: 10,
    burst: 10,
    backlogLimit: 10,
    intervalMs: 500,
  },
}

/** Generates a basic plan for a small mesh with the `local` preset. No node loses its data directory in this plan. */
export function drawChaosPlan(seed: number): ChaosPlan {
  const random = seededStream(seed, 'plan')
  const withProbability = (share: number) => random.next() < share
  const plan = {
    seed,
    nodes: MIN_NODES + integerBelow(random, MAX_NODES - MIN_NODES + 1),
    faultsMs: between(random, 5_000, 15_000),
    quietMs: withProbability(1 / 2) ? 3_000 : 0,
    links: randomLinks(random),
    frames: {
      duplicateShare: withProbability(1 / 2) ? random.next() * 0.2 : 0,
      corruptShare: withProbability(1 / 3) ? random.next() * 0.1 : 0,
    },
    config: presetConfig('local', drawOverrides(random)),
    pace: 1,
    driftShare: 0,
    extras: [],
    faultPauseMs: between(random, 200, 3_000),
    workPauseMs: between(random, 20, 300),
  }
  const reportsDown = withProbability(1 / 4)
  return {
    ...plan,
    reportsDown,
    config: withProbability(1 / 4) ? { ...plan.config, ...SLOW_WRITES } : plan.config,
  }
}

function randomLinks(random: RandomStream): LinkQuality {
  const slowestMs = random.next() < 1 / 3 ? 0 : between(random, 1, 120)
  return {
    fastestMs: slowestMs * random.next(),
    slowestMs,
    heldUpShare: random.next() < 1 / 2 ? random.next() * 0.2 : 0,
    heldUpMs: between(random, 50, 2_000),
    lossShare: random.next() < 1 / 3 ? 0 : random.next() * MAX_LOSS,
  }
}

const BIG_SHARE = 0.15
const MAX_BIG_NODES = 32
const MAX_DRIFT = 0.05
/** Slower presets multiply link latency by at most this factor. */
const MAX_LINK_PACE = 4
/** This limit is smaller than the workload's bulk write, so that the write queue fills up. */
const FEW_WAITING = 40

/** Extends the basic plan with other presets, more nodes, clock drift and extra faults. */
export function drawExtendedPlan(seed: number): ChaosPlan {
  const plan = drawChaosPlan(seed)
  const random = seededStream(seed, 'wild')
  const withProbability = (share: number) => random.next() < share
  const preset = drawPreset(random.next())
  const pace = TIMING_PRESETS[preset].probeIntervalMs / TIMING_PRESETS.local.probeIntervalMs
  const isBig = withProbability(BIG_SHARE)
  return {
    ...plan,
    pace,
    nodes: isBig ? MAX_NODES + integerBelow(random, MAX_BIG_NODES - MAX_NODES + 1) : plan.nodes,
    faultsMs: plan.faultsMs * pace,
    quietMs: plan.quietMs * pace,
    faultPauseMs: plan.faultPauseMs * pace,
    workPauseMs: plan.workPauseMs * pace,
    links: slowed(plan.links, Math.min(pace, MAX_LINK_PACE)),
    config: paced(plan.config, preset, pace),
    driftShare: withProbability(1 / 2) ? random.next() * MAX_DRIFT : 0,
    extras: EXTRA_FAULTS.filter(() => withProbability(1 / 2)),
  }
}

function drawPreset(draw: number): TimingPreset {
  if (draw < 0.7) return 'local'
  return draw < 0.9 ? 'lan' : 'wan'
}

function slowed(links: LinkQuality, pace: number): LinkQuality {
  const { fastestMs, slowestMs, heldUpMs } = links
  return { ...links, fastestMs: fastestMs * pace, slowestMs: slowestMs * pace, heldUpMs: heldUpMs * pace }
}

/**
 * Applies a plan's configuration overrides to another preset. The overrides are written for the `local` preset, so
 * their durations are multiplied by `pace`.
 */
function paced(local: EngineConfig, preset: TimingPreset, pace: number): EngineConfig {
  const { detector, lifeguard, order, dedup, fanout, extraPeers, eagerBytes, state, updateRate } = local
  const { eventRetentionMs, doubtMs, tombstoneGraceMs } = state
  return presetConfig(preset, {
    detector,
    lifeguard,
    order,
    dedup,
    fanout,
    extraPeers,
    eagerBytes,
    updateRate: { ...updateRate, intervalMs: updateRate.intervalMs * pace },
    maxWaitingWrites: FEW_WAITING,
    state: {
      ...state,
      eventRetentionMs: eventRetentionMs * pace,
      doubtMs: doubtMs * pace,
      tombstoneGraceMs: tombstoneGraceMs * pace,
    },
  })
}

function drawOverrides(random: RandomStream): Partial<EngineConfig> {
  const withProbability = (share: number) => random.next() < share
  return {
    detector: withProbability(1 / 4) ? 'phi' : 'swim',
    lifeguard: !withProbability(1 / 4),
    order: withProbability(1 / 2) ? 'newest' : 'smallest-lag',
    dedup: withProbability(1 / 2) ? 'window' : 'bloom',
    fanout: 1 + integerBelow(random, 5),
    extraPeers: integerBelow(random, 3),
    eagerBytes: withProbability(1 / 4) ? 64 : 4096,
    state: {
      ...DEFAULT_STATE_OPTIONS,
      eventRetentionMs: RETENTION_MS,
      doubtMs: DOUBT_MS,
      tombstoneGraceMs: withProbability(1 / 2)
        ? between(random, 1_000, 5_000)
        : DEFAULT_STATE_OPTIONS.tombstoneGraceMs,
    },
  }
}
