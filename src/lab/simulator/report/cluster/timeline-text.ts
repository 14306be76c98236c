import type { TimelineEvent, TimelineKind } from '../../cluster/run/views.ts'
import { short } from '../format.ts'

const NOTICED: Readonly<Partial<Record<TimelineKind, string>>> = {
  suspect: 'is suspected',
  refute: 'is confirmed alive',
  dead: 'is declared dead',
  left: 'is marked as left',
  restart: 'is marked as restarted',
  forgotten: 'is forgotten',
}

export function formatEventGroup(group: EventGroup): string {
  const [{ atMs, observer, kind, subject }] = group
  const at = `${short(atMs, 0)}ms: `
  if (observer === WORLD) return `${at}${formatWorldEvent(kind, subject)}`
  if (kind === 'join') {
    const subjects = new Set(group.map((event) => event.subject)).size
    return `${at}${observer} sees ${subjects === 1 ? `${subject} join` : `${subjects} nodes join`}`
  }
  const others = new Set(group.map((event) => event.observer)).size - 1
  const lastMs = group.at(-1)?.atMs ?? atMs
  const more = others === 0 ? '' : ` and ${others} more (last at ${short(lastMs, 0)}ms)`
  return `${at}${subject} ${NOTICED[kind] ?? EVENT_LABELS[kind]} by ${observer}${more}`
}

function formatWorldEvent(kind: TimelineKind, subject: string): string {
  if (kind === 'partition') return `the network is partitioned: ${subject}`
  if (kind === 'cut') return `the link ${subject} is cut`
  return kind === 'heal' ? `healed: ${subject}` : `${subject} ${EVENT_LABELS[kind]}`
}

/** A group of events that have the same kind and subject but different observers. Each group is printed as one line. */
type EventGroup = [TimelineEvent, ...TimelineEvent[]]

const WORLD = 'world'

/** Groups consecutive events of one kind about the same subject. */
export function groupEvents(events: readonly TimelineEvent[]): EventGroup[] {
  const open = new Map<string, { key: string; events: EventGroup }>()
  const all: EventGroup[] = []
  for (const event of events) {
    const owner = event.kind === 'join' ? event.observer : event.subject
    const key = `${event.kind} ${event.observer === WORLD}`
    const last = open.get(owner)
    if (last?.key === key && event.observer !== WORLD) last.events.push(event)
    else {
      const group: EventGroup = [event]
      open.set(owner, { key, events: group })
      all.push(group)
    }
  }
  return all
}

export const EVENT_LABELS: Readonly<Record<TimelineKind, string>> = {
  join: 'sees it join',
  suspect: 'suspects it',
  refute: 'confirms that it is alive',
  dead: 'declares it dead',
  left: 'sees it leave',
  restart: 'sees it restart',
  forgotten: 'forgets it',
  displaced: 'is displaced by it',
  start: 'starts',
  kill: 'is killed',
  leave: 'leaves',
  pause: 'paused',
  resume: 'resumes',
  partition: 'is partitioned',
  cut: 'has a cut link',
  slow: 'becomes slow',
  heal: 'is healed',
}
