import type { ClusterReport } from '../../cluster/run/cluster-run.ts'
import type { TimelineEvent } from '../../cluster/run/views.ts'
import { nodeName } from '../../world/schedule.ts'
import {
  type EventStyle,
  MAX_RING_EVENTS,
  type Ring,
  type RingEvent,
  type Section,
  type StateStyle,
  type Tone,
} from '../../../../base/report.ts'
import { STATE_AFTER } from './opinions.ts'
import { EVENT_LABELS } from './timeline-text.ts'

const TONES: Readonly<Partial<Record<TimelineEvent['kind'], Tone>>> = {
  join: 'green',
  refute: 'green',
  restart: 'green',
  suspect: 'orange',
  dead: 'red',
  left: 'grey',
  forgotten: 'grey',
  kill: 'red',
  leave: 'grey',
  pause: 'grey',
  partition: 'purple',
  cut: 'purple',
  slow: 'purple',
}

const STATES = {
  running: { label: 'are running', tone: 'green' },
  paused: { label: 'are paused', tone: 'grey' },
  stopped: { label: 'are stopped', tone: 'red', isHollow: true },
} as const satisfies Readonly<Record<string, StateStyle>>

/** Builds the animation that replays membership events, with the nodes drawn in a circle. */
export function membershipFlow(report: ClusterReport, cursor: NonNullable<Ring['cursor']>): Section {
  const { nodes, timeline } = report
  const names = Array.from({ length: nodes }, (_, index) => nodeName(index))
  const numbers = new Map(names.map((name, index) => [name, index]))
  const all = timeline.events.flatMap((event) => toRingEvent(event, numbers))
  const shown = all.slice(0, MAX_RING_EVENTS)
  const leftOut = all.length - shown.length + timeline.leftOut
  const styles = Object.fromEntries(
    shown.map(([, , , kind]) => [kind, eventStyle(kind as TimelineEvent['kind'])]),
  )
  return {
    title: 'Membership events',
    text: [
      'Each line points from an observer to the node whose status changed. Press Play, or move the slider with the mouse or the arrow keys.',
      ...(leftOut > 0 ? [`The last ${leftOut} events are omitted.`] : []),
    ],
    parts: [
      {
        kind: 'ring',
        names,
        styles,
        states: STATES,
        initial: names.map(() => 'running'),
        counted: 'running',
        events: shown,
        cursor,
      },
    ],
  }
}

function eventStyle(kind: TimelineEvent['kind']): EventStyle {
  return { label: EVENT_LABELS[kind], tone: TONES[kind] ?? 'blue' }
}

function toRingEvent(
  { atMs, observer, kind, subject }: TimelineEvent,
  numbers: ReadonlyMap<string, number>,
): RingEvent[] {
  const [from, to] = [numbers.get(observer), numbers.get(subject)]
  if (to === undefined) return []
  const becomes = observer === 'world' ? STATE_AFTER[kind] : undefined
  const event = [
    Math.round(atMs * 1000) / 1000,
    from === undefined || from === to ? -1 : from,
    to,
    kind,
  ] as const
  return [becomes ? [...event, becomes] : event]
}
