import { every, type Runtime, withDeadline, within } from '../../base/runtime-port.ts'
import type { SessionStore } from './ports.ts'

const REFRESH_MS = 10_000
const COUNT_DEADLINE_MS = 5_000
/** A heartbeat waits no longer for a new count. */
const LATEST_WITHIN_MS = 1_000
/** Lets the writes of a burst finish before they are counted, and limits the load that a full region puts on the store. */
const EXTRA_REFRESH_DELAY_MS = 1_000

/** The number of active sessions of a region, refreshed periodically for metrics and placement. */
export class ActiveCount {
  readonly #store: SessionStore
  readonly #runtime: Runtime
  readonly #region: string
  readonly #stop = new AbortController()
  #loop: Promise<void> | undefined
  #count: number | undefined
  #countedAtMs = 0
  #added = 0
  #baseline = { count: 0, added: 0 }
  /** Sequence numbers order overlapping counts, because the wall clock can be set back. */
  #lastStarted = 0
  #lastApplied = 0
  #isRefreshPending = false

  constructor(store: SessionStore, runtime: Runtime, region: string) {
    this.#store = store
    this.#runtime = runtime
    this.#region = region
  }

  /** Undefined if the last count failed, and before the first one. */
  get current(): number | undefined {
    return this.#count
  }

  /** When the last successful count began, by the wall clock. */
  get countedAtMs(): number {
    return this.#countedAtMs
  }

  /** The last successful count, and the sessions that were created by this server or moved here since that count began. */
  get baseline(): { readonly count: number; readonly addedSince: number } {
    return { count: this.#baseline.count, addedSince: this.#added - this.#baseline.added }
  }

  noteAdded(sessions = 1): void {
    this.#added += sessions
  }

  /** Schedules an extra count, unless one is pending. Never rejects. */
  async refreshSoon(): Promise<void> {
    if (this.#isRefreshPending) return
    this.#isRefreshPending = true
    await this.#runtime.sleep(EXTRA_REFRESH_DELAY_MS, this.#stop.signal)
    if (!this.#stop.signal.aborted) await this.refresh()
    this.#isRefreshPending = false
  }

  start(): void {
    this.#loop = every(
      this.#runtime,
      this.#stop.signal,
      () => this.refresh(),
      () => REFRESH_MS,
    )
  }

  async stop(): Promise<void> {
    this.#stop.abort()
    await this.#loop
  }

  /** Counts anew; the last count if that takes long. Main adds its own starts to a count, and would miss those since an old one. */
  async latest(): Promise<number | undefined> {
    try {
      await withDeadline(this.#runtime, LATEST_WITHIN_MS, (deadline) =>
        within(deadline, 'the count of active sessions', this.refresh()),
      )
    } catch {
      // The count goes on, for the next heartbeat.
    }
    return this.#count
  }

  async refresh(): Promise<void> {
    const startedAtMs = this.#runtime.wallNowMs()
    const added = this.#added
    const sequence = ++this.#lastStarted
    // A heartbeat may have begun another count, which ended first.
    const isLate = () => sequence < this.#lastApplied
    try {
      const count = await withDeadline(this.#runtime, COUNT_DEADLINE_MS, (deadline) =>
        this.#store.countActive(this.#region, deadline),
      )
      if (isLate()) return
      this.#lastApplied = sequence
      this.#baseline = { count, added }
      this.#count = count
      this.#countedAtMs = startedAtMs
    } catch {
      // /ready and every request report an unreachable store.
      if (!isLate()) this.#count = undefined
    }
  }
}
