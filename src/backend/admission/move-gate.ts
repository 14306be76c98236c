import type { Runtime } from '../../base/runtime-port.ts'
import { perSecond, TokenBuckets } from '../../base/token-buckets.ts'
import type { Caller } from '../../platform/http/callers.ts'
import { MOVES_PER_SECOND } from '../matches/match-config.ts'
import { LimitError } from './admission.ts'

export type MovePriority = 'normal' | 'low'

const TOO_MANY_MOVES = `A player can send at most ${MOVES_PER_SECOND} moves per second, including illegal ones.`

/**
 * Limits each player's moves, and decides when a move counts as having arrived, which matters if the turn is about to
 * end. A player's only move in flight takes its place in the match's queue at once, and waits for the load shedder
 * there. Any other move waits in the backlog first, while its sender's turn keeps running. A flood therefore gets at
 * most five moves per player and second ahead of the others.
 */
export class MoveGate {
  readonly #attempts: TokenBuckets
  readonly #movingUserIds = new Set<string>()

  constructor(runtime: Runtime) {
    this.#attempts = new TokenBuckets(runtime, perSecond(MOVES_PER_SECOND))
  }

  /** A move for which `isOnlyMove` is true has not waited for the load shedder yet. */
  async run<T>(
    caller: Caller,
    waitForShedder: (priority: MovePriority) => Promise<void>,
    apply: (isOnlyMove: boolean) => Promise<T>,
  ): Promise<T> {
    // The studio's backend moves for many players, so it has no limit.
    if (caller.kind !== 'player') return apply(true)

    const { userId } = caller
    if (!this.#attempts.tryCharge(userId, 1)) {
      // Thousands of immediate responses would delay the other players' moves, and they could also fill the backlog.
      await waitForShedder('low').catch(() => {})
      throw new LimitError('rate_limited', 'player_moves', TOO_MANY_MOVES)
    }

    if (this.#movingUserIds.has(userId)) {
      await waitForShedder('normal')
      return apply(false)
    }

    this.#movingUserIds.add(userId)
    return apply(true).finally(() => this.#movingUserIds.delete(userId))
  }
}
