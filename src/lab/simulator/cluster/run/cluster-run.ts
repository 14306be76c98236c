import { Trace, type Violation } from '../../world/trace.ts'
import { nodeName } from '../../world/schedule.ts'
import { type RandomStream, integerBelow, seededStream } from '../../../../base/rng.ts'
import { type EngineConfig, presetConfig } from '../../../../mesh/engine/config.ts'
import type { MeshEvent } from '../../../../mesh/engine/port.ts'
import { DEFAULT_STATE_OPTIONS } from '../../../../mesh/state/options.ts'
import { type ClusterRunOptions, resolveTiming } from '../cluster-options.ts'
import { ClusterWorld, NO_FRAME_FAULTS } from '../cluster-world.ts'
import { joinBySeeds, supervise } from '../supervisor.ts'
import { drawClock, type SimNode } from '../sim-node.ts'
import { isSettled, unsettledMembers } from '../checks.ts'
import {
  measureAccuracy,
  type AccuracySample,
  timelineEvent,
  type TimelineEvent,
  type TimelineKind,
  collectViews,
} from './views.ts'
import { BroadcastWatch, DeathWatch, KeyWatch } from './watches.ts'
import { type FrameDescription, describeFrame } from './describe-frame.ts'
import { KeyPrograms } from './key-programs.ts'
import { FalsePositiveCounter, TrafficCount } from './counts.ts'
import { PartitionWatch } from './partition-watch.ts'
import { ScheduledFaults } from './scheduled-faults.ts'

/** The recovery deadline after healing, in probe intervals. */
const SETTLE_LIMIT_INTERVALS = 600
/**
 * The time allowed for the mesh to form after the last join, in probe intervals. Times in the report are measured from
 * the end of this period.
 */
const FORM_INTERVALS = 30
/** After a partition, convergence is checked this many times per probe interval. */
const CHECKS_PER_INTERVAL = 10
const MAX_TIMELINE = 10_000
const MAX_SAMPLES = 100
const MIN_SAMPLES = 10
/** Limits the total number of node pairs that are compared to measure accuracy. Each sample compares O(n²) pairs. */
const SAMPLED_PAIRS = 20_000_000
/** A node's wall clock skew is its drift rate multiplied by this value. */
const SKEW_MS = 10_000

/**
 * The result of a run. Times are virtual milliseconds since the mesh formed. The timeline omits events from before the
 * mesh formed.
 */
export type ClusterReport = ReturnType<ClusterRun['report']>

/** A frame as it is reported to a `ClusterObserver`. */
export interface TracedMessage extends FrameDescription {
  readonly atMs: number
  readonly messageId: number
  readonly from: string
  readonly to: string
  readonly bytes: number
  /** True if the frame was lost, blocked or corrupted in transit. */
  readonly dropped: boolean
}

export interface ClusterObserver {
  onMessage?(message: TracedMessage): void
  /** Receives the progress from 0 to 1, at most 100 times per run. */
  onProgress?(share: number): void
}

/**
 * Runs real engines under the scheduled faults, then ends the faults. The same options always give an identical report.
 */
export function runCluster(options: ClusterRunOptions, observer: ClusterObserver = {}): ClusterReport {
  const run = new ClusterRun(options, observer)
  run.form()
  run.play()
  run.heal()
  return run.report()
}

/** Runs the same scenario once with each failure detector. */
export function compareDetectors(options: ClusterRunOptions): ClusterReport[] {
  return (['swim', 'phi'] as const).map((detector) => runCluster({ ...options, detector }))
}

/** One run, in three phases: `form` builds the mesh, `play` injects faults, and `heal` waits for recovery. */
class ClusterRun {
  readonly #options: ClusterRunOptions
  readonly #observer: ClusterObserver
  readonly #config: EngineConfig
  readonly #world: ClusterWorld
  readonly #trace: Trace
  readonly #timeline = { events: [] as TimelineEvent[], leftOut: 0 }
  readonly #faults: ScheduledFaults
  readonly #falsePositives: FalsePositiveCounter
  readonly #keys: KeyPrograms
  readonly #partitions: PartitionWatch
  readonly #deaths = new DeathWatch()
  readonly #broadcasts = new BroadcastWatch()
  readonly #keyWatch = new KeyWatch()
  readonly #traffic = new TrafficCount()
  readonly #accuracy: AccuracySample[] = []
  readonly #unreadable: Violation[] = []
  readonly #zeroMs: number
  #formedAfterMs: number | undefined
  #settledAfterMs: number | undefined
  #phase: 'forming' | 'playing' | 'healing' = 'forming'
  #messages = 0

