import type { Runtime } from '../../base/runtime-port.ts'
import { type BucketLimits, TokenBuckets } from '../../base/token-buckets.ts'
import { LimitError, type LimitName } from './admission.ts'

export interface Rate extends BucketLimits {
  readonly name: LimitName
  /** Explains a rejection to the client. */
  readonly message: string
}

export interface Rates {
  readonly player: Rate
  readonly address?: Rate
  readonly reserve?: BucketLimits
}

export interface Payer {
  readonly userId: string
  /** The address that a guest shares with others. An account has none. */
  readonly address?: string | undefined
  readonly hasReserve?: boolean
}

/** What pays for an operation: the player's reserve, or the player together with their address. */
export type Source = 'reserve' | 'player'

/**
 * How much of something the players may use on this server, such as requests or bytes.
 *
 * Each player has a rate. One person can have 100 guests, so the guests at an address also share a rate, and a guest
 * pays both. But then Bob could use up the rate of his school's address to make Ann miss her turn. Ann therefore has a
 * small reserve, which pays first, and which only she can spend.
 */
export class Allowance {
  readonly #rates: Rates
  readonly #players: TokenBuckets
  readonly #addresses: TokenBuckets | undefined
  readonly #reserves: TokenBuckets | undefined

  constructor(clock: Pick<Runtime, 'monotonicNowMs'>, rates: Rates) {
    this.#rates = rates
    this.#players = new TokenBuckets(clock, rates.player)
    this.#addresses = rates.address && new TokenBuckets(clock, rates.address)
    this.#reserves = rates.reserve && new TokenBuckets(clock, rates.reserve)
  }

  /** Deducts the units and returns their source, or throws `rate_limited` and deducts nothing. */
  charge(payer: Payer, units: number): Source {
    const source = this.findSource(payer, units)
    this.pay(source, payer, units)
    return source
  }

  /** Like `charge`, for a cost that only the address pays. */
  chargeAddress(address: string, units: number): void {
    checkRate(this.#rates.address, this.#addresses?.waitMs(address, units))
    this.#addresses?.charge(address, units)
  }

  /**
   * Throws `rate_limited` if no source has the units. If the cost is not known yet, pass 0, which any source has unless
   * it is overdrawn, and `pay` the cost later.
   */
  findSource({ userId, address, hasReserve }: Payer, units: number): Source {
    const reserveWaitMs = hasReserve && this.#reserves ? this.#reserves.waitMs(userId, units) : Infinity
    if (reserveWaitMs === 0) return 'reserve'

    checkRate(this.#rates.player, this.#players.waitMs(userId, units), reserveWaitMs)
    if (address !== undefined)
      checkRate(this.#rates.address, this.#addresses?.waitMs(address, units), reserveWaitMs)
    return 'player'
  }

  /** Deducts the units even if that overdraws the source. A negative number is a refund. */
  pay(source: Source, { userId, address }: Payer, units: number): void {
    if (source === 'reserve') return this.#reserves?.charge(userId, units)

    this.#players.charge(userId, units)
    if (address !== undefined) this.#addresses?.charge(address, units)
  }

  emptyReserve(userId: string): void {
    this.#reserves?.drain(userId)
  }
}

/** Throws if the rate needs a wait. A retry can succeed sooner if the reserve recovers first. */
export function checkRate(rate: Rate | undefined, waitMs = 0, reserveWaitMs = Infinity): void {
  if (!rate || waitMs === 0) return
  throw new LimitError(
    'rate_limited',
    rate.name,
    rate.message,
    Math.ceil(Math.min(waitMs, reserveWaitMs) / 1_000),
  )
}
