import { createHash } from 'node:crypto'
import { hasAsyncOpponents } from '../matches/async/public-seats.ts'
import { MatchRejectedError } from '../matches/errors.ts'
import { rejectionReason } from '../matches/match.ts'
import { TicketRejectedError } from './errors.ts'
import { checkUnplayedSeats, type ListedMatches, makeRoomForSeat } from './match-list.ts'
import { addMatch, addRejectedJoin, checkCooldown } from './player-history.ts'
import type { Queue } from './queue.ts'
import {
  claimedMember,
  claimStatus,
  type ClosedStatus,
  isClaimable,
  isOpen,
  type Offer,
  type Ticket,
  type TicketRequest,
  type TicketState,
} from './ticket.ts'

const DIGEST_LENGTH = 16
/** This long after a ticket's expiry, a missing match has reached its TTL, and is not about to be written. */
const MISSING_MATCH_MS = 24 * 3_600_000

export interface TicketCommand {
  readonly userId: string
  /**
   * The ticket number, which makes the command idempotent. Without a number, a `PUT` creates the next ticket and a
   * `DELETE` cancels the current ticket.
   */
  readonly number?: number | undefined
  /** True if a game server or an operator sent the command. The player's cooldown and queue limit then do not apply. */
  readonly isFromBackend?: boolean | undefined
}

export interface CreateTicket extends TicketCommand {
  readonly request: TicketRequest
}

/**
 * Returns true if the command is a retry of this ticket's `PUT`, or if the command arrived after the ticket's `DELETE`.
 */
export function isRepeat(ticket: Ticket, { number, request }: CreateTicket): boolean {
  return ticket.number === number && (!ticket.request || ticket.digest === digestOf(request))
}

/** Returns true if a `PUT` created the ticket, and no match or lobby has claimed it. */
export function isUnused({ request, matchId }: Ticket): boolean {
  return request !== undefined && matchId === undefined
}

/** `request` is the command's request after `beforeTicket`. */
export function createTicket(
  current: TicketState | undefined,
  command: CreateTicket,
  request: TicketRequest,
  queue: Queue,
  nowMs: number,
): Offer {
  const ticket = nextTicket(current, command, nowMs)
  const { isFromBackend } = command
  if (!isFromBackend) checkCooldown(ticket.history, nowMs)
  return {
    ...ticket,
    request,
    digest: digestOf(command.request),
    isFromBackend,
    expiresAtMs: nowMs + queue.timeoutMs,
  }
}

/**
 * Updates a new asynchronous ticket with the rows of its open list, and throws if the player cannot take another seat.
 */
export function admitAsyncTicket(ticket: Offer, open: ListedMatches, queue: Queue, nowMs: number): Offer {
  const { userId, request, isFromBackend } = ticket
  const history = ticket.history && makeRoomForSeat(ticket.history, userId, open, nowMs)
  if (!isFromBackend && request.lobby === undefined && hasAsyncOpponents(queue))
    checkUnplayedSeats(open.matches, userId, queue, nowMs)
  return { ...ticket, history, isLongLived: true }
}

/**
 * Cancels the current ticket. If the command has the next ticket's number, the `DELETE` arrived before its `PUT`. In
 * that case, the next ticket is created in the canceled state. The caller must void any claim first.
 */
export function cancelTicket(
  current: TicketState | undefined,
  command: TicketCommand,
  nowMs: number,
): Ticket {
  if (!targetsCurrentTicket(current, command))
    return { ...nextTicket(current, command, nowMs), closed: 'canceled' }
  if (!current) throw ticketNotFound(command.userId)
  if (current.status === 'matched')
    throw new TicketRejectedError(
      'already_matched',
      'The player is already in a match or a lobby. Leave it instead.',
      current,
    )
  return closeTicket(current, 'canceled')
}

export function targetsCurrentTicket(current: TicketState | undefined, { number }: TicketCommand): boolean {
  return number === undefined || number === current?.ticket.number
}

/**
 * A ticket must be closed if its void match records a rejection or cancellation, or if it is unclaimed and
 * has timed out.
 */
export function reasonToClose(state: TicketState, nowMs: number): ClosedStatus | undefined {
  const { ticket, match } = state
  if (match?.status === 'void') {
    if (rejectionReason(match, ticket.userId) !== undefined) return 'rejected'
    // A cancellation that stopped after voiding the match must not escape its cooldown.
    if (claimedMember(ticket, match)?.departure) return 'canceled'
  }
  const hasTimedOut = isClaimable(state) && nowMs >= ticket.expiresAtMs
  return hasTimedOut || hasOutlivedMatch(state, nowMs) ? 'timed_out' : undefined
}

/** Only a serial read can show that the match is missing. */
export function hasOutlivedMatch(state: TicketState, nowMs: number): boolean {
  const { ticket, match } = state
  return !match && claimStatus(state) === 'pending' && nowMs >= ticket.expiresAtMs + MISSING_MATCH_MS
}

export function closeTicket(state: TicketState, closed: ClosedStatus): Ticket {
  const { ticket, match } = state
  return { ...ticket, closed, reason: rejectionReason(match, ticket.userId), history: addMatch(state) }
}

/** Closes a ticket that a running match did not accept. The caller must void the claim first. */
export function rejectJoin(ticket: Ticket, reason: string, nowMs: number): Ticket {
  return { ...ticket, closed: 'rejected', reason, history: addRejectedJoin(ticket.history, nowMs) }
}

export function claimTicket(offer: Offer, matchId: string, rosterVersion: number): Offer {
  return { ...offer, matchId, rosterVersion }
}

export function ticketNotFound(userId: string): MatchRejectedError {
  return new MatchRejectedError('ticket_not_found', `The player "${userId}" has no ticket.`)
}

function nextTicket(current: TicketState | undefined, command: TicketCommand, nowMs: number): Ticket {
  const expected = (current?.ticket.number ?? 0) + 1
  const { userId, number = expected } = command
  if (number > expected)
    throw new TicketRejectedError(
      'invalid_request',
      `The next ticket number is ${expected}, not ${number}.`,
      current,
    )
  if (number < expected)
    throw new TicketRejectedError(
      'ticket_number_used',
      `Ticket number ${number} has already been used. The next number is ${expected}.`,
      current,
    )
  if (current && isOpen(current))
    throw new TicketRejectedError(
      'ticket_open',
      'You are already in a match or a queue. Leave it first.',
      current,
    )
  // A new row's versions count from the current time in microseconds. This keeps the new row from reusing the version
  // numbers of an erased or expired row.
  const version = current?.ticket.version ?? Math.floor(nowMs) * 1_000
  return {
    userId,
    version,
    number,
    createdAtMs: nowMs,
    expiresAtMs: nowMs,
    history: current && addMatch(current),
    isLongLived: current?.ticket.isLongLived,
  }
}

/** Ignores latencies, because a restarted game measures them again before it repeats its request. */
function digestOf(request: TicketRequest): string {
  return createHash('sha256')
    .update(JSON.stringify({ ...request, latenciesMs: undefined }))
    .digest('base64url')
    .slice(0, DIGEST_LENGTH)
}
