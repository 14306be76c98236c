import type { Rules } from '#src/backend/matches/rules/rules.ts'

export const HOUR_MS = 3_600_000
export const DAY_MS = 24 * HOUR_MS

/** A move can bring the deadline forward as well as postpone it. The shortest timer fires during the faults. */
const TURNS_MS = [12_000, 10 * HOUR_MS, 10 * HOUR_MS, 30 * HOUR_MS, 3 * DAY_MS, null]
const LAST_TURN = 4

export interface AsyncState {
  /** Equals the state version, because every event opens a new turn. */
  readonly turn: number
  readonly event: string
  readonly mover: string
  /** Null if the turn has no timer. */
  readonly turnMs: number | null
}

/** A timer skips a turn, and a second one in a row ends the match. The summary is the turn's number. */
export const ASYNC_RULES: Rules<AsyncState, unknown, null> = {
  reduce(previous, event, { players, nowMs, random }) {
    if (event.type === 'move' && event.userId !== previous?.mover) return { error: 'It is not your turn.' }

    const turn = (previous?.turn ?? 0) + 1
    const mover = players[turn % players.length]?.userId ?? ''
    const turnMs = TURNS_MS[Math.floor(random() * TURNS_MS.length)] ?? null
    const state = { turn, event: event.type, mover, turnMs }

    const isIdle = event.type === 'timer' && previous?.event === 'timer'
    if (isIdle || turn > LAST_TURN || players.length < 2) return { state, result: 'over' }
    return { state, turn: [mover], summary: turn, timerAtMs: turnMs === null ? null : nowMs + turnMs }
  },
  view: () => null,
}
