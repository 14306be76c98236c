import type { DetectorKind } from '../../mesh/engine/config.ts'
import { type MembershipTiming, TIMING_PRESETS } from '../../mesh/membership/timing.ts'
import {
  CLUSTER_BOUNDS,
  type ClusterRunOptions,
  DEFAULT_CLUSTER,
  type FaultSchedule,
  MERGE_KINDS,
} from '../../lab/simulator/cluster/cluster-options.ts'
import type { LinkQuality } from '../../lab/simulator/world/links.ts'
import {
  readChurn,
  readCuts,
  readPartitions,
  readPauses,
  readRestarts,
  readSlowness,
  readStops,
} from '../../lab/simulator/world/schedule.ts'
import { decimal, quote, seconds, text } from '../../platform/config/parsers.ts'
import { choice, type Command, type CommandLine, count, share, UsageError } from '../flags.ts'
import {
  timeSpan,
  readDuration,
  JOB_FLAGS,
  latency,
  schedule,
  SEED_FLAGS,
  seedRange,
  time,
  withJitter,
} from './flags.ts'
import { REPORT_FLAGS, simOutput, TRACE_FLAG } from './output.ts'

const BOUNDS = CLUSTER_BOUNDS
type Bound = (typeof BOUNDS)[keyof typeof BOUNDS]
const boundedCount = (description: string, { min, max }: Bound) => count(description, min, max)
const boundedDuration = (description: string, { min, max }: Bound) => timeSpan(description, min, max)

export const CLUSTER = {
  name: 'sim cluster',
  description: 'The real gossip engine on a virtual network, under the faults that you name.',
  rejectsRepeats: true,
  flags: {
    ...SEED_FLAGS,
    ...JOB_FLAGS,
    nodes: { ...boundedCount('how many nodes there are', BOUNDS.nodes), default: `${DEFAULT_CLUSTER.nodes}` },
    fanout: {
      ...boundedCount('to how many others a node passes on new messages', BOUNDS.fanout),
      defaultDescription: `${DEFAULT_CLUSTER.fanout}`,
    },
    preset: { ...choice('the timing', ['local', 'lan', 'wan']), default: DEFAULT_CLUSTER.preset },
    probeInterval: boundedDuration(
      'how often a node probes another (default: by --preset)',
      BOUNDS.probeIntervalMs,
    ),
    probeTimeout: boundedDuration(
      'how long a node waits before it asks others to probe',
      BOUNDS.probeTimeoutMs,
    ),
    indirectProbes: boundedCount('how many others it asks (default: 3)', BOUNDS.indirectProbes),
    suspicion: boundedDuration(
      'how long a confirmed suspicion lasts; an unconfirmed one lasts five times as long',
      BOUNDS.suspicionMs,
    ),
    detector: {
      ...choice('the failure detector, or the same course with each', ['swim', 'phi', 'both']),
      default: DEFAULT_CLUSTER.detector,
    },
    merge: { ...choice('how two writes become one', MERGE_KINDS), default: DEFAULT_CLUSTER.merge },
    latency: { placeholder: 'TIME', parse: latency, description: '10ms or 1ms..100ms (default: 1ms..20ms)' },
    jitter: timeSpan('latency is more or less by up to this'),
    drop: { ...share('messages that get lost'), default: '0' },
    duplicate: { ...share('messages that the network delivers twice'), default: '0' },
    corrupt: { ...share('frames that arrive garbled'), default: '0' },
    reorder: {
      placeholder: 'SHARE/TIME',
      parse: parseReorder,
      description: 'messages that are held up, by up to this',
    },
    drift: { ...share('how much faster or slower clocks may run', BOUNDS.driftShare.max), default: '0' },
    joinWithin: {
      ...boundedDuration('nodes join within this; 0s: all at once', BOUNDS.joinWithinMs),
      default: '1s',
    },
    writes: { ...boundedCount('writes of shared keys', BOUNDS.writes), default: `${DEFAULT_CLUSTER.writes}` },
    broadcasts: {
      ...boundedCount('broadcasts', BOUNDS.broadcasts),
      default: `${DEFAULT_CLUSTER.broadcasts}`,
    },
    reportsDown: { description: 'a sender learns that the receiving process is dead' },
    partition: schedule("'node-0,node-1|*@1s-3s': groups that cannot reach each other"),
    cut: schedule("'node-0>node-1@1s-3s', or <> for both ways"),
    kill: schedule('node-3@500ms'),
    leave: schedule('node-3@500ms: it says so'),
    restart: schedule('node-3@2s, or node-3@2s/lost for one without its state'),
    pause: schedule('node-3@1s-3s: the process is suspended'),
    slow: schedule('node-3@1s-3s/200ms'),
    churn: { placeholder: 'RATE', parse: text, description: '2/s or 2/s@1s-10s: nodes leave and join' },
    duration: boundedDuration('virtual time: how long faults last (default: 30s)', BOUNDS.durationMs),
    seconds: {
      placeholder: 'N',
      parse: seconds(1, BOUNDS.durationMs.max / 1000),
      description: 'the same in seconds',
    },
    members: { description: 'what each live node holds of the others at the end' },
    ...REPORT_FLAGS,
    ...TRACE_FLAG,
  },
} satisfies Command

