import { recordName, type ReportDiscard } from '../../base/discards.ts'
import type { Deadline } from '../../base/runtime-port.ts'
import { LONG_TTL_MS } from '../matches/async/async-match.ts'
import { UnsupportedRowError } from '../matches/errors.ts'
import type { Attempt } from '../matches/match-rows.ts'
import type { Match } from '../matches/match.ts'
import type { MatchStore } from '../matches/ports.ts'
import { readRow, type RowWrite, tryWriteRow } from '../matches/versioned-rows.ts'
import type { TicketListener } from './ports.ts'
import { claimTicket, closeTicket, hasOutlivedMatch, reasonToClose } from './ticket-commands.ts'
import { isSupportedTicket, type Offer, type Ticket, type TicketState, ticketState } from './ticket.ts'

/**
 * Reads and writes tickets.
 * An operation uses one `Attempt` for a ticket and its match, so a conflict on either restarts it.
 */
export class TicketRows {
  readonly #store: MatchStore
  readonly #reportDiscard: ReportDiscard
  readonly #listener: TicketListener

  constructor(store: MatchStore, reportDiscard: ReportDiscard, listener: TicketListener) {
    this.#store = store
    this.#reportDiscard = reportDiscard
    this.#listener = listener
  }

  /** Reads a ticket and its match. First closes the ticket if it has timed out, or was rejected or canceled. */
  async read(attempt: Attempt, userId: string): Promise<TicketState | undefined> {
    const ticket = await this.readRow(attempt, userId)
    if (!ticket) return undefined

    const { matchId, closed } = ticket
    const match = matchId === undefined || closed ? undefined : await readMatch(attempt, matchId)
    if (match === 'expired')
      return this.write(attempt, ticket, closeTicket(ticketState(ticket, undefined), 'timed_out'))

    const state = ticketState(ticket, match)
    const nowMs = attempt.nowMs()
    if (attempt.level === 'local' && hasOutlivedMatch(state, nowMs)) attempt.restart()

    const reason = reasonToClose(state, nowMs)
    return reason ? this.write(attempt, ticket, closeTicket(state, reason)) : state
  }

  async readRow(attempt: Attempt, userId: string): Promise<Ticket | undefined> {
    const ticket = await attempt.readRow<Ticket>('tickets', userId)
    if (!ticket || isSupportedTicket(ticket)) return ticket

    this.#reportDiscard('ticket', { record: recordName('tickets', userId) })
    throw new UnsupportedRowError('ticket')
  }

  /** Returns true if the match has claimed the player's ticket, or is among the player's open asynchronous matches. */
  async hasTicketFor(userId: string, matchId: string, deadline: Deadline): Promise<boolean> {
    const ticket = await readRow<Ticket>(this.#store, 'tickets', userId, 'serial', deadline)
    return ticket?.matchId === matchId || (ticket?.history?.openMatchIds?.includes(matchId) ?? false)
  }

  async write(attempt: Attempt, previous: Ticket | undefined, next: Ticket): Promise<TicketState> {
    const written = await attempt.writeRow(ticketWrite(previous, next))
    this.#listener.ticketChanged(written)
    return ticketState(written, undefined)
  }

  writeClaim(attempt: Attempt, previous: Ticket, claimed: Ticket): Promise<Ticket> {
    return attempt.writeRow(ticketWrite(previous, claimed))
  }

  /** Claims a ticket without reading it first. Returns undefined if the ticket has changed since it was offered. */
  claimOffer(
    offer: Offer,
    matchId: string,
    rosterVersion: number,
    deadline: Deadline,
  ): Promise<Ticket | undefined> {
    const claimed = claimTicket(offer, matchId, rosterVersion)
    return tryWriteRow(this.#store, ticketWrite(offer, claimed), deadline)
  }
}

/** A match that this version cannot read holds its players only until it expires. */
async function readMatch(attempt: Attempt, matchId: string): Promise<Match | 'expired' | undefined> {
  try {
    return await attempt.readMatch(matchId)
  } catch (error) {
    const hasExpired = error instanceof UnsupportedRowError && attempt.nowMs() >= error.expiresAtMs
    if (!hasExpired) throw error
    // A newer server may have postponed the expiry.
    return attempt.level === 'serial' ? 'expired' : attempt.restart()
  }
}

function ticketWrite(previous: Ticket | undefined, next: Ticket): RowWrite<Ticket> {
  return { table: 'tickets', key: next.userId, previous, next, ttlMs: next.isLongLived && LONG_TTL_MS }
}
