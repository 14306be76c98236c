import type { Deadline } from '../../base/runtime-port.ts'
import { MatchRejectedError } from './errors.ts'
import type { EndedMatch, Match } from './match.ts'
import type { MatchReadLevel, MatchTable } from './ports.ts'
import { isNonmember } from './roster.ts'
import { readRow, type RowWrite, tryWriteRow, type Versioned } from './versioned-rows.ts'
import type { BatchWriterDeps } from './writes/batch-writer.ts'
import { needsCatchUp } from './writes/catch-up.ts'
import { backOff, MAX_ATTEMPTS, tooManyConflicts } from './writes/limits.ts'
import { MatchQueue } from './writes/match-queue.ts'
import { MemberScreen } from './writes/member-screen.ts'
import { CATCH_UP, type MatchChange } from './writes/queued-request.ts'
import { type RowLock, RowLocks } from './writes/row-locks.ts'
import { matchWrite, tryWriteMatch } from './writes/write-match.ts'

class ConflictError extends Error {}

/** Runs read-modify-write operations on tickets and matches, and restarts an operation after a conflict. */
export class MatchRows {
  readonly #deps: BatchWriterDeps
  readonly #locks: RowLocks
  readonly #screen: MemberScreen
  readonly #queues = new Map<string, MatchQueue>()

  constructor(deps: BatchWriterDeps) {
    this.#deps = deps
    this.#locks = new RowLocks(deps.runtime)
    this.#screen = new MemberScreen(deps.store, deps.runtime)
  }

