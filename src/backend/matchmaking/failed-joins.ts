import { BoundedMap } from '../../base/bounded-map.ts'
import type { Runtime } from '../../base/runtime-port.ts'
import { offerKey } from './offers.ts'
import type { Offer } from './ticket.ts'

const BACKOFF_MS = 3_000
const MAX_PLAYERS = 50_000

/**
 * The players whom a running match has just turned away. They skip backfill for a while, but can still start a match.
 *
 * If the rules fail at every join, each ticket would otherwise try every open match before it could play. Skipping the
 * match instead would let Mallory close every open table with a stream of tickets that the rules reject.
 */
export class FailedJoins {
  readonly #runtime: Runtime
  /** Keyed by queue and player, so that a new ticket does not end the backoff. */
  readonly #untilMs = new BoundedMap<string, number>(MAX_PLAYERS)

  constructor(runtime: Runtime) {
    this.#runtime = runtime
  }

  isBackingOff(offer: Offer): boolean {
    const untilMs = this.#untilMs.size > 0 ? this.#untilMs.get(offerKey(offer)) : undefined
    return untilMs !== undefined && this.#runtime.monotonicNowMs() < untilMs
  }

  failed(offer: Offer): void {
    this.#untilMs.setAsNewest(offerKey(offer), this.#runtime.monotonicNowMs() + BACKOFF_MS)
  }
}
