import { setTimeout as sleep } from 'node:timers/promises'
import { HAND_SIZE, type Move, type View } from './rules.ts'

const MOVE_TIMEOUT_MS = 60_000

/** After a `disconnect`, the player's session must expire. */
export type Departure = 'exit' | 'disconnect'

/** One player's connection to a match. */
export interface Seat {
  readonly send: (move: Move) => unknown
  readonly onView: (listener: (view: Pick<View, 'turn'>) => void) => void
  readonly leave?: (departure: Departure) => Promise<void>
}

/** The time from sending a move until each player sees it. */
export interface MoveTiming {
  readonly moverMs: number
  readonly opponentMs: number
}

/** A match on any of the measured systems. */
export class Table {
  readonly #seats: readonly Seat[]
  readonly #waiters: (() => void)[] = []
  #turn = 0

  constructor(seats: readonly Seat[]) {
    this.#seats = seats
    for (const [index, seat] of seats.entries())
      seat.onView(({ turn }) => {
        if (turn === this.#turn) this.#waiters[index]?.()
      })
  }

  /** Plays the next turn, and resolves when both players have seen it. */
  async move(options?: Pick<Move, 'endsMatch' | 'logEntries'>): Promise<MoveTiming> {
    const mover = this.#turn++ % 2
    const [moverMs, opponentMs] = await Promise.all([
      this.#timeUntilSeen(mover),
      this.#timeUntilSeen(1 - mover),
      this.#seats[mover]?.send({ card: this.#turn % HAND_SIZE, ...options }),
    ])
    return { moverMs, opponentMs }
  }

  /** Plays the next turn, and lets the turn after it time out. Resolves when both players have seen that. */
  async moveAndTimeOut(nextTurnMs: number): Promise<void> {
    const mover = this.#turn % 2
    this.#turn += 2
    await Promise.all([
      this.#timeUntilSeen(mover),
      this.#timeUntilSeen(1 - mover),
      this.#seats[mover]?.send({ card: 0, nextTurnMs }),
    ])
  }

  async leave(departure: Departure): Promise<void> {
    await Promise.all(this.#seats.map(async (seat) => seat.leave?.(departure)))
  }

  async #timeUntilSeen(seat: number): Promise<number> {
    const startMs = performance.now()
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    const fail = () => reject(new Error(`a player did not see a move within ${MOVE_TIMEOUT_MS} ms`))
    const timer = setTimeout(fail, MOVE_TIMEOUT_MS).unref()
    this.#waiters[seat] = resolve

    await promise
    clearTimeout(timer)
    return performance.now() - startMs
  }
}

export interface Pace {
  readonly rounds: number
  readonly intervalMs: number
}

/**
 * Calls `act` for every item in each round, evenly spread over the interval. A slow call delays that item's next call,
 * so the number of calls does not depend on the machine.
 */
export async function inRounds<Item, Result>(
  items: readonly Item[],
  { rounds, intervalMs }: Pace,
  act: (item: Item) => Promise<Result>,
): Promise<Result[]> {
  const startMs = performance.now()
  const results: Result[] = []
  const repeat = async (item: Item, index: number) => {
    for (let round = 0; round < rounds; round++) {
      const dueAtMs = startMs + (round + index / items.length) * intervalMs
      await sleep(Math.max(0, dueAtMs - performance.now()))
      results.push(await act(item))
    }
  }

  await Promise.all(items.map(repeat))
  return results
}
