import type { RequestContext } from '../../base/request-context.ts'
import type { RequestLocals } from '../../platform/http/locals.ts'
import type { FollowedTickets } from '../matchmaking/followed-tickets.ts'
import { LimitError } from './admission.ts'
import type { MovesInFlight } from './moves-in-flight.ts'
import type { ServerLoad } from './server-load.ts'

/** Longer than for other overload, because the running matches need time to end. */
const RETRY_AFTER_SECONDS = 5

const NO_CAPACITY = new LimitError(
  'overloaded',
  'newcomers',
  'The server is busy with running matches. Nothing was changed; try again later.',
  RETRY_AFTER_SECONDS,
)

export interface NewcomersDeps {
  readonly load: Pick<ServerLoad, 'isSaturated'>
  readonly movesInFlight: Pick<MovesInFlight, 'isBehind'>
  /** Undefined if matchmaking is off. */
  readonly tickets: Pick<FollowedTickets, 'hasOpenTicket' | 'readHasOpenTicket'> | undefined
}

/**
 * Rejects new players while a saturated server cannot keep up with the moves. A low priority would not be enough. Each
 * ticket that got through would become a match, whose moves would then delay the others for minutes.
 */
export class Newcomers {
  readonly #deps: NewcomersDeps

  constructor(deps: NewcomersDeps) {
    this.#deps = deps
  }

  /** Throws `overloaded` while moves are waiting. Use it for reads that no match needs. Operators are exempt. */
  checkRead(locals: RequestLocals): void {
    if (this.#isFull && locals.caller.kind !== 'operator') throw NO_CAPACITY
  }

  /** Like `checkRead`, but lets in a player who is in a queue, lobby or live match, such as after a page reload. */
  async checkPlayer(userId: string, locals: RequestLocals): Promise<void> {
    if (this.#isFull && !(await this.#isReturning(userId, locals.context))) throw NO_CAPACITY
  }

  get #isFull(): boolean {
    return this.#deps.movesInFlight.isBehind && this.#deps.load.isSaturated
  }

  async #isReturning(userId: string, { deadline }: RequestContext): Promise<boolean> {
    const { tickets } = this.#deps
    return (
      tickets !== undefined && (tickets.hasOpenTicket(userId) || tickets.readHasOpenTicket(userId, deadline))
    )
  }
}
