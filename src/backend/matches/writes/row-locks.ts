import { type Deadline, type Runtime, within } from '../../../base/runtime-port.ts'
import { checkQueueLimit, MAX_LOCK_MS, type Queued } from './limits.ts'

export interface RowLock extends Queued {
  readonly row: string
}

interface Waiter extends Queued {
  readonly start: () => void
}

/** The player's own requests cannot crowd out those of the backend. */
export function ticketLock(userId: string, isFromBackend = false): RowLock {
  return { row: `ticket ${userId}`, userId: isFromBackend ? undefined : userId }
}

export function systemTicketLock(userId: string): RowLock {
  return ticketLock(userId, true)
}

export function matchLock(matchId: string, userId?: string): RowLock {
  return { row: `match ${matchId}`, userId }
}

/**
 * Runs this server's operations on each row one at a time, so that they neither contend in the store nor fill
 * the store limit.
 */
export class RowLocks {
  readonly #runtime: Runtime
  /** The first waiter of each row is running. */
  readonly #waiters = new Map<string, Set<Waiter>>()

  constructor(runtime: Runtime) {
    this.#runtime = runtime
  }

  async take<T>(lock: RowLock, deadline: Deadline, work: () => Promise<T>): Promise<T> {
    const waiters = this.#waiters.get(lock.row) ?? new Set()
    checkQueueLimit(waiters, lock)

    const started = Promise.withResolvers<void>()
    const waiter = { userId: lock.userId, start: started.resolve }
    const leave = () => this.#leave(lock.row, waiter)
    this.#waiters.set(lock.row, waiters.add(waiter))

    let limit: Deadline | undefined
    try {
      if (waiters.size > 1) await within(deadline, 'waiting for earlier requests', started.promise)
      limit = this.#runtime.deadline(MAX_LOCK_MS)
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
