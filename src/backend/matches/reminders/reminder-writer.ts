import { BoundedMap } from '../../../base/bounded-map.ts'
import type { Logger } from '../../../base/logger-port.ts'
import { backoffMs } from '../../../base/rng.ts'
import { type Deadline, every, type Runtime, withDeadline } from '../../../base/runtime-port.ts'
import { Semaphore } from '../../../base/semaphore.ts'
import type { BackgroundWork } from '../background-work.ts'
import type { MatchStore } from '../ports.ts'
import { addReminder, MIN_AHEAD_MS, type Reminder } from './reminders.ts'

export const MAX_WRITES_IN_FLIGHT = 32
/** Limits both the queue and the list of stored reminders. */
const MAX_MATCHES = 50_000
const CLEANUP_INTERVAL_MS = 10_000
/** Limits each write, and also the time that a shutdown spends on the whole queue. */
const TIMEOUT_MS = 3_000
const FIRST_RETRY_MS = 1_000
const MAX_RETRY_MS = 16_000
/** These attempts take at least several minutes. */
const MAX_ATTEMPTS = 50

export interface ReminderWriterDeps {
  readonly store: Pick<MatchStore, 'putEntry'>
  readonly background: Pick<BackgroundWork, 'run'>
  readonly runtime: Runtime
  readonly log: Logger
}

/**
 * Stores the reminders for the deadlines of live matches.
 * After a mass disconnect, they wait here, so that they do not crowd out moves.
 */
export class ReminderWriter {
  readonly #deps: ReminderWriterDeps
  readonly #queued = new Map<string, Reminder>()
  /**
   * When the last reminder that this server stored for each match is due. Forgetting it costs one redundant reminder.
   */
  readonly #storedDueAtMs = new BoundedMap<string, number>(MAX_MATCHES)
  readonly #slots = new Semaphore(MAX_WRITES_IN_FLIGHT)
  readonly #writes = new Set<Promise<void>>()
  readonly #stop = new AbortController()
  #stopsAtMs = Infinity
  #consecutiveFailures = 0
  #droppedCount = 0

  constructor(deps: ReminderWriterDeps) {
    this.#deps = deps
  }

  start(): void {
    const { runtime } = this.#deps
    const cleanUp = () => {
      for (const [matchId, dueAtMs] of this.#storedDueAtMs)
        if (dueAtMs <= runtime.wallNowMs()) this.#storedDueAtMs.delete(matchId)
      this.#logDropped()
    }
    void every(runtime, this.#stop.signal, cleanUp, CLEANUP_INTERVAL_MS)
  }

  /** Writes as many of the queued reminders as time allows. */
  async stop(): Promise<void> {
    this.#stopsAtMs = this.#deps.runtime.monotonicNowMs() + TIMEOUT_MS
    this.#stop.abort()
    await Promise.all(this.#writes)
    this.#logDropped()
  }

  /** Keeps only a match's earliest reminder, because handling that one adds the next. */
  enqueue(reminder: Reminder): void {
    const { matchId, dueAtMs } = reminder
    const queued = this.#queued.get(matchId)
    if (!queued && this.#queued.size >= MAX_MATCHES) return void (this.#droppedCount += 1)
    if (!queued || dueAtMs < queued.dueAtMs) this.#queued.set(matchId, reminder)
    if (queued) return

    const write = this.#writeQueued(matchId).finally(() => this.#writes.delete(write))
    this.#writes.add(write)
  }

  /** Makes one attempt, without waiting in the queue. */
  async write(reminder: Reminder, deadline: Deadline): Promise<void> {
    const { store, runtime } = this.#deps
    const nowMs = runtime.wallNowMs()
    const dueAtMs = Math.max(reminder.dueAtMs, nowMs + MIN_AHEAD_MS)

    // A pending reminder that is early enough makes this one redundant. That also merges a match's chains of reminders.
    const storedMs = this.#storedDueAtMs.get(reminder.matchId) ?? -Infinity
    if (nowMs < storedMs && storedMs <= dueAtMs) return

    await addReminder(store, { ...reminder, dueAtMs }, deadline)
    this.#storedDueAtMs.set(reminder.matchId, dueAtMs)
  }

  async #writeQueued(matchId: string): Promise<void> {
    for (let attempt = 0; attempt < MAX_ATTEMPTS && this.#remainingMs() > 0; attempt++)
      if (await this.#slots.run(() => this.#attempt(matchId))) return

    this.#queued.delete(matchId)
    this.#droppedCount += 1
  }

  /**
   * Keeps its slot while it backs off, so that a failing store gets a few writes per second however many are queued.
   */
  async #attempt(matchId: string): Promise<boolean> {
    const { background, runtime } = this.#deps
    const reminder = this.#queued.get(matchId)
    if (!reminder || this.#remainingMs() <= 0) return false

    let isStored = false
    const write = (deadline: Deadline) => this.write(reminder, deadline).then(() => (isStored = true))
    await background.run(() =>
      withDeadline(runtime, Math.min(TIMEOUT_MS, this.#remainingMs()), write, { priority: 'low' }),
    )
    this.#consecutiveFailures = isStored ? 0 : this.#consecutiveFailures + 1
    // An earlier reminder can replace this one during the write.
    if (isStored) return this.#queued.get(matchId) === reminder && this.#queued.delete(matchId)

    const delayMs = backoffMs(
      runtime.random('reminders'),
      this.#consecutiveFailures,
      FIRST_RETRY_MS,
      MAX_RETRY_MS,
    )
    // A shutdown interrupts the current wait, but not the later ones.
    const { signal } = this.#stop
    await runtime.sleep(Math.min(delayMs, this.#remainingMs()), signal.aborted ? undefined : signal)
    return false
  }

  #remainingMs(): number {
    return Math.max(0, this.#stopsAtMs - this.#deps.runtime.monotonicNowMs())
  }

  #logDropped(): void {
    if (this.#droppedCount === 0) return

    this.#deps.log.warn(
      'failed to store reminders; the timers of these matches may wait until a member returns or the match expires',
      { matches: this.#droppedCount },
    )
    this.#droppedCount = 0
  }
}
