import { recordName, type ReportDiscard } from '../../../base/discards.ts'
import { errorMessage, OperatingError } from '../../../base/errors.ts'
import { jittered } from '../../../base/rng.ts'
import type { Runtime } from '../../../base/runtime-port.ts'
import { MAX_CLOCK_SKEW_MS } from '../../regions/health/clock-check.ts'
import { LONG_TTL_MS, MAX_IDLE_MS } from '../async/async-match.ts'
import type { BackgroundWork } from '../background-work.ts'
import { UnsupportedRowError } from '../errors.ts'
import type { MatchStore } from '../ports.ts'
import {
  addToShard,
  BUCKET_MS,
  type DueReminder,
  isReminderKey,
  parseReminder,
  reminderKey,
  reminderPartition,
  shardName,
  SHARDS,
  type Topic,
} from './reminders.ts'

const INTERVAL_MS = 5_000
/** How far the sweep stays behind the clock, in case a writer's clock is behind. */
const LAG_MS = MAX_CLOCK_SKEW_MS
/** How many of a shard's reminders are checked at a time. More deadlines would end so many matches at once that they delay moves. */
const PAGE_SIZES = { deadlines: 20, webhooks: 100 }
/** While no reminders are due, the cursor is saved only this often. */
const IDLE_SAVE_INTERVAL_MS = 60_000
/** A shard that has no valid cursor starts this far in the past, because an outage may have delayed its first sweep. */
const FIRST_LOOKBACK_MS = 24 * 3_600_000
/** A shard whose cursor is in the future restarts this far in the past. */
const RESET_LOOKBACK_MS = 3_600_000
/** How long a reminder waits for a newer server or a fix, if this version cannot handle its match. The match's TTL ends the retries. */
const POSTPONE_MS = 2 * 60_000

export interface ReminderSweepDeps {
  readonly topic: Topic
  readonly handle: (reminder: DueReminder) => Promise<void>
  readonly store: MatchStore
  /** Returns whether this server sweeps the shard. If two servers sweep it, matches are only checked twice. */
  readonly isAssigned: (shard: string) => boolean
  readonly reportDiscard: ReportDiscard
  readonly background: BackgroundWork
  readonly runtime: Runtime
}

/** Follows a topic's reminders. The stored cursor passes a reminder only after its check has succeeded, so no crash can lose one. */
export class ReminderSweep {
  readonly topic: Topic
  readonly #deps: ReminderSweepDeps
  /** The time up to which each of this server's shards has been checked. */
  readonly #checkedUntilMs = new Map<string, number>()
  readonly #checkingEarly = new Set<string>()

  constructor(deps: ReminderSweepDeps) {
    this.topic = deps.topic
    this.#deps = deps
  }

