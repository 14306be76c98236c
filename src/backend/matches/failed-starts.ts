import { BoundedMap } from '../../base/bounded-map.ts'
import { between } from '../../base/rng.ts'
import type { Runtime } from '../../base/runtime-port.ts'
import type { MatchFields } from './match.ts'

const FIRST_BACKOFF_MS = 2_000
const MAX_BACKOFF_MS = 16_000
const MAX_PLAYERS = 50_000

/**
 * The players whose public matches failed to start because of the allocator or the rules. The cause can be an outage or
 * one bad ticket, so nobody is rejected. Instead, each player backs off for a random time, which separates them.
 */
export class FailedStarts {
  readonly #runtime: Runtime
  /** Keyed by player, so that a new ticket does not reset the backoff. */
  readonly #players = new BoundedMap<string, { readonly untilMs: number; readonly backoffMs: number }>(
    MAX_PLAYERS,
  )

  constructor(runtime: Runtime) {
    this.#runtime = runtime
  }

  isBackingOff(queue: string, userId: string): boolean {
    const player = this.#players.size > 0 ? this.#players.get(`${queue} ${userId}`) : undefined
    return player !== undefined && this.#runtime.monotonicNowMs() < player.untilMs
  }

  failed({ queue, members }: MatchFields): void {
    for (const { userId } of members) this.#backOff(`${queue} ${userId}`)
  }

  succeeded({ queue, members }: MatchFields): void {
    for (const { userId } of members) this.#players.delete(`${queue} ${userId}`)
  }

  #backOff(key: string): void {
    const previous = this.#players.get(key)
    const backoffMs = previous ? Math.min(MAX_BACKOFF_MS, 2 * previous.backoffMs) : FIRST_BACKOFF_MS
    // With a narrower range, the same players would return together and meet again.
    const delayMs = between(this.#runtime.random('failed-starts'), 0, backoffMs)
    this.#players.set(key, { untilMs: this.#runtime.monotonicNowMs() + delayMs, backoffMs })
  }
}
