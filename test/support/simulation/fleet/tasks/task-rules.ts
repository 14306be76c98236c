import type { Rules } from '#src/backend/matches/rules/rules.ts'

/** With so few tasks, the rules often repeat the pending one, or return to one that they have just replaced. */
const REQUESTS = ['a', 'a', 'b', 'b', null, undefined, undefined]
const TIMER_SHARE = 0.2
const TIMER_MS = 1_500

/** The hook returns what it was called with, so that the checker can trace an answer to its task. */
export interface Answer {
  readonly id: string
  readonly task: unknown
}

export interface TaskEvent {
  readonly answered?: { readonly task: unknown; readonly answer: Answer }
  /** What the rules returned as `task`. */
  readonly requested: string | null | undefined
}

/** Any event can request, keep or cancel a task. The state lists the events for the checker. */
export const TASK_RULES: Rules<readonly TaskEvent[], unknown, null> = {
  reduce(events, event, { nowMs, random }) {
    const isAnswer = event.type === 'answer'
    if (isAnswer && event.answer === 'illegal') return { error: 'a simulated failure' }
    if (isAnswer && event.answer === 'poison') throw new Error('a simulated failure')

    const requested = REQUESTS[Math.floor(random() * REQUESTS.length)]
    const answered = isAnswer && { task: event.task, answer: event.answer as Answer }
    return {
      state: [...(events ?? []), { requested, ...(answered && { answered }) }],
      task: requested,
      ...(event.type === 'move' && random() < TIMER_SHARE && { timerAtMs: nowMs + TIMER_MS }),
    }
  },
  view: () => null,
}
