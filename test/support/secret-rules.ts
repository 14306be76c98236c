// A rules module for tests. Each player has a secret number, and a move tells `reduce` what to return.
import type { RulesContext, RulesEvent, RulesOutcome } from '#src/backend/index.ts'

export interface State {
  readonly events: readonly string[]
  readonly secrets: Readonly<Record<string, number>>
}

export interface View {
  readonly events: readonly string[]
  readonly secret: number | undefined
}

export function reduce(
  state: State | null,
  event: RulesEvent,
  { players, random }: RulesContext,
): RulesOutcome<State> {
  const move = event.type === 'move' ? event.move : undefined
  if (move === 'illegal') return { error: 'That move is illegal.' }
  if (move === 'throw') throw new Error('a bug in the rules')
  const reject = players.filter(({ data }) => data === 'banned').map(({ userId }) => userId)
  if (reject.length > 0) return { error: 'That deck is banned.', reject }
  const name = 'userId' in event ? `${event.type} ${event.userId}` : event.type
  const secrets = Object.fromEntries(
    players.map(({ userId }) => [userId, state?.secrets[userId] ?? random()]),
  )
  return { state: { events: [...(state?.events ?? []), name], secrets }, ...Object(move).outcome }
}

export function view({ events, secrets }: State, userId: string): View {
  return { events, secret: secrets[userId] }
}

export function spectate({ events }: State): string | undefined {
  return events.at(-1)
}
