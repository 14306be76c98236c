import type { Request } from 'express'
import type { Caller } from '../../../platform/http/callers.ts'
import type { RateLimiter, StoredKind } from '../../admission/rate-limiter.ts'

/** Counts what one request stores against the limits on guests, at most once. */
export function guestQuota(limiter: RateLimiter, kind: StoredKind, caller: Caller, req: Request) {
  let isCharged = false

  return {
    charge: (): void => {
      if (!isCharged) limiter.chargeStored(kind, caller)
      isCharged = true
    },
    /** A disconnect makes a request fail even if its row was stored, so an abandoned request gets no refund. */
    refund: (): void => {
      if (isCharged && req.socket.writable) limiter.refundStored(kind, caller)
    },
  }
}
