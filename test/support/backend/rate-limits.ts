import { type RateLimiter, REQUESTS } from '#src/backend/admission/rate-limiter.ts'
import type { Caller } from '#src/platform/http/callers.ts'

export function tryCharge(limiter: RateLimiter, caller: Caller, units: number): boolean {
  try {
    limiter.charge(caller, units)
    return true
  } catch {
    return false
  }
}

/** Spends an address's units through as many guests as that takes. */
export function chargeNetwork(limiter: RateLimiter, guestNetwork: string, units: number): void {
  const { burstUnits } = REQUESTS.player
  for (let left = units; left > 0; left -= burstUnits) {
    const guest = { kind: 'player', userId: `neighbor-${left}`, expiresAtMs: 0, guestNetwork } as const
    limiter.charge(guest, Math.min(left, burstUnits))
  }
}
