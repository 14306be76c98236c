import type { ProblemCode } from '../../platform/http/problems.ts'
import type { LimitName } from '../admission/admission.ts'
import { MatchLimitError, MatchRejectedError } from '../matches/errors.ts'
import type { TicketState } from './ticket.ts'

/** Includes the player's current ticket, so that the caller can recover without another request. */
export class TicketRejectedError extends MatchRejectedError {
  readonly ticket: TicketState | undefined

  constructor(code: ProblemCode, message: string, ticket: TicketState | undefined) {
    super(code, message)
    this.ticket = ticket
  }
}

export class CooldownError extends MatchLimitError {
  override readonly retryAfterSeconds: number

  constructor(
    seconds: number,
    limit: LimitName = 'new_matches',
    reason = 'You have tried to join too often, or left a match early.',
  ) {
    super(limit, `${reason} Try again in ${seconds} s.`, 'cooldown')
    this.retryAfterSeconds = seconds
  }
}
