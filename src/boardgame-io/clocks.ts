// Suppose that everyone plays a card, and then votes. Ann plays last, with one second left, and still needs time to
// vote. So every clock restarts when a new decision begins: the game starts to wait for a seat, or waits for it in
// another turn or stage. Bob could use that to stall, by making an offer and withdrawing it. After five restarts in
// a row, his actions therefore give time only to an opponent who gets a new decision. He cannot withdraw a roll of the
// dice, so a decision that begins with one resets that count.
import type { Ctx } from '../client/boardgame-io/messages.ts'

const MAX_RESTARTS = 5
/** `ActivePlayers.ALL_ONCE` puts the players in a stage without a name. Leaving that stage begins a new decision. */
const UNNAMED_STAGE = '(unnamed)'

export interface Clock {
  readonly playerID: string
  readonly turn: number
  /** The seat's stage, or `''` if it has none. It is `null` while the game is not waiting for the seat. */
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
  { turn, activePlayers }: Ctx,
  awaitedIDs: readonly string[],
  actor: { readonly playerID: string; readonly hasDrawn: boolean } | undefined,
  deadlineMs: number,
): Clock[] {
  const clocks = new Map(previous.filter((one) => one.turn === turn).map((one) => [one.playerID, one]))
  const stageOf = (id: string) => {
    if (!awaitedIDs.includes(id)) return null
    return activePlayers ? activePlayers[id] || UNNAMED_STAGE : ''
  }
  const renewed = awaitedIDs.filter((id) => clocks.get(id)?.stage !== stageOf(id))
  const actorClock = actor && clocks.get(actor.playerID)

  let restarts = actorClock?.restarts ?? 0
  if (renewed.length > 0) {
    restarts = actorClock && !actor.hasDrawn ? restarts + 1 : 0
    const restarted = restarts > MAX_RESTARTS ? renewed.filter((id) => id !== actor?.playerID) : awaitedIDs
    for (const playerID of restarted)
      clocks.set(playerID, { playerID, turn, stage: null, deadlineMs, restarts: 0, timeouts: 0 })
  }

  const restartsOf = (id: string) => (id === actor?.playerID ? restarts : 0)
  return [...clocks].map(([id, clock]) => ({ ...clock, stage: stageOf(id), restarts: restartsOf(id) }))
}
