// A game for two with a chess clock. The lobby's settings are each player's time, and the only legal move is `pass`.
import type { RulesContext, RulesEvent, RulesOutcome } from '../../src/backend/index.ts'

/** About as much work as listing the legal moves of a chess position. */
const VALIDATION_STEPS = 50_000

export interface Game {
  /** The player to move, followed by the opponent. */
  readonly players: readonly [Player, Player]
  readonly turnStartedAtMs: number
}

interface Player {
  readonly userId: string
  /** The time left at the start of this turn. */
  readonly clockMs: number
}

export function reduce(
  game: Game | null,
  event: RulesEvent,
  { players, settings, nowMs }: RulesContext,
): RulesOutcome<Game> {
  if (!game) {
    const [host, guest] = players.map(({ userId }) => ({ userId, clockMs: Number(settings) }))
    return host && guest ? startTurn(host, guest, nowMs) : { error: 'The game needs two players.' }
  }

  const [mover, opponent] = game.players
  if (event.type === 'timer') return { state: game, result: { winner: opponent.userId } }
  if (event.type !== 'move') return { state: game }

  if (event.userId !== mover.userId) return { error: 'It is not your turn.' }
  if (!isLegal(event.move)) return { error: 'That move is not legal.' }
  return startTurn(opponent, { ...mover, clockMs: mover.clockMs - (nowMs - game.turnStartedAtMs) }, nowMs)
}

export function view(game: Game): Game {
  return game
}

function startTurn(mover: Player, opponent: Player, nowMs: number): RulesOutcome<Game> {
  return { state: { players: [mover, opponent], turnStartedAtMs: nowMs }, timerAtMs: nowMs + mover.clockMs }
}

function isLegal(move: unknown): boolean {
  let hash = 1
  for (let step = 0; step < VALIDATION_STEPS; step++) hash = (hash * 31) % 65_537
  return hash > 0 && move === 'pass'
}
