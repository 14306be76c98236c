import type { Runtime } from '../../base/runtime-port.ts'
import { perSecond, TokenBuckets } from '../../base/token-buckets.ts'
import type { Caller } from '../../platform/http/callers.ts'
import { MOVES_PER_SECOND } from '../matches/match-config.ts'
import { LimitError } from './admission.ts'

const TOO_MANY_MOVES = `A player can send at most ${MOVES_PER_SECOND} moves per second, including illegal ones.`

/** What a move may do that other requests may not. This file grants both, and the queues only honor them. */
export interface MovePrivileges {
  /**
   * A player's only move in flight is patient. It takes its place in the match's queue at once, which counts as its
   * arrival, and then waits for up to a minute instead of being rejected for load. Any other move waits in the load
   * shedder's backlog first, while its sender's turn keeps running. Otherwise, 100 guests could queue 500 moves per
   * second ahead of the other players.
   */
  readonly isPatient: boolean
  /**
   * A move has priority if this server knows that its sender is in the match. Its store calls then pass other work.
   * A patient move with priority also skips the load shedder's backlog. Anyone can create guests and make up match
   * IDs, and their moves must not delay real ones.
   */
  readonly hasPriority: boolean
}

export interface MoveGateDeps {
  readonly matches: { isKnownMember(matchId: string, userId: string): boolean }
  readonly runtime: Runtime
}

/** A move that has arrived as a request or as a message. */
export interface IncomingMove<Body> {
  readonly caller: Caller
  /** Runs after any wait in the backlog, so that a flood costs little until then. */
  readonly parse: () => Body
  readonly waitInBacklog: () => Promise<void>
  readonly waitUntilIdle: () => Promise<void>
}

/** Limits each player's moves, and grants their privileges. */
export class MoveGate {
  readonly #matches: MoveGateDeps['matches']
  readonly #attempts: TokenBuckets
  readonly #movingUserIds = new Set<string>()

  constructor({ matches, runtime }: MoveGateDeps) {
    this.#matches = matches
    this.#attempts = new TokenBuckets(runtime, perSecond(MOVES_PER_SECOND))
  }

  /** A patient move has not waited for the load shedder yet when `apply` gets it. */
  async run<Body extends { readonly match_id: string; readonly user_id: string }, Result>(
    { caller, parse, waitInBacklog, waitUntilIdle }: IncomingMove<Body>,
    apply: (body: Body, privileges: MovePrivileges) => Promise<Result>,
  ): Promise<Result> {
    // The studio's backend moves for many players, so it has no limit.
    if (caller.kind !== 'player') return apply(parse(), { isPatient: true, hasPriority: true })

    const { userId } = caller
    if (!this.#attempts.tryCharge(userId, 1)) {
      // Thousands of immediate responses would delay the other players' moves, and they could also fill the backlog.
      await waitUntilIdle().catch(() => {})
      throw new LimitError('rate_limited', 'player_moves', TOO_MANY_MOVES)
    }

    const isPatient = !this.#movingUserIds.has(userId)
    if (isPatient) this.#movingUserIds.add(userId)
    else await waitInBacklog()

    try {
      const body = parse()
      const hasPriority = this.#matches.isKnownMember(body.match_id, body.user_id)
      return await apply(body, { isPatient, hasPriority })
    } finally {
      if (isPatient) this.#movingUserIds.delete(userId)
    }
  }
}
