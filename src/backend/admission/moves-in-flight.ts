// A server with a third of the CPU time that it needs takes several seconds for each move. If it dropped the moves that
// have waited too long, their players would send them again, with a later arrival time and at a higher cost. The server
// would soon do nothing but reject retries. It therefore keeps a move until the move is applied, even if its sender
// disconnects, and a copy of that move only waits for the same outcome.
//
// Waiting is pointless on a server that has lost the store. Clients do not repeat a move while their socket works, so
// such a server must reject the move for its player to try another server.
import { Alarm } from '../../base/alarm.ts'
import type { ByteBudget } from '../../base/byte-budget.ts'
import type { Deadline, Runtime } from '../../base/runtime-port.ts'
import type { Match } from '../matches/match.ts'
import type { Move } from '../matches/rules/moves.ts'
import { MAX_MOVE_WAIT_MS, MAX_MOVE_WAIT_WITHOUT_STORE_MS } from './deadlines.ts'

/** After this long without a response, the clients send the move again. */
export const CLIENT_PATIENCE_MS = 30_000
const CHECK_INTERVAL_MS = 250
/** The server is behind if this many moves have waited for this long. A few slow moves can have other causes. */
export const MIN_DELAYED_MOVES = 16
export const MIN_DELAY_MS = 1_000

export interface MovesInFlightDeps {
  readonly outageMonitor: { readonly hasLostStore: boolean }
  readonly runtime: Runtime
}

/** `isAbandoned` returns true once the player may have sent the move to another server. */
type ApplyMove = (deadline: Deadline, isAbandoned: () => boolean) => Promise<Match>

interface Sender {
  readonly isDisconnected: () => boolean
  /** Only moves with priority count toward `isBehind`. A flood of other moves must not lock out newcomers. */
  readonly hasPriority: boolean
  readonly budget?: ByteBudget | undefined
}

interface PendingMove {
  readonly arrivedAtMs: number
  readonly deadline: Deadline
}

/** The moves that this server has received, and has not finished. */
export class MovesInFlight {
  readonly #deps: MovesInFlightDeps
  readonly #alarm: Alarm
  readonly #moves = new Set<PendingMove>()
  /** Oldest first. */
  readonly #priorityMoves = new Set<PendingMove>()
  readonly #outcomes = new Map<string, Promise<Match>>()

  constructor(deps: MovesInFlightDeps) {
    this.#deps = deps
    this.#alarm = new Alarm(deps.runtime, () => this.#failIfStoreIsLost())
  }

  get isBehind(): boolean {
    const [move] = this.#priorityMoves.values().drop(MIN_DELAYED_MOVES - 1)
    return move !== undefined && this.#deps.runtime.monotonicNowMs() - move.arrivedAtMs >= MIN_DELAY_MS
  }

  /** Returns the outcome of an earlier copy of the move, if that copy is still pending. */
  find(matchId: string, move: Move): Promise<Match> | undefined {
    return this.#outcomes.get(keyOf(matchId, move))
  }

  add(matchId: string, move: Move, sender: Sender, apply: ApplyMove): Promise<Match> {
    const outcome = this.#track(sender, apply)
    if (move.updateId === undefined) return outcome

    const key = keyOf(matchId, move)
    this.#outcomes.set(key, outcome)
    return outcome.finally(() => this.#outcomes.delete(key))
  }

  async #track({ isDisconnected, hasPriority, budget }: Sender, apply: ApplyMove): Promise<Match> {
    const { runtime } = this.#deps
    const deadline = runtime.deadline(MAX_MOVE_WAIT_MS, { priority: 'move', budget })
    const move = { arrivedAtMs: runtime.monotonicNowMs(), deadline }
    this.#moves.add(move)
    if (hasPriority) this.#priorityMoves.add(move)
    this.#alarm.wakeBy(move.arrivedAtMs + MAX_MOVE_WAIT_WITHOUT_STORE_MS)

    const isAbandoned = () =>
      isDisconnected() || runtime.monotonicNowMs() - move.arrivedAtMs >= CLIENT_PATIENCE_MS

    try {
      return await apply(deadline, isAbandoned)
    } finally {
      deadline.dispose()
      this.#moves.delete(move)
      this.#priorityMoves.delete(move)
      if (this.#moves.size === 0) this.#alarm.cancel()
    }
  }

  #failIfStoreIsLost(): void {
    const { outageMonitor, runtime } = this.#deps
    const nowMs = runtime.monotonicNowMs()
    this.#alarm.wakeBy(nowMs + CHECK_INTERVAL_MS)
    if (!outageMonitor.hasLostStore) return

    for (const { arrivedAtMs, deadline } of this.#moves)
      if (nowMs - arrivedAtMs >= MAX_MOVE_WAIT_WITHOUT_STORE_MS)
        deadline.cancel('this server cannot use the store')
  }
}

function keyOf(matchId: string, { userId, updateId }: Move): string {
  return JSON.stringify([matchId, userId, updateId])
}
