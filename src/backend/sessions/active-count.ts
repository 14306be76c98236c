import { every, type Runtime, withDeadline, within } from '../../base/runtime-port.ts'
import type { SessionStore } from './ports.ts'

const REFRESH_INTERVAL_MS = 10_000
/** A count takes this long only if the store must recount many old sessions. */
const COUNT_DEADLINE_MS = 30_000
/** How long a heartbeat waits for a fresh count. */
const LATEST_TIMEOUT_MS = 1_000
/** The delay before an extra refresh. It lets a burst of writes finish, and limits the recounts of a full region. */
const EXTRA_REFRESH_DELAY_MS = 1_000

/** A region's session count. Both fields are absent if the count is unknown. */
export interface SessionCount {
  readonly activeSessions?: number
  /** When the count started, on the wall clock of the server that counted. */
  readonly countedAt?: number
}

interface ActiveCountDeps {
  readonly store: Pick<SessionStore, 'countActive'>
  readonly runtime: Runtime
  readonly region: string
  /** Returns the count that the region's leader has published, or undefined if this server must count. */
  readonly published: () => SessionCount | undefined
}

/**
 * Caches a region's active session count for metrics and placement. The region's leader counts periodically, and the
 * other servers use its result.
 */
export class ActiveCount {
  readonly #deps: ActiveCountDeps
  readonly #stop = new AbortController()
  #loop: Promise<void> | undefined
  #count: SessionCount = {}
  #addedCount = 0
  #addedAtLastRound = 0
  #baseline = { count: 0, added: 0 }
  #query: Promise<void> | undefined
  #queriedAtMs = Number.NEGATIVE_INFINITY
  #isRefreshPending = false

  constructor(deps: ActiveCountDeps) {
    this.#deps = deps
  }

  /** The newest known count. It is unknown until the first count finishes, and after a count fails. */
  get current(): SessionCount {
    const published = this.#deps.published()
    const isOwnNewer = (this.#count.countedAt ?? 0) > (published?.countedAt ?? Infinity)
    return !published || isOwnNewer ? this.#count : published
  }

  /**
   * `count` is the last successful count. `addedSince` is the number of sessions that this server has created or
   * relocated into the region since that count started.
   */
  get baseline(): { readonly count: number; readonly addedSince: number } {
    return { count: this.#baseline.count, addedSince: this.#addedCount - this.#baseline.added }
  }

  recordAdded(sessions = 1): void {
    this.#addedCount += sessions
  }

  /** Schedules an extra count on this server, even if it is not the leader, unless one is pending. It never rejects. */
  async refreshSoon(): Promise<void> {
    if (this.#isRefreshPending) return
    this.#isRefreshPending = true
    await this.#deps.runtime.sleep(EXTRA_REFRESH_DELAY_MS, this.#stop.signal)
    if (!this.#stop.signal.aborted) await this.#refresh()
    this.#isRefreshPending = false
  }

  start(): void {
    this.#loop = every(this.#deps.runtime, this.#stop.signal, () => this.#runRound(), REFRESH_INTERVAL_MS)
  }

  async stop(): Promise<void> {
    this.#stop.abort()
    await this.#loop
  }

  /**
   * On the leader, waits briefly for a fresh count. Heartbeats need a fresh count. When the main server receives a new
   * count, it assumes that the count includes every session started so far.
   */
  async refreshForHeartbeat(): Promise<void> {
    if (this.#deps.published()) return
    try {
      await withDeadline(this.#deps.runtime, LATEST_TIMEOUT_MS, (deadline) =>
        within(deadline, 'counting active sessions', this.#refresh()),
      )
    } catch {
      // The refresh continues in the background, and the next heartbeat can use its result.
    }
  }

  async #runRound(): Promise<void> {
    const published = this.#deps.published()
    // The leader counts once per round, so its count includes the sessions that were added before the last round.
    const added = this.#addedAtLastRound
    this.#addedAtLastRound = this.#addedCount
    if (!published) return this.#refresh()
    const hasRecentCount = this.#deps.runtime.monotonicNowMs() - this.#queriedAtMs < REFRESH_INTERVAL_MS
    if (!hasRecentCount) this.#apply(published, added)
  }

  /** Counts the sessions, or joins the count that is in flight. */
  #refresh(): Promise<void> {
    this.#query ??= this.#countSessions().finally(() => (this.#query = undefined))
    return this.#query
  }

  async #countSessions(): Promise<void> {
    const { store, runtime, region } = this.#deps
    const countedAt = runtime.wallNowMs()
    const added = this.#addedCount
    this.#queriedAtMs = runtime.monotonicNowMs()
    try {
      const activeSessions = await withDeadline(runtime, COUNT_DEADLINE_MS, (deadline) => {
        const cancel = () => deadline.cancel('the server is shutting down')
        this.#stop.signal.addEventListener('abort', cancel)
        return store
          .countActive(region, deadline)
          .finally(() => this.#stop.signal.removeEventListener('abort', cancel))
      })
      this.#apply({ activeSessions, countedAt }, added)
    } catch {
      // There is no need to log this: /ready and failed requests already report an unreachable store.
      this.#count = {}
    }
  }

  #apply(count: SessionCount, added: number): void {
    this.#count = count
    if (count.activeSessions !== undefined) this.#baseline = { count: count.activeSessions, added }
  }
}
