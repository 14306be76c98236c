import type { Rules, RulesEvent } from '#src/backend/matches/rules/rules.ts'

const EVENTS_PER_MATCH = 16
const TIMER_MS = 1_000
const SECRET = /secret of ([\w-]+)/g

/** The rules reject every ticket that has this `data`. */
export const BANNED_DATA = 'banned'

export interface GameState {
  /** One entry per event. Two entries are equal only if the same event was applied twice. */
  readonly log: readonly string[]
  /** Each event with its time and a random number, so that the checker can replay it. */
  readonly events: readonly { event: RulesEvent; nowMs: number; roll: number }[]
  /** Each current player has a secret that only their own view contains. */
  readonly secrets: Readonly<Record<string, string>>
  /** The event that set the most recent timer. */
  readonly timerSetBy: string
  readonly hasTimer: boolean
}

export interface GameMove {
  readonly id: string
  readonly isIllegal: boolean
}

export interface GameView {
  readonly log: readonly string[]
  readonly secret: string | undefined
}

const INITIAL: GameState = { log: [], events: [], secrets: {}, timerSetBy: '', hasTimer: false }

/** A game whose state is the list of its events, so that the checker can read the sequence from any stored state. */
export const SIM_RULES: Rules<GameState | null, GameMove, GameView> = {
  reduce(previous, event, { players, nowMs, random }) {
    if (event.type === 'move' && (event.move as GameMove).isIllegal) return { error: 'The move is illegal.' }
    const reject = players.filter(({ data }) => data === BANNED_DATA).map(({ userId }) => userId)
    if (reject.length > 0) return { error: 'The ticket is banned.', reject }

    const state = previous ?? INITIAL
    const secrets = { ...state.secrets }
    const deal = (userId: string) => (secrets[userId] = `secret of ${userId}: ${random()}`)
    if (event.type === 'start') for (const { userId } of players) deal(userId)
    if (event.type === 'join') deal(event.userId)
    const entry = toEntry(event, state)
    if (event.type === 'leave') delete secrets[event.userId]
    const log = [...state.log, entry]
    const events = [...state.events, { event, nowMs, roll: random() }]
    const hasTimer = event.type !== 'timer'
    const setsTimer = hasTimer && !state.hasTimer
    return {
      state: { log, events, secrets, hasTimer, timerSetBy: setsTimer ? entry : state.timerSetBy },
      ...(setsTimer && { timerAtMs: nowMs + TIMER_MS }),
      ...(log.length >= EVENTS_PER_MATCH && { result: entry }),
      backfill: true,
    }
  },
  view: (state, userId) => ({ log: state?.log ?? [], secret: state?.secrets[userId] }),
}

/** Returns the players whose secrets appear anywhere in a message. */
export function findSecretOwners(message: string): string[] {
  return [...message.matchAll(SECRET)].map(([, userId = '']) => userId)
}

/** A player can join and leave repeatedly, so those entries include their position. */
function toEntry(event: RulesEvent, { log, timerSetBy }: GameState): string {
  if (event.type === 'move') return (event.move as GameMove).id
  if ('userId' in event) return `${event.type} ${event.userId} ${log.length}`
  return event.type === 'timer' ? `timer of ${timerSetBy}` : 'start'
}
