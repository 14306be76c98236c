import type { Runtime } from '../../base/runtime-port.ts'
import type { RegionEvents } from './ports.ts'
import { MAX_KNOWN_SERVERS } from './known-servers.ts'
import { keyOf, type RegionInstance, regionLabel } from './region.ts'

/**
 * The circuit breakers of main, one per regional server: a dead server does not stop requests to the others of its region. One
 * that comes back at another address starts with a closed breaker.
 */
export class Breakers {
  readonly #breakers = new Map<string, Breaker>()
  readonly #runtime: Runtime
  readonly #events: RegionEvents

  constructor(runtime: Runtime, events: RegionEvents) {
    this.#runtime = runtime
    this.#events = events
  }

  tryPass(target: RegionInstance): boolean {
    return this.#update(target, (breaker) => breaker.tryPass(this.#runtime.monotonicNowMs()))
  }

  /** Whether `tryPass` would let a request pass now. Changes nothing. */
  wouldPass(target: RegionInstance): boolean {
    return this.#breakers.get(keyOf(target))?.wouldPass(this.#runtime.monotonicNowMs()) ?? true
  }

  succeeded(target: RegionInstance): void {
    this.#update(target, (breaker) => breaker.succeeded())
  }

  failed(target: RegionInstance): void {
    this.#update(target, (breaker) => breaker.failed(this.#runtime.monotonicNowMs()))
  }

  /** How many of these servers have a breaker that is not closed, by region. Includes regions with 0. */
  openByRegion(servers: readonly RegionInstance[]): ReadonlyMap<string, number> {
    const open = new Map<string, number>()
    for (const server of servers) {
      const isOpen = (this.#breakers.get(keyOf(server))?.state ?? 'closed') !== 'closed'
      const region = regionLabel(server)
      open.set(region, (open.get(region) ?? 0) + (isOpen ? 1 : 0))
    }
    return open
  }

  #update<T>(target: RegionInstance, change: (breaker: Breaker) => T): T {
    const breaker = this.#breakerOf(target)
    const before = breaker.state
    const result = change(breaker)
    if (breaker.state !== before) this.#events.breakerChanged(regionLabel(target), breaker.state)
    return result
  }

  #breakerOf(target: RegionInstance): Breaker {
    const key = keyOf(target)
    const known = this.#breakers.get(key)
    if (known) return known
    const breaker = new Breaker()
    this.#breakers.set(key, breaker)
    const [oldest = ''] = this.#breakers.keys()
    if (this.#breakers.size > MAX_KNOWN_SERVERS) this.#breakers.delete(oldest)
    return breaker
  }
}

/** This many failures in a row open the breaker. */
export const FAILURES_UNTIL_OPEN = 5
/** The first wait of an open breaker before one request may try again. Each further failure doubles it. */
export const FIRST_REST_MS = 1_000
export const LONGEST_REST_MS = 30_000

/** A circuit breaker. Half-open: one request passes, and its result decides. A function of time that owns no timer. */
export class Breaker {
  #state: 'closed' | 'open' | 'half-open' = 'closed'
  #failures = 0
  #restMs = FIRST_REST_MS
  #restUntilMs = 0

  get state(): 'closed' | 'open' | 'half-open' {
    return this.#state
  }

  wouldPass(nowMs: number): boolean {
    return this.#state === 'closed' || nowMs >= this.#restUntilMs
  }

  /** Whether a request may pass now. In half-open state the answer is `true` once, for the request that tries. */
  tryPass(nowMs: number): boolean {
    if (!this.wouldPass(nowMs)) return false
    if (this.#state === 'closed') return true
    this.#state = 'half-open'
    // If this request never reports its result, the next one may try after another rest.
    this.#restUntilMs = nowMs + this.#restMs
    return true
  }

  succeeded(): void {
    this.#state = 'closed'
    this.#failures = 0
    this.#restMs = FIRST_REST_MS
  }

  failed(nowMs: number): void {
    this.#failures += 1
    if (this.#state === 'closed' && this.#failures < FAILURES_UNTIL_OPEN) return
    // A request that was in flight when the breaker opened says nothing new.
    if (this.#state === 'open') return
    if (this.#state === 'half-open') this.#restMs = Math.min(this.#restMs * 2, LONGEST_REST_MS)
    this.#state = 'open'
    this.#restUntilMs = nowMs + this.#restMs
  }
}
