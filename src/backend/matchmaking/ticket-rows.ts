import type { ReportDiscard } from '../../base/discards.ts'
import type { Deadline } from '../../base/runtime-port.ts'
import { LONG_TTL_MS } from '../matches/async/async-match.ts'
import { UnsupportedRowError } from '../matches/errors.ts'
import type { Attempt } from '../matches/match-rows.ts'
import type { MatchStore } from '../matches/ports.ts'
import { type RowWrite, tryWriteRow } from '../matches/versioned-rows.ts'
import type { TicketListener } from './ports.ts'
import { claimTicket, closeTicket, hasOutlivedMatch, reasonToClose } from './ticket-commands.ts'
import { CLOSED_STATUSES, type Offer, type Ticket, type TicketState, ticketState } from './ticket.ts'

/** Reads and writes tickets. An operation uses one `Attempt` for a ticket and its match, so a conflict on either restarts it. */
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
    const match = matchId === undefined || closed ? undefined : await attempt.readMatch(matchId)
    const state = ticketState(ticket, match)

    const nowMs = attempt.expiryNowMs()
    if (attempt.level === 'local' && hasOutlivedMatch(state, nowMs)) attempt.restart()

    const reason = reasonToClose(state, nowMs)
    return reason ? this.write(attempt, ticket, closeTicket(state, reason)) : state
  }

  async readRow(attempt: Attempt, userId: string): Promise<Ticket | undefined> {
    const ticket = await attempt.readRow<Ticket>('tickets', userId)
    if (ticket?.closed === undefined || CLOSED_STATUSES.includes(ticket.closed)) return ticket

    this.#reportDiscard('ticket')
    throw new UnsupportedRowError('ticket')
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

function ticketWrite(previous: Ticket | undefined, next: Ticket): RowWrite<Ticket> {
  return { table: 'tickets', key: next.userId, previous, next, ttlMs: next.isLongLived && LONG_TTL_MS }
}
