import type { Logger } from '../../../base/logger-port.ts'
import { between } from '../../../base/rng.ts'
import { type Deadline, every, type Runtime, withDeadline } from '../../../base/runtime-port.ts'
import type { BackgroundTasks } from '../background-tasks.ts'
import type { MatchStore } from '../ports.ts'
import { addReminder, type Reminder } from './reminders.ts'

/** Keeps a reminder ahead of the sweep, and limits the work that a repeating timer causes. */
const MIN_AHEAD_MS = 10_000
export const MAX_WRITES_IN_FLIGHT = 32
/** Limits both the queue and the list of stored reminders. */
const MAX_MATCHES = 50_000
const TICK_MS = 500
const PRUNE_INTERVAL_MS = 10_000
/** Limits each write, and also the time that a shutdown spends on the whole queue. */
const TIMEOUT_MS = 3_000
const FIRST_RETRY_MS = 1_000
const MAX_RETRY_MS = 16_000
/** These attempts take at least several minutes. */
const MAX_ATTEMPTS = 50

export interface ReminderWriterDeps {
  readonly store: Pick<MatchStore, 'putEntry'>
  readonly tasks: Pick<BackgroundTasks, 'run'>
  readonly runtime: Runtime
  readonly log: Logger
}

interface QueuedReminder extends Reminder {
  readonly attempts: number
}

/** Stores the reminders for timers. After a mass disconnect, they wait here, so that they do not crowd out moves. */
export class ReminderWriter {
  readonly #deps: ReminderWriterDeps
  readonly #queued = new Map<string, QueuedReminder>()
  /** When the last reminder that this server stored for each match is due. */
  readonly #storedDueAtMs = new Map<string, number>()
  readonly #workers = new Set<Promise<void>>()
  readonly #stop = new AbortController()
  #stopsAtMs = Infinity
  #droppedCount = 0

  constructor(deps: ReminderWriterDeps) {
    this.#deps = deps
  }

  start(): void {
    const tick = async () => {
      this.#startWorkers()
      this.#logDropped()
    }
    const prune = async () => this.#pruneStored()
    void every(this.#deps.runtime, this.#stop.signal, tick, () => TICK_MS)
    void every(this.#deps.runtime, this.#stop.signal, prune, () => PRUNE_INTERVAL_MS)
  }

  /** Writes as many of the queued reminders as time allows. */
  async stop(): Promise<void> {
    this.#stopsAtMs = this.#deps.runtime.monotonicNowMs() + TIMEOUT_MS
    this.#stop.abort()
    this.#startWorkers()
    await Promise.all(this.#workers)

    this.#droppedCount += this.#queued.size
    this.#logDropped()
  }

  /** Keeps only a match's earliest reminder, because handling that one adds the next. */
  enqueue(reminder: Reminder, attempts = 0): void {
    const queued = this.#queued.get(reminder.matchId)
    if (queued && queued.dueAtMs <= reminder.dueAtMs) return

    const hasRoom = queued !== undefined || this.#queued.size < MAX_MATCHES
    if (hasRoom && attempts < MAX_ATTEMPTS) this.#queued.set(reminder.matchId, { ...reminder, attempts })
    else this.#droppedCount += 1
  }

  /** Makes one attempt, without waiting in the queue. */
  async write(reminder: Reminder): Promise<void> {
    const { store, runtime } = this.#deps
    const { matchId } = reminder
    const nowMs = runtime.wallNowMs()
    const dueAtMs = Math.max(reminder.dueAtMs, nowMs + MIN_AHEAD_MS)
    if (this.#queued.get(matchId)?.dueAtMs === reminder.dueAtMs) this.#queued.delete(matchId)

    // A pending reminder that is early enough makes this one redundant. That also merges a match's chains of reminders.
    const storedMs = this.#storedDueAtMs.get(matchId) ?? -Infinity
    if (nowMs < storedMs && storedMs <= dueAtMs) return

    const add = (deadline: Deadline) => addReminder(store, { ...reminder, dueAtMs }, deadline)
    await withDeadline(runtime, Math.min(TIMEOUT_MS, this.#remainingMs()), add, 'low')
    this.#recordStored(matchId, dueAtMs)
  }

  #startWorkers(): void {
    while (this.#workers.size < MAX_WRITES_IN_FLIGHT && this.#queued.size > 0) {
      const worker = this.#writeQueued().finally(() => this.#workers.delete(worker))
      this.#workers.add(worker)
    }
  }

  /** A worker keeps its slot while it backs off, so a failing store gets a few writes per second however many are queued. */
  async #writeQueued(): Promise<void> {
    let failures = 0
    for (const reminder of this.#queued.values()) {
      if (this.#remainingMs() <= 0) return

      if (await this.#tryWrite(reminder)) {
        failures = 0
      } else {
        await this.#backOff(Math.max(failures++, reminder.attempts))
        this.enqueue(reminder, reminder.attempts + 1)
      }
    }
  }

  async #tryWrite(reminder: Reminder): Promise<boolean> {
    let isStored = false
    await this.#deps.tasks.run(() => this.write(reminder).then(() => (isStored = true)))
    return isStored
  }

  /** A shutdown interrupts the current wait, but not the later ones. */
  #backOff(failures: number): Promise<void> {
    const { runtime } = this.#deps
    const { signal } = this.#stop
    const maxMs = Math.min(FIRST_RETRY_MS * 2 ** failures, MAX_RETRY_MS)
    const delayMs = Math.min(between(runtime.random('reminders'), maxMs / 2, maxMs), this.#remainingMs())
    return runtime.sleep(delayMs, signal.aborted ? undefined : signal)
  }

  #remainingMs(): number {
    return Math.max(0, this.#stopsAtMs - this.#deps.runtime.monotonicNowMs())
  }

  #recordStored(matchId: string, dueAtMs: number): void {
    // Forgetting costs at most one redundant reminder per match.
    if (this.#storedDueAtMs.size >= MAX_MATCHES) this.#storedDueAtMs.clear()
    this.#storedDueAtMs.set(matchId, dueAtMs)
  }

  /** Once a reminder is due, it no longer makes another one redundant. */
  #pruneStored(): void {
    const nowMs = this.#deps.runtime.wallNowMs()
    for (const [matchId, dueAtMs] of this.#storedDueAtMs) {
      if (dueAtMs <= nowMs) this.#storedDueAtMs.delete(matchId)
    }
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