  /**
   * Reads a match. First fires its timer if that is due, and ends the match if it has exceeded its maximum duration. A
   * nonmember's read does neither.
   */
  async readMatch(
    matchId: string,
    level: MatchReadLevel,
    deadline: Deadline,
    userId?: string,
  ): Promise<Match | undefined> {
    const { store, runtime } = this.#deps
    // Serial reads contend with writes in the store, so they wait in the queue.
    if (level === 'serial') return this.#enqueue(matchId, undefined, userId, deadline)

    const match = await readRow<Match>(store, 'matches', matchId, level, deadline)
    if (!match || isNonmember(match, userId) || !needsCatchUp(this.#deps, match, runtime.wallNowMs()))
      return match
    return this.changeMatch(matchId, CATCH_UP, deadline)
  }

  /** Commits the change together with the match's other queued changes. Returns undefined if the match does not exist. */
  changeMatch(matchId: string, change: MatchChange, deadline: Deadline): Promise<Match | undefined> {
    return this.#enqueue(matchId, change, change.userId, deadline)
  }

  /** Queues an operation that cannot be part of a batch, because it uses several rows or has side effects. */
  withLock<T>(lock: RowLock, deadline: Deadline, operation: () => Promise<T>): Promise<T> {
    return this.#locks.take(lock, deadline, operation)
  }

  /**
   * Runs `work` under the row's lock, with local reads first. A stale read cannot cause a wrong write, because every write is a
   * compare-and-set. However, if `work` rejects the request or writes nothing, a stale read would go undetected. In
   * that case, `work` runs again with serial reads.
   */
  change<T>(lock: RowLock, deadline: Deadline, work: (attempt: Attempt) => Promise<T>): Promise<T> {
    const confirmedWork = async (attempt: Attempt) => {
      const isConfirmed = attempt.level === 'serial'
      const result = await work(attempt).catch((error: unknown) => {
        throw error instanceof MatchRejectedError && !isConfirmed ? new ConflictError() : error
      })
      if (!attempt.hasWritten && !isConfirmed) throw new ConflictError()
      return result
    }
    return this.withLock(lock, deadline, () => this.read('local', deadline, confirmedWork))
  }

  /**
   * Runs `work` at the given consistency level. Even a read can cause a write conflict, because reading an expired
   * ticket saves its final status.
   */
  async read<T>(
    level: MatchReadLevel,
    deadline: Deadline,
    work: (attempt: Attempt) => Promise<T>,
  ): Promise<T> {
    const { runtime } = this.#deps
    for (let retries = 0; retries < MAX_ATTEMPTS; retries++) {
      if (retries > 0) await backOff(runtime, retries)
      try {
        return await work(new Attempt(this.#deps, this, retries === 0 ? level : 'serial', deadline))
      } catch (error) {
        if (!(error instanceof ConflictError)) throw error
      }
    }
    throw tooManyConflicts()
  }

  /**
   * Inserts the match row, which commits the match's ticket claims. Returns undefined if another server has already
   * inserted a row for the match.
   */
  insertMatch(match: Match, deadline: Deadline): Promise<Match | undefined> {
    return tryWriteMatch(this.#deps, undefined, match, deadline)
  }

  /** Records that an ended match's webhook was delivered. */
  async markDelivered(match: EndedMatch, deadline: Deadline): Promise<void> {
    const written = await tryWriteRow(this.#deps.store, matchWrite(match, asDelivered(match)), deadline)
    // A rematch offer can change the row during the delivery.
    if (!written) await this.changeMatch(match.matchId, { decide: asDelivered }, deadline)
  }

  #enqueue(
    matchId: string,
    change: MatchChange | undefined,
    userId: string | undefined,
    deadline: Deadline,
  ): Promise<Match | undefined> {
    if (userId === undefined) return this.#queueOf(matchId).add(change, userId, deadline)
    return this.#enqueueForPlayer(matchId, change, userId, deadline)
  }

  /** Can return undefined to a player who is not a member, as if the match did not exist. */
  async #enqueueForPlayer(
    matchId: string,
    change: MatchChange | undefined,
    userId: string,
    deadline: Deadline,
  ): Promise<Match | undefined> {
    const screen = this.#screen
    if (screen.needsCheck(matchId, userId) && !(await screen.mayBeMember(matchId, userId, deadline)))
      return undefined

    // A rejected change returns no row, so it is observed while it is decided.
    const observed = change && {
      ...change,
      decide(row: Match, atMs: number) {
        screen.observe(row, userId)
        return change.decide(row, atMs)
      },
    }
    const match = await this.#queueOf(matchId).add(observed, userId, deadline)
    screen.observe(match, userId)
    return match
  }

  #queueOf(matchId: string): MatchQueue {
    const queue =
      this.#queues.get(matchId) ?? new MatchQueue(this.#deps, matchId, () => this.#queues.delete(matchId))
    this.#queues.set(matchId, queue)
    return queue
  }
}

function asDelivered(match: Match): Match {
  return match.status === 'ended' && match.webhook === 'pending' ? { ...match, webhook: 'delivered' } : match
}

/** One attempt at an operation. A failed compare-and-set throws an error, and the operation then restarts. */
export class Attempt {
  readonly level: MatchReadLevel
  hasWritten = false
  readonly #deps: BatchWriterDeps
  readonly #rows: MatchRows
  readonly #deadline: Deadline

  constructor(deps: BatchWriterDeps, rows: MatchRows, level: MatchReadLevel, deadline: Deadline) {
    this.#deps = deps
    this.#rows = rows
    this.level = level
    this.#deadline = deadline
  }

  readMatch(matchId: string): Promise<Match | undefined> {
    return this.#rows.readMatch(matchId, this.level, this.#deadline)
  }

  /** Returns the match with its new version. Writes nothing if `next` is the same object as `previous`. */
  async writeMatch(previous: Match | undefined, next: Match): Promise<Match> {
    if (next === previous) return next
    return this.#checkWrite(await tryWriteMatch(this.#deps, previous, next, this.#deadline))
  }

  readRow<T extends Versioned>(table: MatchTable, key: string): Promise<T | undefined> {
    return readRow(this.#deps.store, table, key, this.level, this.#deadline)
  }

  async writeRow<T extends Versioned>(write: RowWrite<T>): Promise<T> {
    return this.#checkWrite(await tryWriteRow(this.#deps.store, write, this.#deadline))
  }

  async deleteTicket(userId: string, version: number): Promise<void> {
    this.#checkWrite(await this.#deps.store.deleteTicket(userId, version, this.#deadline))
  }

  /** Runs the operation again, with serial reads. */
  restart(): never {
    throw new ConflictError()
  }

  /** Allows for the clock's uncertainty, so that a clock jump expires nothing early. */
  expiryNowMs(): number {
    return this.#deps.runtime.wallNowMs() - this.#deps.runtime.clockUncertaintyMs()
  }

  #checkWrite<T>(result: T | false | undefined): T {
    if (!result) throw new ConflictError()
    this.hasWritten = true
    return result
  }
}
