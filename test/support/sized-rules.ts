// Rules whose moves choose how many bytes of JSON the state, the views and the result have.
import type { RulesContext, RulesEvent } from '#src/backend/index.ts'

export interface Sizes {
  readonly stateBytes?: number
  readonly viewBytes?: number
  /** Ends the match. */
  readonly resultBytes?: number
  /** Sets a timer, which keeps the state as it is. */
  readonly timerInMs?: number
}

export interface State {
  readonly viewBytes: number
  readonly padding: string
}

/** Returns a string whose JSON has this many bytes. */
export const stringOfBytes = (bytes: number) => 'x'.repeat(Math.max(0, bytes - 2))

export function reduce(state: State | null, event: RulesEvent, { nowMs, settings }: RulesContext) {
  if (state && event.type !== 'move') return { state }

  const sizes = (event.type === 'move' ? event.move : (settings ?? {})) as Sizes
  const { stateBytes = 0, viewBytes = 2, resultBytes, timerInMs } = sizes
  const emptyBytes = JSON.stringify({ viewBytes, padding: '' }).length
  return {
    state: { viewBytes, padding: 'x'.repeat(Math.max(0, stateBytes - emptyBytes)) },
    result: resultBytes && stringOfBytes(resultBytes),
    timerAtMs: timerInMs && nowMs + timerInMs,
  }
}

export const view = (state: State) => stringOfBytes(state.viewBytes)
export const spectate = view
