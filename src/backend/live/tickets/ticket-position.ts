import type { TicketState } from '../../matchmaking/ticket.ts'

/** The versions of a ticket and its match. Comparing two positions shows which snapshot is newer. */
export type TicketPosition = readonly [ticketVersion: number, matchVersion: number]

export function positionOf(state: TicketState | undefined): TicketPosition {
  return [state?.ticket.version ?? 0, state?.match?.version ?? 0]
}

export function isBefore([ticketA, matchA]: TicketPosition, [ticketB, matchB]: TicketPosition): boolean {
  return ticketA < ticketB || (ticketA === ticketB && matchA < matchB)
}
