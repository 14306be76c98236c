// A server with a third of the CPU time that it needs takes several seconds for each move. If it dropped the moves that
// have waited too long, their players would send them again, with a later arrival time and at a higher cost. The server
// would soon do nothing but reject retries. It therefore keeps a move until the move is applied, even if its sender
// disconnects, and a copy of that move only waits for the same outcome. A shutdown waits for the move too.
//
// Waiting is pointless on a server that has lost the store. Clients do not repeat a move while their socket works, so
// such a server must reject the move for its player to try another server.
import { Alarm } from '../../base/alarm.ts'
import type { ByteBudget } from '../../base/byte-budget.ts'
import type { Deadline, Runtime } from '../../base/runtime-port.ts'
import type { Match } from '../matches/match.ts'
import type { Move } from '../matches/rules/moves.ts'
import { MAX_QUEUED_PER_PLAYER, tooManyQueued } from '../matches/writes/limits.ts'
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
  readonly outcome: Promise<Match>
}

/** The patient moves that this server has received, and has not finished. */
export class MovesInFlight {
  readonly #deps: MovesInFlightDeps
  readonly #alarm: Alarm
  readonly #moves = new Set<PendingMove>()
  /** Oldest first. */
  readonly #priorityMoves = new Set<PendingMove>()
  /** The waiting copies of each move that has an ID, oldest first. */
  readonly #copies = new Map<string, PromiseWithResolvers<Match>[]>()

  constructor(deps: MovesInFlightDeps) {
    this.#deps = deps
    this.#alarm = new Alarm(deps.runtime, () => this.#failIfStoreIsLost())
  }

  get isBehind(): boolean {
    const [move] = this.#priorityMoves.values().drop(MIN_DELAYED_MOVES - 1)
    return move !== undefined && this.#deps.runtime.monotonicNowMs() - move.arrivedAtMs >= MIN_DELAY_MS
  }

  /**
   * If the same move is already pending, returns its outcome. Each copy keeps a request in memory, and later gets a
   * whole view, so the move and its copies together have the limit of a player's pending changes. Beyond that, the
   * oldest copy is rejected, because a client that has reconnected is waiting only for its newest one.
   */
  addCopy(matchId: string, move: Move): Promise<Match> | undefined {
    const copies = this.#copies.get(keyOf(matchId, move))
    if (!copies) return undefined

    const copy = Promise.withResolvers<Match>()
    if (copies.push(copy) >= MAX_QUEUED_PER_PLAYER) copies.shift()?.reject(tooManyQueued())
    return copy.promise
  }

  add(matchId: string, move: Move, sender: Sender, apply: ApplyMove): Promise<Match> {
    const outcome = this.#track(sender, apply)
    if (move.updateId === undefined) return outcome

    const key = keyOf(matchId, move)
    const copies: PromiseWithResolvers<Match>[] = []
    this.#copies.set(key, copies)
    return outcome.finally(() => {
      this.#copies.delete(key)
      for (const copy of copies) copy.resolve(outcome)
    })
  }

  /** Resolves when the moves that are pending now have ended. Cancels them if the deadline expires first. */
  async waitForPending(deadline: Deadline): Promise<void> {
    const moves = [...this.#moves]
    deadline.onAbort(() => {
      for (const move of moves) move.deadline.cancel('the server is stopping')
    })
    await Promise.allSettled(moves.map(({ outcome }) => outcome))
  }

  async #track({ isDisconnected, hasPriority, budget }: Sender, apply: ApplyMove): Promise<Match> {
    const { runtime } = this.#deps
    const deadline = runtime.deadline(MAX_MOVE_WAIT_MS, { budget })
    const arrivedAtMs = runtime.monotonicNowMs()
    const isAbandoned = () => isDisconnected() || runtime.monotonicNowMs() - arrivedAtMs >= CLIENT_PATIENCE_MS

    const move = { arrivedAtMs, deadline, outcome: apply(deadline, isAbandoned) }
    this.#moves.add(move)
    if (hasPriority) this.#priorityMoves.add(move)
    this.#alarm.wakeBy(arrivedAtMs + MAX_MOVE_WAIT_WITHOUT_STORE_MS)

    try {
      return await move.outcome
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
