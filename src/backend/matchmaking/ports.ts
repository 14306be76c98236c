import type { ByteBudget } from '../../base/byte-budget.ts'
import type { EndReason } from '../matches/match.ts'
import type { MatchFeed, MatchMetrics } from '../matches/ports.ts'
import type { ClosedStatus, Ticket, TicketState } from './ticket.ts'

/** Is notified of this server's writes after the store has acknowledged them. */
export interface TicketListener {
  /** Called when a ticket is created or closed. It is not called when a ticket is claimed. */
  ticketChanged(ticket: Ticket): void
}

/** A player's socket. */
export interface TicketFeed extends MatchFeed {
  /** True if the client reported a running match when it connected. */
  readonly resumesMatch: boolean
  /** Paces the reads of the ticket's match, without charging the player for them. */
  openFreeBudget(): ByteBudget | undefined
  /** Sends only what the socket does not have yet. */
  sendTicket(state: TicketState): void
  /** Drops the message and returns false if the socket is slow. */
  sendChat(message: string): boolean
}

export interface QueueSize {
  readonly waiting: number
  readonly oldestWaitMs: number
}

/** Why an accepted chat message can miss a recipient. docs/operate/troubleshooting.md explains each reason. */
export const CHAT_DROP_REASONS = [
  'outbox_full',
  'unacknowledged',
  'overloaded',
  'match_chat',
  'slow_socket',
  'not_connected',
] as const

export interface MatchmakingMetrics extends MatchMetrics {
  ticketChanged(queue: string, outcome: 'created' | ClosedStatus): void
  ticketMatched(queue: string, waitSeconds: number): void
  matchChanged(queue: string, event: 'proposed' | 'started' | 'voided'): void
  matchEnded(queue: string, reason: EndReason): void
  failoverStarted(queue: string): void
  offersTransferred(queue: string, direction: 'sent' | 'received'): void
  roundCompleted(queue: string): void
  /** A chat message has one copy for each recipient. */
  chatDropped(reason: (typeof CHAT_DROP_REASONS)[number], copies: number): void
  /** Registers the queue names and the gauges. The gauges are read on each scrape. Call this method only once. */
  observe(queues: readonly string[], size: (queue: string) => QueueSize): void
}
