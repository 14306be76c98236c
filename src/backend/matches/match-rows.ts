import { OverloadedError } from '../../base/errors.ts'
import { between } from '../../base/rng.ts'
import type { Deadline, Runtime } from '../../base/runtime-port.ts'
import type { MatchClock } from './rules/match-clock.ts'
import { MatchRejectedError } from './errors.ts'
import { expireMatch } from './life-cycle.ts'
import type { EndedMatch, Match } from './match.ts'
import type { MatchListener, MatchReadLevel, MatchStore, MatchTable } from './ports.ts'
import type { RulesEngine } from './rules/rules-engine.ts'
import { type RowWrite, tryWriteRow, type Versioned } from './versioned-rows.ts'
import { addReminder, reminderBefore } from './webhooks/reminders.ts'

const MAX_ATTEMPTS = 10
/** The first retry is immediate. Later retries wait a random time, up to this value multiplied by the retry count. */
const BACKOFF_STEP_MS = 20

export interface MatchRowsDeps {
  readonly store: MatchStore
  readonly listener: MatchListener
  readonly rules: Pick<RulesEngine, 'fireTimer'>
  readonly clock: MatchClock
  readonly runtime: Runtime
}

class ConflictError extends Error {}

/** Runs read-modify-write operations on tickets and matches, and restarts an operation after a conflict. */
export class MatchRows {
  readonly #deps: MatchRowsDeps

  constructor(deps: MatchRowsDeps) {
    this.#deps = deps
  }

  /**
   * Runs `work` with local reads first. A stale read cannot cause a wrong write, because every write is a
   * compare-and-set. However, if `work` rejects the request or writes nothing, a stale read would go undetected. In
   * that case, `work` runs again with serial reads.
   */
  change<T>(deadline: Deadline, work: (attempt: Attempt) => Promise<T>): Promise<T> {
    return this.read('local', deadline, async (attempt) => {
      const isConfirmed = attempt.level === 'serial'
      const result = await work(attempt).catch((error: unknown) => {
        throw error instanceof MatchRejectedError && !isConfirmed ? new ConflictError() : error
      })
      if (!attempt.hasWritten && !isConfirmed) throw new ConflictError()
      return result
    })
  }

  /**
   * Runs `work` at the given consistency level. Even a read can cause a write conflict, because reading an expired
   * ticket or match saves its final status, and reading a match fires its timer.
   */
  async read<T>(
    level: MatchReadLevel,
    deadline: Deadline,
    work: (attempt: Attempt) => Promise<T>,
  ): Promise<T> {
    const { runtime } = this.#deps
    for (let retries = 0; retries < MAX_ATTEMPTS; retries++) {
      if (retries > 1) await runtime.sleep(between(runtime.random('matches'), 0, retries * BACKOFF_STEP_MS))
      try {
        return await work(new Attempt(this.#deps, retries === 0 ? level : 'serial', deadline))
      } catch (error) {
        if (!(error instanceof ConflictError)) throw error
      }
    }
    throw new OverloadedError(
      `failed to update a ticket or match after ${MAX_ATTEMPTS} attempts because of concurrent writes`,
    )
  }

  /**
   * Inserts the match row, which commits the match's ticket claims. Returns undefined if another server has already
   * inserted a row for the match.
   */
  insertMatch(match: Match, deadline: Deadline): Promise<Match | undefined> {
    return tryWriteMatch(this.#deps, undefined, match, deadline)
  }

  /** Records that an ended match's webhook was delivered. Only another delivery can conflict with this write. */
  async markDelivered(match: EndedMatch, deadline: Deadline): Promise<void> {
    const next: EndedMatch = { ...match, webhook: 'delivered' }
    await tryWriteRow(this.#deps.store, matchWrite(match, next), deadline)
  }
}

/** One attempt at an operation. A failed compare-and-set throws an error, and the operation then restarts. */
export class Attempt {
  readonly level: MatchReadLevel
  hasWritten = false
  readonly #deps: MatchRowsDeps
  readonly #deadline: Deadline

  constructor(deps: MatchRowsDeps, level: MatchReadLevel, deadline: Deadline) {
    this.#deps = deps
    this.level = level
    this.#deadline = deadline
  }

  /** Reads a match. First fires its timer if that is due, and ends the match if it has exceeded its maximum duration. */
  async readMatch(matchId: string): Promise<Match | undefined> {
    const { rules, clock, runtime } = this.#deps
    const match = await this.readRow<Match>('matches', matchId)
    if (!match) return undefined

    // Timers use the same time as moves do. After a clock jump, `expiryNowMs` would stall them for minutes.
    const afterTimer = rules.fireTimer(match, runtime.wallNowMs())
    return this.writeMatch(match, expireMatch(clock.settleIfUrgent(afterTimer), this.expiryNowMs()))
  }

  /** Returns the match with its new version. Writes nothing if `next` is the same object as `previous`. */
  async writeMatch(previous: Match | undefined, next: Match): Promise<Match> {
    if (next === previous) return next
    return this.#checkWrite(await tryWriteMatch(this.#deps, previous, next, this.#deadline))
  }

  async readRow<T extends Versioned>(table: MatchTable, key: string): Promise<T | undefined> {
    const row = await this.#deps.store.read(table, key, this.level, this.#deadline)
    return row && { ...JSON.parse(row.data), version: row.version }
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

async function tryWriteMatch(
  { store, listener }: MatchRowsDeps,
  previous: Match | undefined,
  next: Match,
  deadline: Deadline,
): Promise<Match | undefined> {
  // The reminder comes first, so that the webhook is delivered even if this server crashes right after its write.
  const dueAtMs = reminderBefore(previous, next)
  if (dueAtMs !== undefined) await addReminder(store, next, dueAtMs, deadline)

  const written = await tryWriteRow(store, matchWrite(previous, next), deadline)
  if (written) listener.matchChanged(written, previous)
  return written
}

function matchWrite(previous: Match | undefined, next: Match): RowWrite<Match> {
  return { table: 'matches', key: next.matchId, previous, next }
}
