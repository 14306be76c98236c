// The players take turns to send numbers. Each has a secret, which appears in their view and in private log entries.
import type { RulesContext, RulesEvent, RulesOutcome } from '#src/backend/index.ts'

/** Longer than any restart takes on a busy machine, so a turn runs out only if a player is stranded. */
const TURN_MS = 30_000
/** A restarting server can miss a change to an asynchronous match, and then finds it with its next poll. */
const ASYNC_POLL_MS = 30_000

export interface State {
  readonly moves: readonly number[]
  readonly turn: string
  readonly secrets: Readonly<Record<string, string>>
  readonly isFinishing: boolean
}

export interface View {
  readonly moves: readonly number[]
  readonly turn: string
  readonly secret: string | undefined
}

export function secretOf(userId: string): string {
  return `the secret of ${userId}`
}

export function reduce(state: State, event: RulesEvent, context: RulesContext): RulesOutcome<State> {
  const { players, queue, nowMs } = context
  const turnMs = queue === 'async' ? TURN_MS + ASYNC_POLL_MS : TURN_MS
  const userIds = players.map(({ userId }) => userId)
  const startTurn = (next: State) => ({ state: next, turn: [next.turn], timerAtMs: nowMs + turnMs })

  if (event.type === 'start') {
    const secrets = Object.fromEntries(userIds.map((userId) => [userId, secretOf(userId)]))
    return startTurn({ moves: [], turn: userIds[0] ?? '', secrets, isFinishing: false })
  }
  if (event.type === 'timer') return { state, result: state.isFinishing ? 'finished' : 'a turn ran out' }
  if (event.type !== 'move') return { state, result: `unexpected ${event.type}` }

  const { userId, move } = event
  // A timer ends every match, which shows that timers still fire.
  if (typeof move !== 'number') return { state: { ...state, isFinishing: true }, timerAtMs: nowMs }
  if (userId !== state.turn) return { error: 'It is not your turn.' }

  const turn = userIds.find((other) => other !== userId) ?? ''
  return {
    ...startTurn({ ...state, moves: [...state.moves, move], turn }),
    log: [{ data: move }, { data: secretOf(userId), to: [userId] }],
  }
}

export function view({ moves, turn, secrets }: State, userId: string): View {
  return { moves, turn, secret: secrets[userId] }
}
