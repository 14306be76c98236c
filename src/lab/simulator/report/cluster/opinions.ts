import type { TimelineEvent } from '../../cluster/run/views.ts'

/** A period during which the same number of peers suspected a node or considered it dead. */
export interface OpinionSpan {
  readonly fromMs: number
  readonly toMs: number
  readonly suspectedBy: number
  readonly deadFor: number
}

/** A period in which a node's actual state did not change. */
export interface TruthSpan {
  readonly fromMs: number
  readonly toMs: number
  readonly state: 'running' | 'paused' | 'stopped'
}

type Opinion = 'suspect' | 'dead'

const OPINIONS: Readonly<Partial<Record<TimelineEvent['kind'], Opinion>>> = {
  suspect: 'suspect',
  dead: 'dead',
}
const WORLD = 'world'

/** Returns the periods in which at least one peer suspected the subject or considered it dead. */
export function opinionSpans(
  subject: string,
  events: readonly TimelineEvent[],
  endMs: number,
): OpinionSpan[] {
  const byObserver = new Map<string, Opinion>()
  const spans: OpinionSpan[] = []
  let sinceMs = 0
  const close = (atMs: number) => {
    const opinions = [...byObserver.values()]
    const deadFor = opinions.filter((one) => one === 'dead').length
    if (opinions.length > 0 && atMs > sinceMs)
      spans.push({ fromMs: sinceMs, toMs: atMs, suspectedBy: opinions.length - deadFor, deadFor })
    sinceMs = atMs
  }
  for (const event of events) {
    const forgets = event.observer === WORLD && event.kind === 'kill' && event.subject !== subject
    const who = forgets ? event.subject : event.observer
    if (who === WORLD || (!forgets && event.subject !== subject)) continue
    const opinion = forgets ? undefined : OPINIONS[event.kind]
    if (byObserver.get(who) === opinion) continue
    close(event.atMs)
    if (opinion) byObserver.set(who, opinion)
    else byObserver.delete(who)
  }
  close(endMs)
  return spans
}

export const STATE_AFTER: Readonly<Partial<Record<TimelineEvent['kind'], TruthSpan['state']>>> = {
  start: 'running',
  resume: 'running',
  pause: 'paused',
  kill: 'stopped',
  leave: 'stopped',
}

/** Returns the subject's actual states as contiguous periods from `fromMs` to `endMs`. */
export function truthSpans(
  subject: string,
  events: readonly TimelineEvent[],
  fromMs: number,
  endMs: number,
): TruthSpan[] {
  const spans: TruthSpan[] = []
  let state: TruthSpan['state'] = 'running'
  let sinceMs = fromMs
  for (const { observer, kind, subject: who, atMs } of events) {
    const next = observer === WORLD && who === subject ? STATE_AFTER[kind] : undefined
    if (next === undefined || next === state) continue
    if (atMs > sinceMs) spans.push({ fromMs: sinceMs, toMs: atMs, state })
    state = next
    sinceMs = atMs
  }
  if (endMs > sinceMs) spans.push({ fromMs: sinceMs, toMs: endMs, state })
  return spans
}
