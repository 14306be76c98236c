// Each player whom the game is waiting for has a clock of their own. Suppose that Ann plays an attack with one second
// left, which puts Bob in the stage `defend`. With one clock for the whole turn, Bob would run out of time. His clock
// therefore starts when the game begins to wait for him, or when another player changes his stage. A player's own
// actions never restart their clock within a turn.
import type { Ctx } from '../client/boardgame-io/messages.ts'

export interface Clock {
  readonly playerID: string
  readonly turn: number
  readonly stage: string | null
  readonly deadlineMs: number
  /** How often `onTimeout` has acted since the deadline. */
  readonly timeouts: number
}

interface Change {
  readonly ctx: Ctx
  /** The players whom the game is now waiting for. */
  readonly playerIDs: readonly string[]
  /** The player whose action has caused the change, if any. */
  readonly actorID: string | undefined
  /** The deadline of a clock that starts now. */
  readonly deadlineMs: number
}

/**
 * Returns the clocks in the order in which they run out. Some games keep a player active after their move, so among
 * equal deadlines, the player who has been idle the longest comes first.
 */
export function updateClocks(
  clocks: readonly Clock[],
  { ctx, playerIDs, actorID, deadlineMs }: Change,
): Clock[] {
  const stageOf = (playerID: string) => ctx.activePlayers?.[playerID] ?? null
  const isRunning = ({ playerID, turn, stage }: Clock) =>
    playerIDs.includes(playerID) && turn === ctx.turn && (playerID === actorID || stage === stageOf(playerID))

  const running = clocks.filter(isRunning).map((clock) => ({ ...clock, stage: stageOf(clock.playerID) }))
  const started = playerIDs
    .filter((playerID) => !running.some((clock) => clock.playerID === playerID))
    .map((playerID) => ({ playerID, turn: ctx.turn, stage: stageOf(playerID), deadlineMs, timeouts: 0 }))

  const hasActed = ({ playerID }: Clock) => Number(playerID === actorID)
  return [...running, ...started].sort((a, b) => a.deadlineMs - b.deadlineMs || hasActed(a) - hasActed(b))
}
