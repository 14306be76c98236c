import type { RulesEvent, RulesOutcome } from '#src/backend/index.ts'

/** Fills a chunk every few moves, so that a client that reconnects has a gap to fetch. */
const PADDING = '.'.repeat(300)

export interface LogData {
  readonly type: 'played' | 'drew'
  readonly userId: string
  readonly move: number
  readonly padding: string
}

/** Everyone can move at any time. A number logs a public entry and a private one, and any other move ends the match. */
export function reduce(_state: unknown, event: RulesEvent): RulesOutcome<object> {
  if (event.type !== 'move') return { state: {} }
  const { userId, move } = event
  if (typeof move !== 'number') return { state: {}, result: 'over' }

  const data = (type: LogData['type']): LogData => ({ type, userId, move, padding: PADDING })
  return { state: {}, log: [{ data: data('played') }, { data: data('drew'), to: [userId] }] }
}

export function view(): object {
  return {}
}
