// Suppose that everyone plays a card, and then votes. Ann plays last, with one second left, and still needs time to
// vote. So every clock restarts when a new decision begins: the game starts to wait for a seat, or waits for it in
// another turn or stage. Bob could use that to stall, by making an offer and withdrawing it. Once he has begun five
// decisions in a row in one turn, his actions restart only the clocks of other seats that get a new decision.
import type { Ctx } from '../client/boardgame-io/messages.ts'

const MAX_RESTARTS = 5

export interface Clock {
  readonly playerID: string
  readonly turn: number
  /** The stage in which the game is waiting for the seat, or `null` while it is not. */
  readonly stage: string | null
  readonly deadlineMs: number
  /** How many decisions the seat has begun in this turn since another seat acted. */
  readonly restarts: number
  /** How often `onTimeout` has acted since the deadline. */
  readonly timeouts: number
}

/** Returns a clock for each seat that the game has waited for in this turn. A restarted one ends at `deadlineMs`. */
export function updateClocks(
  previous: readonly Clock[],
  ctx: Ctx,
  awaitedIDs: readonly string[],
  actorID: string | undefined,
  deadlineMs: number,
): Clock[] {
  const { turn, activePlayers } = ctx
  const clocks = new Map(previous.filter((clock) => clock.turn === turn).map((one) => [one.playerID, one]))
  const stageOf = (id: string) => (awaitedIDs.includes(id) ? (activePlayers?.[id] ?? '') : null)
  const deciders = awaitedIDs.filter((id) => clocks.get(id)?.stage !== stageOf(id))

  const actorClock = clocks.get(actorID ?? '')
  const restarts = actorClock ? actorClock.restarts + Number(deciders.length > 0) : 0
  const restarted = restarts > MAX_RESTARTS ? deciders.filter((id) => id !== actorID) : awaitedIDs
  for (const playerID of deciders.length > 0 ? restarted : [])
    clocks.set(playerID, { playerID, turn, stage: null, deadlineMs, restarts: 0, timeouts: 0 })

  return [...clocks].map(([id, clock]) => ({
    ...clock,
    stage: stageOf(id),
    restarts: id === actorID ? restarts : 0,
  }))
}
