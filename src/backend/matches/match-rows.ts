import { OverloadedError } from '../../base/errors.ts'
import { between } from '../../base/rng.ts'
import type { Deadline, Runtime } from '../../base/runtime-port.ts'
import { MatchRejectedError } from './errors.ts'
import { expireMatch, type Match } from './match.ts'
import type { MatchListener, MatchReadLevel, MatchStore, MatchTable } from './ports.ts'
import type { RulesEngine } from './rules/rules-engine.ts'
import { closeTicket } from './ticket-commands.ts'
import { claimedMember, isClaimable, type Ticket, ticketState, type TicketState } from './ticket.ts'
import { addReminder, reminderBefore } from './webhooks/reminders.ts'

const MAX_ATTEMPTS = 10
/** The first retry is immediate. Later retries wait a random time, up to this value multiplied by the retry count. */
const BACKOFF_STEP_MS = 20

export interface MatchRowsDeps {
  readonly store: MatchStore
  readonly listener: MatchListener
  readonly rules: Pick<RulesEngine, 'fireTimer'>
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
   * Claims a ticket without reading it first. Returns false if the ticket has changed since the matcher received it.
   */
  claim(claimed: Ticket, deadline: Deadline): Promise<boolean> {
    const { userId, version } = claimed
    return this.#deps.store.compareAndSet('tickets', userId, version - 1, toRow(claimed), deadline)
  }

  /**
   * Inserts the match row, which commits the match's ticket claims. Returns false if another server has already
   * inserted a row for the match.
   */
  async insertMatch(match: Match, deadline: Deadline): Promise<boolean> {
    const { store, listener } = this.#deps
    await remindBefore(store, undefined, match, deadline)
    const isInserted = await store.compareAndSet('matches', match.matchId, undefined, toRow(match), deadline)
    if (isInserted) listener.matchChanged(match, undefined)
    return isInserted
  }

  /** Records that an ended match's webhook was delivered. Only another delivery can conflict with this write. */
  async markDelivered(match: Match, deadline: Deadline): Promise<void> {
    const row = toRow({ ...match, version: match.version + 1, webhook: 'delivered' })
    await this.#deps.store.compareAndSet('matches', match.matchId, match.version, row, deadline)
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

  /**
   * Reads a ticket and its match. First closes the ticket if its match's row says so, or if it is unclaimed and has
   * timed out.
   */
  async readTicket(userId: string): Promise<TicketState | undefined> {
    const ticket = await this.readTicketRow(userId)
    if (!ticket) return undefined
    const match =
      ticket.matchId === undefined || ticket.closed ? undefined : await this.readMatch(ticket.matchId)
    const state = ticketState(ticket, match)
    if (match?.isRejected) return this.writeTicket(ticket, closeTicket(state, 'rejected'))
    // A cancellation that stopped after voiding the match must not escape its cooldown.
    if (match?.status === 'void' && claimedMember(ticket, match)?.departure)
      return this.writeTicket(ticket, closeTicket(state, 'canceled'))
    if (!isClaimable(state) || this.#expiryNowMs() < ticket.expiresAtMs) return state
    return this.writeTicket(ticket, closeTicket(state, 'timed_out'))
  }

  readTicketRow(userId: string): Promise<Ticket | undefined> {
    return this.#readRow<Ticket>('tickets', userId)
  }

  /** Reads a match. First fires its timer if that is due, and ends the match if it has exceeded its maximum duration. */
  async readMatch(matchId: string): Promise<Match | undefined> {
    const match = await this.#readRow<Match>('matches', matchId)
    const { rules, runtime } = this.#deps
    // Timers use the same time as moves do. After a clock jump, `#expiryNowMs` would stall them for minutes.
    return (
      match &&
      this.writeMatch(match, expireMatch(rules.fireTimer(match, runtime.wallNowMs()), this.#expiryNowMs()))
    )
  }

  async writeTicket(previous: Ticket | undefined, next: Ticket): Promise<TicketState> {
    await this.#writeRow('tickets', next.userId, previous, next)
    this.#deps.listener.ticketChanged(next)
    return ticketState(next, undefined)
  }

  writeClaim(previous: Ticket, claimed: Ticket): Promise<void> {
    return this.#writeRow('tickets', claimed.userId, previous, claimed)
  }

  /** Runs the operation again, with serial reads. */
  restart(): never {
    throw new ConflictError()
  }

  /** Writes nothing if `next` is the same object as `previous`. */
  async writeMatch(previous: Match | undefined, next: Match): Promise<Match> {
    if (next === previous) return next
    await remindBefore(this.#deps.store, previous, next, this.#deadline)
    await this.#writeRow('matches', next.matchId, previous, next)
    this.#deps.listener.matchChanged(next, previous)
    return next
  }

  async deleteTicket({ userId, version }: Ticket): Promise<void> {
    this.#checkWrite(await this.#deps.store.deleteTicket(userId, version, this.#deadline))
  }

  async #readRow<T>(table: MatchTable, key: string): Promise<T | undefined> {
    const row = await this.#deps.store.read(table, key, this.level, this.#deadline)
    return row && { ...JSON.parse(row.data), version: row.version }
  }

  async #writeRow<T extends Ticket | Match>(
    table: MatchTable,
    key: string,
    previous: T | undefined,
    next: T,
  ) {
    this.#checkWrite(
      await this.#deps.store.compareAndSet(table, key, previous?.version, toRow(next), this.#deadline),
    )
  }

  #checkWrite(isApplied: boolean): void {
    if (!isApplied) throw new ConflictError()
    this.hasWritten = true
  }

  #expiryNowMs(): number {
    return this.#deps.runtime.wallNowMs() - this.#deps.runtime.clockUncertaintyMs()
  }
}

/** The reminder comes first, so that the webhook is delivered even if this server crashes right after its write. */
async function remindBefore(store: MatchStore, previous: Match | undefined, next: Match, deadline: Deadline) {
  const dueAtMs = reminderBefore(previous, next)
  if (dueAtMs !== undefined) await addReminder(store, next, dueAtMs, deadline)
}

function toRow({ version, ...data }: Ticket | Match) {
  return { version, data: JSON.stringify(data) }
}
