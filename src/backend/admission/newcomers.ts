import type { RequestContext } from '../../base/request-context.ts'
import { RequestRejectedError } from '../../platform/http/problems.ts'
import type { RequestLocals } from '../../platform/http/locals.ts'
import type { FollowedTickets } from '../matchmaking/followed-tickets.ts'

/** Longer than for other overload, because the running matches need time to end. */
const RETRY_AFTER_SECONDS = 5

/** All rejections share this error, because capturing a stack trace would double the cost of a rejection. */
const NO_CAPACITY = new RequestRejectedError(
  'overloaded',
  'The server is busy with running matches. Nothing was changed; try again later.',
  { headers: { 'retry-after': String(RETRY_AFTER_SECONDS) } },
)

export interface NewcomersDeps {
  readonly saturation: { readonly isSaturated: boolean }
  readonly pendingMoves: { readonly isBehind: boolean }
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

  /**
   * Throws `overloaded` while moves are waiting. Use it for a read that no running match needs. Operators are exempt.
   */
  checkCapacity(locals: RequestLocals): void {
    if (this.#isFull && locals.caller.kind !== 'operator') reject(locals)
  }

  /** Like `checkCapacity`, but lets in a player who is in a queue, lobby or live match, such as after a page reload. */
  async checkCapacityFor(userId: string, locals: RequestLocals): Promise<void> {
    if (this.#isFull && !(await this.#isReturning(userId, locals.context))) reject(locals)
  }

  get #isFull(): boolean {
    return this.#deps.pendingMoves.isBehind && this.#deps.saturation.isSaturated
  }

  async #isReturning(userId: string, { deadline }: RequestContext): Promise<boolean> {
    const { tickets } = this.#deps
    return (
      tickets !== undefined && (tickets.hasOpenTicket(userId) || tickets.readHasOpenTicket(userId, deadline))
    )
  }
}

function reject(locals: RequestLocals): never {
  locals.wasShed = true
  throw NO_CAPACITY
}
