import { BoundedMap } from '../../../base/bounded-map.ts'
import type { Runtime } from '../../../base/runtime-port.ts'
import type { RegionEvents } from '../ports.ts'
import { MAX_KNOWN_SERVERS } from '../discovery/known-servers.ts'
import { serverKey, type RegionInstance, regionLabel } from '../region.ts'

/**
 * Keeps one circuit breaker per regional server, so that a failed server does not block requests to the rest
 * of its region. A server that restarts at a new address gets a new, closed breaker.
 */
export class Breakers {
  readonly #breakers = new BoundedMap<string, Breaker>(MAX_KNOWN_SERVERS)
  readonly #runtime: Runtime
  readonly #events: RegionEvents

  constructor(runtime: Runtime, events: RegionEvents) {
    this.#runtime = runtime
    this.#events = events
  }

  tryAcquire(target: RegionInstance): boolean {
    return this.#updateBreaker(target, (breaker) => breaker.tryAcquire(this.#runtime.monotonicNowMs()))
  }

  /** Returns what `tryAcquire` would return, without changing the breaker's state. */
  canAcquire(target: RegionInstance): boolean {
    return this.#breakers.get(serverKey(target))?.canAcquire(this.#runtime.monotonicNowMs()) ?? true
  }

  succeeded(target: RegionInstance): void {
    this.#updateBreaker(target, (breaker) => breaker.succeeded())
  }

  failed(target: RegionInstance): void {
    this.#updateBreaker(target, (breaker) => breaker.failed(this.#runtime.monotonicNowMs()))
  }

  /** For each region, counts the servers with an open or half-open breaker. The result includes counts of 0. */
  openByRegion(servers: readonly RegionInstance[]): ReadonlyMap<string, number> {
    const openCounts = new Map<string, number>()
    for (const server of servers) {
      const isOpen = (this.#breakers.get(serverKey(server))?.state ?? 'closed') !== 'closed'
      const region = regionLabel(server)
      openCounts.set(region, (openCounts.get(region) ?? 0) + (isOpen ? 1 : 0))
    }
    return openCounts
  }

  #updateBreaker<T>(target: RegionInstance, change: (breaker: Breaker) => T): T {
    const breaker = this.#getOrCreateBreaker(target)
    const previousState = breaker.state
    const result = change(breaker)
    if (breaker.state !== previousState) this.#events.breakerChanged(regionLabel(target), breaker.state)
    return result
  }

  #getOrCreateBreaker(target: RegionInstance): Breaker {
    const key = serverKey(target)
    const existingBreaker = this.#breakers.get(key)
    if (existingBreaker) return existingBreaker
    const breaker = new Breaker()
    this.#breakers.set(key, breaker)
    return breaker
  }
}

/** The number of consecutive failures that opens a breaker. */
export const FAILURES_UNTIL_OPEN = 5
/** How long an open breaker waits before it allows a trial request. Each failed trial doubles the wait. */
export const INITIAL_COOLDOWN_MS = 1_000
export const MAX_COOLDOWN_MS = 30_000

/**
 * A circuit breaker. In the half-open state, one trial request decides whether the breaker closes or reopens.
 * The caller passes in the time, so the breaker needs no timer.
 */
export class Breaker {
  #state: 'closed' | 'open' | 'half-open' = 'closed'
  #failures = 0
  #cooldownMs = INITIAL_COOLDOWN_MS
  #cooldownEndsAtMs = 0

  get state(): 'closed' | 'open' | 'half-open' {
    return this.#state
  }

  canAcquire(nowMs: number): boolean {
    return this.#state === 'closed' || nowMs >= this.#cooldownEndsAtMs
  }

  /** Returns whether a request may be sent. After a cooldown, only the first caller gets `true`. */
  tryAcquire(nowMs: number): boolean {
    if (!this.canAcquire(nowMs)) return false
    if (this.#state === 'closed') return true
    this.#state = 'half-open'
    // Restart the cooldown, so that another trial request is allowed later even if this request never reports a result.
    this.#cooldownEndsAtMs = nowMs + this.#cooldownMs
    return true
  }

  succeeded(): void {
    this.#state = 'closed'
    this.#failures = 0
    this.#cooldownMs = INITIAL_COOLDOWN_MS
  }

  failed(nowMs: number): void {
    this.#failures += 1
    if (this.#state === 'closed' && this.#failures < FAILURES_UNTIL_OPEN) return
    // Ignore failures of requests that were already in flight when the breaker opened.
    if (this.#state === 'open') return
    if (this.#state === 'half-open') this.#cooldownMs = Math.min(this.#cooldownMs * 2, MAX_COOLDOWN_MS)
    this.#state = 'open'
    this.#cooldownEndsAtMs = nowMs + this.#cooldownMs
  }
}