  constructor(options: ClusterRunOptions, observer: ClusterObserver) {
    this.#options = options
    this.#observer = observer
    this.#config = toEngineConfig(options)
    this.#zeroMs = options.joinWithinMs + FORM_INTERVALS * this.#intervalMs
    const { seed, nodes, links, reportsDown, driftShare, merge, schedule } = options
    const world = new ClusterWorld({ seed, nodes, links, reportsDown, driftShare, config: this.#config })
    this.#world = world
    world.frameFaults = options.frames
    this.#trace = new Trace(() => world.nowMs)
    world.trace = this.#trace
    const joins = this.#random('joins')
    const join = (node: SimNode) => joinBySeeds(world, joins, node)
    this.#faults = new ScheduledFaults({
      world,
      schedule,
      random: this.#random('faults'),
      intervalMs: this.#intervalMs,
      leaveMs: this.#config.leaveMs + 1,
      join,
      note: (kind, subject) => this.#note(kind, subject),
      onKill: (node) => this.#deaths.died(node, world.live, this.#nowMs),
      onPartition: (groups, sides) => this.#partitions.start(groups, sides, () => this.#nowMs),
    })
    this.#falsePositives = new FalsePositiveCounter(world, this.#faults, this.#intervalMs)
    this.#keys = new KeyPrograms(world, merge, this.#random('keys'), (node) => this.#skewMs(node))
    this.#partitions = new PartitionWatch(world, this.#keys, this.#intervalMs / CHECKS_PER_INTERVAL)
    world.onStart = (node) => this.#started(node)
    for (const node of world.nodes) this.#started(node)
    world.onEvent((node, event) => this.#see(node, event))
    supervise(world, join)
    world.onFrame = (from, to, frame, arrives) => this.#frame(from, to, frame, arrives)
  }

  form(): void {
    const { joinWithinMs, nodes } = this.#options
    this.#world.joinAll(joinWithinMs)
    const isFormed = () => this.#world.nodes.every(({ engine }) => engine.liveCount() === nodes)
    if (this.#world.playUntil(isFormed, this.#zeroMs, this.#intervalMs))
      this.#formedAfterMs = this.#world.nowMs
    this.#world.scheduler.playUntil(this.#zeroMs)
  }

  play(): void {
    const { durationMs, nodes } = this.#options
    this.#phase = 'playing'
    this.#faults.begin(durationMs)
    this.#work()
    const samples = Math.min(MAX_SAMPLES, Math.max(MIN_SAMPLES, Math.floor(SAMPLED_PAIRS / nodes ** 2)))
    this.#sample()
    for (let sample = 1; sample <= samples; sample++) {
      this.#world.scheduler.playUntil(this.#zeroMs + (durationMs * sample) / samples)
      this.#sample()
      this.#observer.onProgress?.(sample / samples)
    }
  }

  heal(): void {
    this.#phase = 'healing'
    const { links, frameFaults } = this.#world
    const { lossShare, heldUpShare } = links.quality
    const { duplicateShare, corruptShare } = frameFaults
    this.#partitions.endAll()
    const wasFaulty = lossShare + heldUpShare + duplicateShare + corruptShare > 0
    this.#world.frameFaults = NO_FRAME_FAULTS
    links.quality = { ...links.quality, lossShare: 0, heldUpShare: 0 }
    if (this.#faults.heal() || wasFaulty) this.#note('heal', 'everything')
    const healedMs = this.#world.nowMs
    if (this.#world.playUntil(() => this.#isSettled(), this.#limitMs, this.#intervalMs))
      this.#settledAfterMs = this.#world.nowMs - healedMs
    this.#sample()
  }

  report() {
    const { seed, nodes, preset, detector, merge, durationMs } = this.#options
    const { live } = this.#world
    return {
      seed,
      nodes,
      preset,
      detector,
      merge,
      /** The time until all nodes had discovered each other. Absent if the mesh did not form in time. */
      formedAfterMs: this.#formedAfterMs,
      /** The total duration of all three phases. */
      virtualMs: this.#world.nowMs,
      durationMs,
      accuracy: this.#accuracy,
      deaths: this.#deaths.reports(),
      mistakes: this.#falsePositives.mistakes(),
      traffic: this.#traffic.traffic(
        Array.from({ length: nodes }, (_, index) => nodeName(index)),
        durationMs,
      ),
      keys: this.#keysReport(live),
      partitions: this.#partitions.reports(),
      broadcasts: this.#broadcasts.report(),
      timeline: this.#timeline,
      faults: this.#world.injectedFaults.counts(),
      /** The invariant violations. A failure to recover by the deadline also counts as a violation. */
      violations: this.#violations(live),
      /** The time from healing to convergence. Absent if it exceeded `settleLimitMs`. */
      settledAfterMs: this.#settledAfterMs,
      settleLimitMs: this.#limitMs,
      ...collectViews(live),
      traceHash: this.#trace.hash(),
      traceLength: this.#trace.length,
    }
  }

  get #intervalMs(): number {
    return this.#config.timing.probeIntervalMs
  }

  get #limitMs(): number {
    return SETTLE_LIMIT_INTERVALS * this.#intervalMs
  }

  /** The time since the mesh formed. */
  get #nowMs(): number {
    return this.#world.nowMs - this.#zeroMs
  }

