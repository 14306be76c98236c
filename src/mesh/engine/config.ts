import type { UpdateRateOptions } from './flow-control.ts'
import { type MembershipTiming, TIMING_PRESETS, type TimingPreset } from '../membership/timing.ts'
import type { PieceOrder } from '../state/choose-pieces.ts'
import { DEFAULT_STATE_OPTIONS, type StateOptions } from '../state/options.ts'
import { MAX_FRAME_BYTES } from '../wire/limits.ts'

/** Lower bound of `frameBytes`: the largest entry and the data of one push must fit into a frame. */
export const MIN_FRAME_BYTES = 36_864

export type DetectorKind = 'swim' | 'phi'

export interface EngineConfig {
  /** Only nodes of one cluster talk to each other. */
  readonly cluster: string
  readonly timing: MembershipTiming
  /** The failure detector: missed probes, or phi accrual. */
  readonly detector: DetectorKind
  readonly phiThreshold: number
  /** false: plain SWIM with fixed timeouts, for comparison. */
  readonly lifeguard: boolean
  /** The number of nodes to which each node forwards a rumour, */
  readonly fanout: number
  /** and of additional random nodes, which compensate for losses. */
  readonly extraPeers: number
  /** Larger changes are not pushed. Peers request them. */
  readonly eagerBytes: number
  /** The shortest time between two pushes of own changes. */
  readonly pushGapMs: number
  /** The longest frame that this node sends. */
  readonly frameBytes: number
  /** The pause before the next exchange with a peer if the last one did not fit into a frame. */
  readonly followUpMs: number
  readonly order: PieceOrder
  readonly updateRate: UpdateRateOptions
  /** Keys with changes that wait for flow control. */
  readonly maxWaitingWrites: number
  readonly state: StateOptions
  /** How long gone members stay in digests, for nodes that missed their end. */
  readonly goneInDigestsMs: number
  /** An unanswered join is repeated after this pause, which doubles each time up to `maxJoinPauseMs`. */
  readonly joinPauseMs: number
  readonly maxJoinPauseMs: number
  /** An unanswered request is repeated after this. */
  readonly requestRetryMs: number
  /** How long a leaving node keeps running to spread its leave. */
  readonly leaveMs: number
  /** Retention time and number of remembered ids of limited broadcasts. */
  readonly seenMs: number
  readonly maxSeen: number
  /** Exact memory of these ids, or a Bloom filter with few false positives in less memory. */
  readonly dedup: 'window' | 'bloom'
}

const HOUR_MS = 3_600_000

/** The configuration of a preset. Most times follow from its probe interval. */
export function presetConfig(preset: TimingPreset, overrides: Partial<EngineConfig> = {}): EngineConfig {
  const timing = TIMING_PRESETS[preset]
  const intervalMs = timing.probeIntervalMs
  return {
    cluster: 'gamemesh',
    timing,
    detector: 'swim',
    phiThreshold: 8,
    lifeguard: true,
    fanout: 4,
    extraPeers: 1,
    eagerBytes: 4096,
    pushGapMs: intervalMs / 10,
    frameBytes: MAX_FRAME_BYTES,
    followUpMs: 0.4 * intervalMs,
    order: 'newest',
    updateRate: {
      maxPerSecond: 100_000,
      minPerSecond: 10,
      stepPerSecond: 2_000,
      burst: 100_000,
      backlogLimit: 20_000,
      intervalMs: 5 * intervalMs,
    },
    maxWaitingWrites: 50_000,
    state: DEFAULT_STATE_OPTIONS,
    goneInDigestsMs: 300 * intervalMs,
    joinPauseMs: intervalMs,
    maxJoinPauseMs: 10_000,
    requestRetryMs: 5 * intervalMs,
    leaveMs: 3 * intervalMs,
    seenMs: HOUR_MS,
    maxSeen: 100_000,
    dedup: 'window',
    ...overrides,
  }
}
