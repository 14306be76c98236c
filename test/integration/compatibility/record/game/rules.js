// Every event draws a random card, which only its owner may see. A move can also set the timer and log a note.
const TIMER_MS = { cards: 3_600_000, daily: 3 * 86_400_000 }

export function reduce(state, event, { players, queue, nowMs, random }) {
  const userIds = players.map(({ userId }) => userId)
  const draw = () => Math.floor(random() * 1_000_000)

  if (event.type === 'start') {
    const hands = Object.fromEntries(userIds.map((userId) => [userId, [draw()]]))
    return { state: { events: [], hands }, turn: userIds.slice(0, 1), timerAtMs: nowMs + TIMER_MS[queue] }
  }

  const { userId = userIds[0], move = {} } = event
  if (move === 'cheat') return { error: 'That move is illegal.' }

  const card = draw()
  state.hands[userId].push(card)
  state.events.push(`${event.type} by ${userId}`)
  return {
    state,
    turn: userIds.filter((other) => other !== userId),
    summary: { events: state.events.length },
    log: [{ data: { drew: userId } }, { data: { card, note: move.note }, to: [userId] }],
    ...(move.timerMs && { timerAtMs: nowMs + move.timerMs }),
  }
}

export function view({ events, hands }, userId) {
  return { events, hand: hands[userId] }
}

export function spectate({ events }) {
  return { events }
}
