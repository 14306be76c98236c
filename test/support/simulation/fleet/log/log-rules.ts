import type { Rules, RulesLogEntry } from '#src/backend/matches/rules/rules.ts'

/** Together with the padding, this fills more chunks than one page of the log has. */
const EVENTS_PER_MATCH = 120
const PADDING = '.'.repeat(500)
const SILENT_EVENT_INTERVAL = 7
const TIMER_MS = 400

export interface LoggedEvent {
  readonly type: string
  readonly userId: string | undefined
  readonly nowMs: number
}

export interface LogState {
  readonly userIds: readonly string[]
  /** The event at index `i` produced the state version `i + 1`. */
  readonly events: readonly LoggedEvent[]
}

/** Everyone can move at any time. The state lists the events, so that the checker can rebuild the log from it. */
export const LOG_RULES: Rules<LogState, unknown, null> = {
  reduce(state, event, { players, nowMs }) {
    const logged = { type: event.type, userId: 'userId' in event ? event.userId : undefined, nowMs }
    const userIds = state?.userIds ?? players.map(({ userId }) => userId)
    const events = [...(state?.events ?? []), logged]
    return {
      state: { userIds, events },
      log: entriesOf(logged, events.length, userIds),
      ...(event.type === 'move' && { timerAtMs: nowMs + TIMER_MS }),
      ...(events.length >= EVENTS_PER_MATCH && { result: 'over' }),
    }
  },
  view: () => null,
}

/** Most events log a public entry, and a private one for one or two members. */
export function entriesOf(event: LoggedEvent, version: number, userIds: readonly string[]): RulesLogEntry[] {
  if (version % SILENT_EVENT_INTERVAL === 0) return []

  const to = userIds.filter((userId, seat) => userId === event.userId || seat === version % userIds.length)
  return [{ data: { ...event, padding: PADDING } }, { data: { ...event, to, padding: PADDING }, to }]
}
