import { type Deadline, type Runtime, within } from '../../../base/runtime-port.ts'
import { checkRoom, MAX_TURN_MS, type Queued } from './limits.ts'

export interface Turn extends Queued {
  readonly row: string
}

interface Waiter extends Queued {
  readonly start: () => void
}

export function ticketTurn(userId: string): Turn {
  return { row: `ticket ${userId}`, userId }
}

/** The player's own requests cannot crowd out an operation that takes this turn. */
export function systemTicketTurn(userId: string): Turn {
  return { row: ticketTurn(userId).row }
}

export function matchTurn(matchId: string, userId?: string): Turn {
  return { row: `match ${matchId}`, userId }
}

/** Runs this server's operations on each row one at a time, so that they neither contend in the store nor fill the store limit. */
export class Turns {
  readonly #runtime: Runtime
  /** The first waiter of each row is running. */
  readonly #waiters = new Map<string, Set<Waiter>>()

  constructor(runtime: Runtime) {
    this.#runtime = runtime
  }

  async take<T>(turn: Turn, deadline: Deadline, work: () => Promise<T>): Promise<T> {
    const waiters = this.#waiters.get(turn.row) ?? new Set()
    checkRoom(waiters, turn)

    const started = Promise.withResolvers<void>()
    const waiter = { userId: turn.userId, start: started.resolve }
    const leave = () => this.#leave(turn.row, waiter)
    this.#waiters.set(turn.row, waiters.add(waiter))

    let limit: Deadline | undefined
    try {
      if (waiters.size > 1) await within(deadline, 'waiting for earlier requests', started.promise)
      limit = this.#runtime.deadline(MAX_TURN_MS)
      limit.onAbort(leave)
      return await work()
    } finally {
      limit?.dispose()
      leave()
    }
  }

  #leave(row: string, waiter: Waiter): void {
    const waiters = this.#waiters.get(row)
    if (!waiters?.delete(waiter)) return

    const [first] = waiters
    if (first) first.start()
    else this.#waiters.delete(row)
  }
}