  #random(name: string): RandomStream {
    return seededStream(this.#options.seed, name)
  }

  #started(node: SimNode): void {
    this.#deaths.started(node, this.#nowMs)
    this.#keys.attach(node)
  }

  #see(node: SimNode, event: MeshEvent): void {
    const nowMs = this.#nowMs
    this.#keys.see(node, event)
    this.#keyWatch.see(node, event, nowMs)
    this.#broadcasts.see(node, event, nowMs)
    this.#deaths.see(node, event, nowMs)
    this.#falsePositives.see(node, event)
    if (event.kind === 'fault' && this.#options.frames.corruptShare === 0)
      this.#unreadable.push({ rule: 'valid frames are decoded', detail: `${node.name}: ${event.reason}` })
    if (this.#phase === 'forming') return
    const shown = timelineEvent(node.name, event, nowMs)
    if (shown) this.#addToTimeline(shown)
  }

  #frame(from: SimNode, to: string, frame: Uint8Array, arrives: boolean): void {
    if (this.#phase === 'forming') return
    if (this.#phase === 'playing') this.#traffic.see(from, frame, arrives)
    const messageId = this.#messages++
    this.#observer.onMessage?.({
      atMs: this.#nowMs,
      messageId,
      from: from.name,
      to: this.#world.at(to)?.name ?? to,
      bytes: frame.length,
      dropped: !arrives,
      ...describeFrame(frame),
    })
  }

  #note(kind: TimelineKind, subject: string): void {
    this.#trace.add('world', `${kind} ${subject}`)
    this.#addToTimeline({ atMs: this.#nowMs, observer: 'world', kind, subject })
  }

  #addToTimeline(event: TimelineEvent): void {
    if (this.#timeline.events.length < MAX_TIMELINE) this.#timeline.events.push(event)
    else this.#timeline.leftOut += 1
  }

  /** Schedules writes and broadcasts on random live nodes. */
  #work(): void {
    const { writes, broadcasts } = this.#options
    this.#spread(writes, this.#random('writes'), (node, live) => {
      this.#keyWatch.written(node, this.#keys.write(node), live, this.#nowMs)
    })
    this.#spread(broadcasts, this.#random('broadcasts'), (node, live) =>
      this.#broadcasts.send(node, live, this.#nowMs),
    )
  }

  #spread(count: number, random: RandomStream, act: (node: SimNode, live: readonly SimNode[]) => void): void {
    const gapMs = this.#options.durationMs / Math.max(1, count)
    for (let index = 0; index < count; index++) {
      this.#world.scheduler.after((index + random.next()) * gapMs, () => {
        const { live } = this.#world
        const runnable = live.filter((node) => !node.isStalled)
        const node = runnable[integerBelow(random, runnable.length)]
        if (node) act(node, live)
      })
    }
  }

  #sample(): void {
    this.#accuracy.push(measureAccuracy(this.#world, this.#nowMs))
  }

  #isSettled(): boolean {
    const { live } = this.#world
    return isSettled(live) && this.#keys.disagreeing(live).length === 0
  }

  #keysReport(live: readonly SimNode[]) {
    const [first] = live
    return {
      written: this.#keys.written,
      agreed: this.#keys.disagreeing(live).length === 0,
      spread: this.#keyWatch.spread(),
      values: first ? Object.fromEntries(this.#keys.valuesAt(first)) : {},
    }
  }

  #violations(live: readonly SimNode[]): Violation[] {
    const disagreeing = this.#keys
      .disagreeing(live)
      .map(({ name }) => ({ rule: 'all nodes agree on every key', detail: `${name} has different values` }))
    return [...this.#unreadable, ...this.#broadcasts.violations(), ...unsettledMembers(live), ...disagreeing]
  }

  #skewMs({ address }: SimNode): number {
    const { seed, driftShare } = this.#options
    return (drawClock(seed, address, driftShare).rate - 1) * SKEW_MS
  }
}

function toEngineConfig(options: ClusterRunOptions): EngineConfig {
  const { preset, detector, fanout, durationMs } = options
  const timing = resolveTiming(options)
  // Retain broadcasts for the whole run, so that nodes can recover even the first broadcast after a long partition.
  const totalMs = durationMs + SETTLE_LIMIT_INTERVALS * timing.probeIntervalMs
  const { eventRetentionMs } = DEFAULT_STATE_OPTIONS
  const state = { ...DEFAULT_STATE_OPTIONS, eventRetentionMs: Math.max(eventRetentionMs, totalMs) }
  return presetConfig(preset, { timing, detector, fanout, state })
}
