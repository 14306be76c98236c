import { errorMessage } from '../../base/errors.ts'
import type { Logger } from '../../base/logger-port.ts'
import { between, type RandomStream } from '../../base/rng.ts'
import { type Deadline, every, type Runtime, withDeadline } from '../../base/runtime-port.ts'
import type { ExpiryQuery, ExpiryStep, ListPosition, SessionStore } from './ports.ts'
import type { SessionRules } from './session.ts'

/** Time between the expiry of a session and its sweep. Requests for the session end it sooner, and servers' clocks differ. */
export const SWEEP_GRACE_MS = 10_000
/** Other regions get more time, because their own servers sweep them first. */
const OTHERS_GRACE_MS = 20_000
/** Every fourth round sweeps all regions, because the servers of a region may all be dead. */
const ROUNDS_UNTIL_OTHERS = 4
/** The pause between rounds, as a share of the session TTL. */
const SHARE_OF_TTL = 1 / 4
const SHORTEST_PAUSE_MS = 500
const LONGEST_PAUSE_MS = 30_000
const STEP_SIZE = 200
const STEP_DEADLINE_MS = 5_000

/**
 * Ends expired sessions that no request touches: in each round those of its own region, in some rounds those of all others.
 * Several servers may sweep one region, because the end of a session is decided once.
 */
export class ExpirySweep {
  readonly #store: SessionStore
  readonly #runtime: Runtime
  readonly #region: string
  readonly #ttlMs: number
  readonly #pauseMs: number
  readonly #log: Logger
  readonly #random: RandomStream
  readonly #stop = new AbortController()
  #loop: Promise<void> | undefined
  #round = 0

  constructor(store: SessionStore, runtime: Runtime, region: string, rules: SessionRules, log: Logger) {
    this.#store = store
    this.#runtime = runtime
    this.#region = region
    this.#ttlMs = rules.ttlMs
    this.#pauseMs = Math.min(LONGEST_PAUSE_MS, Math.max(SHORTEST_PAUSE_MS, rules.ttlMs * SHARE_OF_TTL))
    this.#log = log
    this.#random = runtime.random('expiry-sweep')
  }

  start(): void {
    this.#loop = every(
      this.#runtime,
      this.#stop.signal,
      () => this.#sweep(),
      () => between(this.#random, this.#pauseMs / 2, this.#pauseMs * 1.5),
    )
  }

  async stop(): Promise<void> {
    this.#stop.abort()
    await this.#loop
  }

  async #sweep(): Promise<void> {
    this.#round += 1
    await this.#attempt(() => this.#sweepRegion(this.#region, SWEEP_GRACE_MS))
    if (this.#round % ROUNDS_UNTIL_OTHERS === 0) await this.#attempt(() => this.#sweepOthers())
  }

  async #sweepOthers(): Promise<void> {
    for (const region of await this.#within((deadline) => this.#store.activeRegions(deadline))) {
      if (this.#stop.signal.aborted) return
      if (region !== this.#region) await this.#attempt(() => this.#sweepRegion(region, OTHERS_GRACE_MS))
    }
  }

  /** The store may fail for one region alone, which must not hold up the others. */
  async #attempt(work: () => Promise<void>): Promise<void> {
    try {
      await work()
    } catch (error) {
      // /ready and every request report an unreachable store; the next round tries again.
      this.#log.debug('the sweep for expired sessions was cut short', { error: errorMessage(error) })
    }
  }

  async #sweepRegion(region: string, graceMs: number): Promise<void> {
    // Sessions that started later cannot have expired.
    const youngestMs = this.#runtime.wallNowMs() - graceMs - this.#ttlMs
    let after: ListPosition | undefined = { startedAtMs: Math.max(0, youngestMs + 1), sessionId: '' }
    let ended = 0
    do {
      const query: ExpiryQuery = {
        region,
        nowMs: this.#runtime.wallNowMs(),
        graceMs,
        limit: STEP_SIZE,
        after,
      }
      const { expired, next }: ExpiryStep = await this.#within((deadline) =>
        this.#store.expireDue(query, deadline),
      )
      ended += expired
      after = next
    } while (after && !this.#stop.signal.aborted)
    if (ended > 0) this.#log.info('sessions expired', { of_region: region, sessions: ended })
  }

  #within<T>(work: (deadline: Deadline) => Promise<T>): Promise<T> {
    return withDeadline(this.#runtime, STEP_DEADLINE_MS, work)
  }
}
