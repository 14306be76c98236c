import { errorMessage } from '../../base/errors.ts'
import type { Logger } from '../../base/logger-port.ts'
import { jittered } from '../../base/rng.ts'
import { type Deadline, every, type Runtime, withDeadline } from '../../base/runtime-port.ts'
import type { ExpiryQuery, ExpiryStep, ListPosition, SessionStore } from './ports.ts'

/**
 * The sweep ends a session only this long after its expiry time, to allow for clock skew between servers. A request
 * that reads an expired session does not wait for this grace period.
 */
export const SWEEP_GRACE_MS = 10_000
/** The interval between rounds, as a fraction of the session TTL. */
const INTERVAL_TTL_FRACTION = 1 / 4
const MIN_INTERVAL_MS = 500
const MAX_INTERVAL_MS = 30_000
const BATCH_SIZE = 200
/**
 * Expiring a batch of sessions takes about 20 round trips to the store's replicas, which may be on other continents.
 */
const BATCH_DEADLINE_MS = 15_000

interface ExpirySweepDeps {
  readonly store: Pick<SessionStore, 'activeRegions' | 'expireDue'>
  readonly ttlMs: number
  /** Returns whether this server should sweep the region now. */
  readonly isAssigned: (region: string) => boolean
  readonly runtime: Runtime
  readonly log: Logger
}

/**
 * Ends expired sessions in the background. One server sweeps each region. Concurrent sweeps during a handover are safe,
 * because the store ends each session only once.
 */
export class ExpirySweep {
  readonly #deps: ExpirySweepDeps
  readonly #stop = new AbortController()
  /**
   * How far each unfinished sweep got.
   * Without this, a slow store would keep the sweep from reaching the oldest sessions.
   */
  readonly #resumeAfter = new Map<string, ListPosition>()
  #loop: Promise<void> | undefined

  constructor(deps: ExpirySweepDeps) {
    this.#deps = deps
  }

  start(): void {
    const { runtime, ttlMs } = this.#deps
    const random = runtime.random('expiry-sweep')
    const intervalMs = Math.min(MAX_INTERVAL_MS, Math.max(MIN_INTERVAL_MS, ttlMs * INTERVAL_TTL_FRACTION))
    const sweep = () => this.#runAndLogFailure(() => this.#sweep())
    this.#loop = every(runtime, this.#stop.signal, sweep, () => jittered(random, intervalMs, 0.5))
  }

  async stop(): Promise<void> {
    this.#stop.abort()
    await this.#loop
  }

  async #sweep(): Promise<void> {
    const { store, isAssigned } = this.#deps
    for (const region of await this.#withTimeout((deadline) => store.activeRegions(deadline))) {
      if (this.#stop.signal.aborted) return
      if (isAssigned(region)) await this.#runAndLogFailure(() => this.#sweepRegion(region))
    }
  }

  /** A store failure in one region must not block the sweep of other regions. */
  async #runAndLogFailure(work: () => Promise<void>): Promise<void> {
    try {
      await work()
    } catch (error) {
      // The debug level is enough: /ready and failed requests already report an unreachable store. The next
      // round retries.
      this.#deps.log.debug('failed to sweep expired sessions', { error: errorMessage(error) })
    }
  }

  async #sweepRegion(region: string): Promise<void> {
    const { store, ttlMs, isAssigned, runtime, log } = this.#deps
    // Sessions that started after this time cannot have expired yet.
    const cutoffMs = runtime.wallNowMs() - SWEEP_GRACE_MS - ttlMs
    let after: ListPosition | undefined = this.#resumeAfter.get(region) ?? {
      startedAtMs: Math.max(0, cutoffMs + 1),
      sessionId: '',
    }
    let expiredCount = 0
    do {
      const query: ExpiryQuery = {
        region,
        nowMs: runtime.wallNowMs(),
        graceMs: SWEEP_GRACE_MS,
        limit: BATCH_SIZE,
        after,
      }
      const { expired, next }: ExpiryStep = await this.#withTimeout((deadline) =>
        store.expireDue(query, deadline),
      )
      expiredCount += expired
      after = next
      if (next) this.#resumeAfter.set(region, next)
      else this.#resumeAfter.delete(region)
      // The embedded store reads synchronously, so batches that expire nothing would otherwise block every request.
      if (next) await runtime.sleep(0, this.#stop.signal)
    } while (after && isAssigned(region) && !this.#stop.signal.aborted)
    if (expiredCount > 0) log.info('sessions expired', { of_region: region, sessions: expiredCount })
  }

  #withTimeout<T>(work: (deadline: Deadline) => Promise<T>): Promise<T> {
    return withDeadline(this.#deps.runtime, BATCH_DEADLINE_MS, work)
  }
}
