import { claimStatus, type TicketState } from './ticket.ts'

/** Measures how long a ticket has made no progress, so that `TicketService.recover` knows when to take over. */
export class ProgressTimer {
  #progress = progressOf(undefined)
  #changedAtMs = 0

  update(state: TicketState | undefined, nowMs: number): void {
    const progress = progressOf(state)
    if (progress !== this.#progress) this.#changedAtMs = nowMs
    this.#progress = progress
  }

  unchangedMs(nowMs: number): number {
    return nowMs - this.#changedAtMs
  }
}

/** Changes whenever the ticket makes progress. Moves do not reset the timeout of a pending claim. */
function progressOf(state: TicketState | undefined): string {
  const claim = state && claimStatus(state)
  return `${state?.ticket.version} ${claim === 'succeeded' ? state?.match?.version : claim}`
}
