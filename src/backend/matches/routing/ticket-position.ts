import { z } from 'zod'
import { openTuple } from '../../../platform/tolerant-reader.ts'
import type { Match, Member } from '../match.ts'

/** The versions of a ticket and its match. Comparing two positions shows which snapshot is newer. */
export type TicketPosition = readonly [ticketVersion: number, matchVersion: number]

/** Announces that a player's ticket or match has reached a position. */
export type TicketChange = readonly [userId: string, position: TicketPosition]

export const ticketChangeSchema = openTuple([z.string(), openTuple([z.int(), z.int()]).readonly()])

export function memberChange({ version }: Match, { userId, ticketVersion }: Member): TicketChange {
  return [userId, [ticketVersion, version]]
}

export function isBefore([ticketA, matchA]: TicketPosition, [ticketB, matchB]: TicketPosition): boolean {
  return ticketA < ticketB || (ticketA === ticketB && matchA < matchB)
}
