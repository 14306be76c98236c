// A rules module for tests. It has a chess clock, and a player who stays away forfeits.
import type { RulesContext, RulesEvent, RulesOutcome } from '#src/backend/index.ts'

export const CLOCK_MS = 20_000
const FORFEIT_MS = 8_000

export interface State {
  readonly turn: string
  readonly turnStartedAtMs: number
  readonly leftMs: Readonly<Record<string, number>>
  readonly away?: { readonly userId: string; readonly forfeitAtMs: number } | undefined
}

export function reduce(
  state: State | null,
  event: RulesEvent,
  { players, nowMs }: RulesContext,
): RulesOutcome<State> {
  const userIds = players.map(({ userId }) => userId).sort()
  if (state === null) {
    const leftMs = Object.fromEntries(userIds.map((userId) => [userId, CLOCK_MS]))
    return playOn({ turn: userIds[0] ?? '', turnStartedAtMs: nowMs, leftMs })
  }

  switch (event.type) {
    case 'move': {
      if (event.userId !== state.turn) return { error: 'It is not your turn.' }
      if (event.move === 'illegal') return { error: 'That move is not legal.' }
      const leftMs = { ...state.leftMs, [state.turn]: flagAtMs(state) - nowMs }
      const turn = userIds.find((userId) => userId !== state.turn) ?? ''
      return playOn({ ...state, turn, turnStartedAtMs: nowMs, leftMs })
    }
    case 'away':
      return playOn({ ...state, away: { userId: event.userId, forfeitAtMs: nowMs + FORFEIT_MS } })
    case 'back':
      return playOn({ ...state, away: undefined })
    case 'timer':
      return { state, result: { loser: nowMs < flagAtMs(state) ? state.away?.userId : state.turn } }
    default:
      return { state }
  }
}

export function view(state: State): State {
  return state
}

function playOn(state: State): RulesOutcome<State> {
  return { state, timerAtMs: Math.min(flagAtMs(state), state.away?.forfeitAtMs ?? Infinity) }
}

function flagAtMs({ turn, turnStartedAtMs, leftMs }: State): number {
  return turnStartedAtMs + (leftMs[turn] ?? 0)
}
