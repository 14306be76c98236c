import type { Rules } from '#src/backend/matches/rules/rules.ts'

/** An asynchronous turn outlasts the limit for its notification. */
export const TURN_MS = { live: 20_000, async: 45_000 }
export type QueueName = keyof typeof TURN_MS

/** A move, or a task's answer. */
export interface Action {
  /** The true time, for the checker. */
  readonly sentAtMs: number
  readonly requestsTask?: boolean
}

export interface GameState extends Partial<Action> {
  readonly turn: number
  /** Absent while a task is pending, and after the end. */
  readonly mover?: string
}

/** The players take turns until a timer ends the match. A move can give the next turn to a task, which has no timer. */
export const LIVENESS_RULES: Rules<GameState, Action, GameState> = {
  reduce(previous, event, { players, queue, nowMs }) {
    if (event.type === 'move' && event.userId !== previous?.mover) return { error: 'It is not your turn.' }

    const turn = (previous?.turn ?? 0) + 1
    if (event.type === 'timer') return { state: { turn }, result: 'timeout' }

    let action: Action | undefined
    if (event.type === 'move') action = event.move as Action
    if (event.type === 'answer') action = event.answer as Action
    if (action?.requestsTask) return { state: { turn, ...action }, turn: [], task: turn, timerAtMs: null }

    const mover = players[turn % players.length]?.userId ?? ''
    const timerAtMs = nowMs + TURN_MS[queue as QueueName]
    return { state: { turn, mover, ...action }, turn: [mover], summary: turn, timerAtMs }
  },
  view: (state) => state,
}