type ClusterFlags = CommandLine<(typeof CLUSTER)['flags']>['flags']

export type ClusterCommand = ReturnType<typeof readCluster>

export function readCluster(flags: ClusterFlags) {
  const range = seedRange(flags, 1)
  const comparesDetectors = flags.detector === 'both'
  const single = (['csv', 'trace', 'html', 'members', 'seeds'] as const).find(
    (name) => flags[name] !== undefined && flags[name] !== false,
  )
  if (comparesDetectors && single !== undefined)
    throw new UsageError(`--${single}: it shows one course; with --detector both there are two`)
  return {
    what: 'cluster' as const,
    ...range,
    jobs: flags.jobs,
    options: clusterOptions(flags, flags.detector === 'both' ? DEFAULT_CLUSTER.detector : flags.detector),
    output: simOutput(flags, range),
    showsMembers: flags.members,
    /** Runs the same seed with each detector and shows them side by side. */
    comparesDetectors,
  }
}

function clusterOptions(flags: ClusterFlags, detector: DetectorKind): ClusterRunOptions {
  const { nodes, fanout, preset, merge } = flags
  // A default fanout may be larger than the mesh.
  if (fanout !== undefined && fanout > Math.max(BOUNDS.fanout.min, nodes))
    throw new UsageError(`--fanout: ${fanout} is not a whole number from 1 to ${nodes}, the number of nodes`)
  const durationMs = readDuration(flags) ?? DEFAULT_CLUSTER.durationMs
  return {
    seed: DEFAULT_CLUSTER.seed,
    nodes,
    preset,
    timing: changedTiming(flags),
    detector,
    merge,
    fanout: fanout ?? DEFAULT_CLUSTER.fanout,
    joinWithinMs: flags.joinWithin,
    durationMs,
    links: linkQuality(flags),
    frames: { duplicateShare: flags.duplicate, corruptShare: flags.corrupt },
    driftShare: flags.drift,
    reportsDown: flags.reportsDown,
    writes: flags.writes,
    broadcasts: flags.broadcasts,
    schedule: faultSchedule(flags, durationMs),
  }
}

function changedTiming(flags: ClusterFlags): Partial<MembershipTiming> {
  const { probeInterval, probeTimeout, indirectProbes, suspicion, preset } = flags
  return {
    ...(probeInterval !== undefined && { probeIntervalMs: probeInterval }),
    ...(probeTimeout !== undefined && { minProbeTimeoutMs: probeTimeout, maxProbeTimeoutMs: probeTimeout }),
    ...(indirectProbes !== undefined && { indirectProbes }),
    ...(suspicion !== undefined && {
      suspicionIntervals: suspicion / (probeInterval ?? TIMING_PRESETS[preset].probeIntervalMs),
      suspicionLogIntervals: 0,
      suspicionRoundTrips: 0,
    }),
  }
}

function linkQuality({ latency: specified, jitter, drop, reorder }: ClusterFlags): LinkQuality {
  const { fastestMs, slowestMs } = DEFAULT_CLUSTER.links
  const isSpecified = specified !== undefined || jitter !== undefined
  return {
    ...(isSpecified
      ? delays(withJitter(specified ?? { kind: 'constant', ms: slowestMs }, jitter))
      : { fastestMs, slowestMs }),
    lossShare: drop,
    heldUpShare: 0,
    heldUpMs: 0,
    ...reorder,
  }
}

function delays(read: ReturnType<typeof withJitter>): Pick<LinkQuality, 'fastestMs' | 'slowestMs'> {
  const { max } = BOUNDS.delayMs
  if (read.kind === 'constant' && read.ms <= max) return { fastestMs: read.ms, slowestMs: read.ms }
  if (read.kind === 'uniform' && read.fromMs <= read.toMs && read.toMs <= max)
    return { fastestMs: read.fromMs, slowestMs: read.toMs }
  throw new UsageError(`--latency: only 10ms or 1ms..100ms, at most ${max}ms, are allowed`)
}

function parseReorder(value: string): Pick<LinkQuality, 'heldUpShare' | 'heldUpMs'> {
  const [part = '', delay = '0ms', ...rest] = value.split('/')
  if (rest.length > 0) throw new Error(`${quote(value)} is not like 0.1/50ms`)
  return { heldUpShare: decimal(0, 1)(part), heldUpMs: time(0, BOUNDS.delayMs.max)(delay) }
}

function faultSchedule(flags: ClusterFlags, durationMs: number): FaultSchedule {
  const { nodes, churn } = flags
  return {
    partitions: readPartitions('--partition', flags.partition, nodes),
    cuts: readCuts('--cut', flags.cut, nodes),
    kills: readStops('--kill', flags.kill, nodes),
    leaves: readStops('--leave', flags.leave, nodes),
    restarts: readRestarts('--restart', flags.restart, nodes),
    pauses: readPauses('--pause', flags.pause, nodes),
    slowness: readSlowness('--slow', flags.slow, nodes),
    // Without a span it lasts as long as the faults do.
    churn:
      churn === undefined
        ? undefined
        : readChurn('--churn', churn.includes('@') ? churn : `${churn}@0ms-${durationMs}ms`),
  }
}