  start(): void {
    const { topic, background } = this.#deps
    for (let shard = 0; shard < SHARDS; shard++)
      void background.run(() => this.#followWhileAssigned(shardName(topic.name, shard)))
  }

  /** How far this server's slowest shard is behind the clock. */
  get delayMs(): number {
    return Math.max(0, this.#deps.runtime.wallNowMs() - Math.min(...this.#checkedUntilMs.values()))
  }

  async #followWhileAssigned(shard: string): Promise<void> {
    const { isAssigned, background, runtime } = this.#deps
    let latestMs = 0
    while (await this.#pause()) {
      const follow = () => this.#follow(shard, runtime.wallNowMs() < latestMs).then(() => (latestMs = 0))
      if (isAssigned(shard)) await background.run(follow)
      else this.#checkedUntilMs.delete(shard)
      latestMs = Math.max(latestMs, runtime.wallNowMs())
    }
  }

  /** Returns when the shard is reassigned or another server moves its cursor. */
  async #follow(shard: string, wasTimeSetBack: boolean): Promise<void> {
    const { store, isAssigned, background } = this.#deps
    let saved = await background.withTimeout('normal', (deadline) =>
      store.read('match_cursors', shard, 'serial', deadline),
    )
    let cursor = saved && isReminderKey(saved.data) ? saved.data : this.#keyAgo(FIRST_LOOKBACK_MS)
    const checkEarly = () => void background.run(() => this.#checkEarly(shard, cursor))
    if (wasTimeSetBack) checkEarly()
    while (isAssigned(shard) && !background.stopped.aborted) {
      if (cursor > this.#keyAgo(0)) {
        checkEarly()
        cursor = this.#keyAgo(RESET_LOOKBACK_MS)
      }
      // Reading every bucket since a boot in 1970 would take days.
      if (cursor < this.#keyAgo(LONG_TTL_MS)) cursor = this.#keyAgo(LONG_TTL_MS - BUCKET_MS)
      this.#checkedUntilMs.set(shard, parseReminder(cursor).dueAtMs)
      const end = this.#keyAgo(LAG_MS)
      const { due, next } = await this.#readPage(shard, cursor, end)
      if (!(await this.#checkAll(shard, due))) return
      cursor = next
      const savedAtMs = parseReminder(saved?.data ?? '').dueAtMs || 0
      const unsavedMs = Math.abs(parseReminder(cursor).dueAtMs - savedAtMs)
      if (due.length > 0 || (cursor >= end && unsavedMs >= IDLE_SAVE_INTERVAL_MS)) {
        const [expected, row] = [saved?.version, { version: (saved?.version ?? 0) + 1, data: cursor }]
        const isSaved = await background.withTimeout('normal', (deadline) =>
          store.compareAndSet('match_cursors', shard, expected, { ...row, ttlMs: LONG_TTL_MS }, deadline),
        )
        if (!isSaved) return
        saved = row
      }
      if (cursor >= end) await this.#pause()
    }
  }

  /** After the time is set back, all pending reminders would be late. This checks them while the sweep goes on. */
  async #checkEarly(shard: string, cursor: string): Promise<void> {
    const { background } = this.#deps
    if (this.#checkingEarly.has(shard)) return

    this.#checkingEarly.add(shard)
    const end = reminderKey(parseReminder(cursor).dueAtMs + FIRST_LOOKBACK_MS + MAX_IDLE_MS)
    while (cursor < end && !background.stopped.aborted) {
      const page = await background.run(() => this.#readPage(shard, cursor, end))
      if (page) await this.#checkAll(shard, page.due)
      else await this.#pause()
      cursor = page?.next ?? cursor
    }
    this.#checkingEarly.delete(shard)
  }

  /** Returns the next reminders between `cursor` and `end`, and the cursor that follows them. */
  async #readPage(shard: string, cursor: string, end: string): Promise<{ due: string[]; next: string }> {
    const { topic, store, reportDiscard, background } = this.#deps
    const pageSize = PAGE_SIZES[topic.kind]
    const partition = reminderPartition(shard, cursor)
    // With low priority, the reminders for results would wait behind the checks of timers.
    const entries = await background.withTimeout('normal', (deadline) =>
      store.listEntries('match_reminders', partition, cursor, pageSize, deadline),
    )
    const keys = entries.map(({ key }) => key).filter((key) => key < end)
    const due = keys.filter(isReminderKey)
    for (const key of keys)
      if (!isReminderKey(key))
        reportDiscard('record', { record: recordName('match_reminders', partition, key) })

    const nextBucket = reminderKey((Math.floor(parseReminder(cursor).dueAtMs / BUCKET_MS) + 1) * BUCKET_MS)
    const limit = end < nextBucket ? end : nextBucket
    const lastOfFullPage = keys.length === pageSize ? due.at(-1) : undefined
    return { due, next: lastOfFullPage ?? (limit > cursor ? limit : cursor) }
  }

  /** Retries only the checks that fail, so that a slow store gets no repeated work. Returns false if the server is stopping. */
  async #checkAll(shard: string, reminders: readonly string[]): Promise<boolean> {
    const { background } = this.#deps
    const pending = new Map(reminders.map(parseReminder).map((one) => [`${one.matchId} ${one.version}`, one]))
    const check = ([key, reminder]: [string, DueReminder]) =>
      background.run(() => this.#check(shard, reminder).then(() => pending.delete(key)))
    do await Promise.all([...pending].map(check))
    while (pending.size > 0 && (await this.#pause()))
    return pending.size === 0
  }

  /** A match that is unreadable, or that triggers a bug, must neither block its shard nor lose its reminder. */
  async #check(shard: string, reminder: DueReminder): Promise<void> {
    const { handle, store, reportDiscard, background, runtime } = this.#deps
    try {
      await handle(reminder)
      await this.#shortenTtl(shard, reminder)
    } catch (error) {
      if (!(error instanceof OperatingError))
        reportDiscard('match', {
          record: recordName('matches', reminder.matchId),
          error: errorMessage(error),
        })
      else if (!(error instanceof UnsupportedRowError)) throw error

      const dueAtMs = runtime.wallNowMs() + jittered(runtime.random('reminders'), POSTPONE_MS, 0.5)
      await background.withTimeout('low', (deadline) =>
        addToShard(store, shard, { ...reminder, dueAtMs }, deadline),
      )
    }
  }

  /**
   * Never rejects, because a repeated check would repeat its webhook. Cassandra can bring the original reminder back after
   * this one expires. That is harmless, because the sweep has already passed it.
   */
  async #shortenTtl(shard: string, reminder: DueReminder): Promise<void> {
    const { store, background, runtime } = this.#deps
    const { handledTtlMs } = this.topic
    // A reminder that was checked early can be its own successor.
    if (handledTtlMs === undefined || reminder.dueAtMs > runtime.wallNowMs()) return

    await background.run(() =>
      background.withTimeout('low', (deadline) => addToShard(store, shard, reminder, deadline, handledTtlMs)),
    )
  }

  /** Resolves to false if the server is stopping. */
  async #pause(): Promise<boolean> {
    const { background, runtime } = this.#deps
    await runtime.sleep(jittered(runtime.random('outbox'), INTERVAL_MS, 0.5), background.stopped)
    return !background.stopped.aborted
  }

  #keyAgo(ms: number): string {
    return reminderKey(Math.max(0, this.#deps.runtime.wallNowMs() - ms))
  }
}
