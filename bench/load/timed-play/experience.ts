// Turns the records of duels into what their players experienced.
import type { PlayedDuel } from './arena.ts'
import type { Duel } from './duel.ts'
import { TURN_MS } from '../../../test/support/load/timed-rules.ts'

export type Experience = ReturnType<typeof summarize>

export function summarize(played: readonly PlayedDuel[]) {
  const active = played.filter(({ duel }) => !duel.hasIdlePlayer)
  return {
    matchesWithLostTurn: active.filter(({ state }) => state.turns.some(({ isLost }) => isLost)).length,
    playersWithLostTurn: new Set(active.flatMap(losersOfTurns)).size,
    maxOverchargeMs: Math.max(...active.flatMap(overchargesMs)),
    longestWaitMs: Math.max(...active.flatMap(({ duel }) => waitsMs(duel))),
    errors: active.flatMap(({ duel }) => duel.errors),
    lostMoves: played.flatMap(lostMoveIds).length,
    repeatedMoves: played.flatMap(repeatedMoveIds).length,
    missingResults: played.filter(({ isResultDelivered }) => isResultDelivered === false).length,
  }
}

/**
 * Returns true once a turn has begun after the given time, and its move and all earlier moves are confirmed. Against an
 * idle player, that takes a timer.
 */
export function hasResumed(duel: Duel, afterMs: number): boolean {
  const next = duel.firstTurnAfter(afterMs)
  if (!next) return false
  return duel.turns
    .values()
    .every(({ number, confirmedAtMs }) => number > next.number || confirmedAtMs < Infinity)
}

/** Returns how long after the recovery each move that was pending at that time was confirmed. */
export function pendingMoveDelaysMs({ turns }: Duel, recoveredAtMs: number): number[] {
  return [...turns.values()]
    .filter(({ movedAtMs, confirmedAtMs }) => movedAtMs < recoveredAtMs && confirmedAtMs > recoveredAtMs)
    .map(({ confirmedAtMs }) => confirmedAtMs - recoveredAtMs)
}

/** Returns how long after each of the opponent's confirmed moves in the interval the first player saw their turn. */
export function notificationDelaysMs({ turns }: Duel, fromMs: number, toMs: number): number[] {
  return [...turns.values()]
    .filter(({ number, confirmedAtMs }) => number % 2 === 1 && confirmedAtMs > fromMs && confirmedAtMs < toMs)
    .map(({ number, confirmedAtMs }) =>
      Math.max(0, (turns.get(number + 1)?.seenAtMs ?? Infinity) - confirmedAtMs),
    )
}

/**
 * Returns how long after its deadline the opponent saw the idle player's first turn end. It uses real time, because
 * match time would hide a pause that the idle player has caused.
 */
export function timerDelayMs({ turns }: Duel): number {
  const [before, after] = [turns.get(0), turns.get(2)]
  return before && after ? after.seenAtMs - before.movedAtMs - TURN_MS : Infinity
}

/** Returns what the chess clock charged for each turn beyond the player's thinking time. */
function overchargesMs({ duel, state }: PlayedDuel): number[] {
  const overcharges = state.turns.map(({ chargedMs }, number) => {
    const turn = duel.turns.get(number)
    return chargedMs - (turn ? turn.movedAtMs - turn.seenAtMs : 0)
  })
  // The first turn includes the time that matchmaking takes to notify the players.
  return overcharges.slice(1)
}

/** Returns the time from each move in the interval until a player saw a later turn. */
export function waitsMs(duel: Duel, fromMs = 0, toMs = Infinity): number[] {
  return [...duel.turns.values()].flatMap(({ movedAtMs }) => {
    const next = duel.firstTurnAfter(movedAtMs)
    return next && movedAtMs >= fromMs && movedAtMs < toMs ? next.seenAtMs - movedAtMs : []
  })
}

function losersOfTurns({ state: { turns, players } }: PlayedDuel): string[] {
  return players.filter((_, seat) => turns.some(({ isLost }, number) => isLost && number % 2 === seat))
}

function lostMoveIds({ duel, state }: PlayedDuel): number[] {
  return duel.acknowledgedMoveIds.filter((id) => !state.moveIds.includes(id))
}

function repeatedMoveIds({ state: { moveIds } }: PlayedDuel): number[] {
  return moveIds.filter((id, index) => moveIds.indexOf(id) !== index)
}
