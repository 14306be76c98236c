import {
  type ClusterRunOptions,
  DEFAULT_CLUSTER,
  type FaultSchedule,
  NO_FAULTS,
} from '#src/lab/simulator/cluster/cluster-options.ts'
import {
  type ClusterReport,
  runCluster,
  type TracedMessage,
} from '#src/lab/simulator/cluster/run/cluster-run.ts'
import type { TimelineEvent } from '#src/lab/simulator/cluster/run/views.ts'

export interface WatchedRun {
  readonly report: ClusterReport
  readonly events: readonly TimelineEvent[]
  readonly messages: readonly TracedMessage[]
}

/** A small mesh with fast timing and no background workload. */
export const QUIET: ClusterRunOptions = {
  ...DEFAULT_CLUSTER,
  preset: 'local',
  nodes: 6,
  durationMs: 5_000,
  writes: 0,
  broadcasts: 0,
}

export function run(
  options: Partial<ClusterRunOptions> = {},
  schedule: Partial<FaultSchedule> = {},
): ClusterReport {
  return runCluster({ ...QUIET, ...options, schedule: { ...NO_FAULTS, ...schedule } })
}

/** Runs a cluster and records every frame and event. */
export function watched(
  options: Partial<ClusterRunOptions> = {},
  schedule: Partial<FaultSchedule> = {},
): WatchedRun {
  const messages: TracedMessage[] = []
  const report = runCluster(
    { ...QUIET, ...options, schedule: { ...NO_FAULTS, ...schedule } },
    { onMessage: (message) => messages.push(message) },
  )
  if (report.timeline.leftOut > 0) throw new Error('The timeline is incomplete. Shorten the run.')
  return { report, events: report.timeline.events, messages }
}

/** Returns the kinds of event that an observer reported about a node, in order. */
export function eventKinds(events: readonly TimelineEvent[], subject: string, observer: string): string[] {
  return events
    .filter((event) => event.subject === subject && event.observer === observer)
    .map(({ kind }) => kind)
}
