import type { ProblemCode } from '../../platform/http/problems.ts'
import { MatchRejectedError } from '../matches/errors.ts'
import type { TicketState } from './ticket.ts'

/** Includes the player's current ticket, so that the caller can recover without another request. */
export class TicketRejectedError extends MatchRejectedError {
  readonly ticket: TicketState | undefined

  constructor(code: ProblemCode, message: string, ticket: TicketState | undefined) {
    super(code, message)
    this.ticket = ticket
  }
}

export class CooldownError extends MatchRejectedError {
  override readonly retryAfterSeconds: number

  constructor(seconds: number, reason = 'You have tried to join too often, or left a match early.') {
    super('cooldown', `${reason} Try again in ${seconds} s.`)
    this.retryAfterSeconds = seconds
  }
}
