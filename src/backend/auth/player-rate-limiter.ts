import type { Runtime } from '../../base/runtime-port.ts'
import { TokenBuckets } from '../../base/token-buckets.ts'
import { RequestRejectedError } from '../../platform/http/problems.ts'

/** An ordinary request or WebSocket message costs one unit. A game client needs a few units per second. */
export const UNITS_PER_SECOND = 50
export const BURST_UNITS = 100
const MS_PER_UNIT = 1_000 / UNITS_PER_SECOND

export const RATE_LIMIT_EXCEEDED = `rate limit exceeded: each player is limited to ${UNITS_PER_SECOND} requests or messages per second; expensive requests count extra`

/** Returns the extra rate limit units charged for parsing a body or message of this length. */
export function parsingCost(length: number): number {
  return Math.floor(length / 1024)
}

/** Returns the extra rate limit units charged for reading this many players or sessions from the store. */
export function readingCost(rows: number): number {
  return Math.floor(rows / 5)
}

/** One token bucket per player, shared by the player's HTTP requests and socket messages on this server. */
export class PlayerRateLimiter extends TokenBuckets {
  constructor(clock: Pick<Runtime, 'monotonicNowMs'>) {
    super(clock, { burstUnits: BURST_UNITS, msPerUnit: MS_PER_UNIT })
  }

  /** Throws `rate_limited` if the bucket has too few units. */
  charge(userId: string, units: number): void {
    if (!this.tryCharge(userId, units)) throw new RequestRejectedError('rate_limited', RATE_LIMIT_EXCEEDED)
  }
}
