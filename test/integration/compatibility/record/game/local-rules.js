// Every event draws a secret card. The move `think` also sets the timer and requests a task.
export function reduce(state, event, { players, settings, nowMs, random }) {
  const card = Math.floor(random() * 1_000_000)
  const events = [...(state?.events ?? []), { ...event, card }]

  return {
    state: { events, players, settings },
    turn: ['bob'],
    summary: { events: events.length },
    log: [{ data: event.type }, { data: card, to: ['ann'] }],
    ...(event.move === 'think' && { timerAtMs: nowMs + 60_000, task: { card } }),
  }
}

export function view(state, userId) {
  return userId === 'ann' ? state : { eventCount: state.events.length }
}
