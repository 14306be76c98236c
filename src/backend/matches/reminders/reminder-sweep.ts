// Suppose that Ann and Bob have both closed the game, and that Bob's turn ends at 12:00:30. No server has their match
// in memory, so no alarm will fire its timer. The store has a reminder instead, whose key starts with that time (see
// `match-reminders.ts`). This sweep finds it.
//
// A queue's reminders for deadlines and for webhooks are separate topics. Each topic is split into shards, and each
// shard is assigned to one server. About every 5 seconds, that server reads the reminders between the shard's cursor
// and the present, checks their matches, and moves the cursor forward. Reminders expire instead of being deleted, so
// only the cursor says which ones are done. Two things could make it skip one:
//
// - The server crashes during a check. The stored cursor therefore passes a reminder only after its check has
//   succeeded. The next server starts from that cursor, and may repeat some checks, which is safe.
// - A reminder is stored behind the cursor. Writers therefore date a reminder at least 10 seconds ahead, and the sweep
//   stays 5 seconds behind its own clock, in case a writer's clock is slow.
//
// If the cluster's time is set back from 12:00 to 10:00, the cursor is two hours in the future, and new reminders land
// behind it. The sweep then restarts from 9:00. The old reminders are a problem too, because the one for 12:00:30 would
// now be two hours late. The sweep therefore checks all reminders after the old cursor at once, and each check stores a
// new reminder by the new time if its match needs one.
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
/**
 * How many of a shard's reminders are checked at a time. Deadlines have a smaller page, because ending many matches at
 * once would delay the moves in other matches.
 */
const PAGE_SIZES = { deadlines: 20, webhooks: 100 }
/** While no reminders are due, the cursor is saved only this often. */
const IDLE_SAVE_INTERVAL_MS = 60_000
/** A shard that has no valid cursor starts this far in the past, because an outage may have delayed its first sweep. */
const FIRST_LOOKBACK_MS = 24 * 3_600_000
/** After the time is set back, a shard whose cursor is in the future restarts this far in the past. */
const RESET_LOOKBACK_MS = 3_600_000
/**
 * How long a reminder waits for a newer server or a fix, if this version cannot handle its match. The match's TTL ends
 * the retries.
 */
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

/** Checks the due reminders of one topic, in the shards that are assigned to this server. */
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
    // The saved cursor can be a minute old, so it is not always in the future after a small jump back. The server
    // notices such a jump by remembering the latest time that it has seen.
    let latestSeenMs = 0
    while (await this.#pause()) {
      const follow = () =>
        this.#follow(shard, runtime.wallNowMs() < latestSeenMs).then(() => (latestSeenMs = 0))
      if (isAssigned(shard)) await background.run(follow)
      else this.#checkedUntilMs.delete(shard)
      latestSeenMs = Math.max(latestSeenMs, runtime.wallNowMs())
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
      // A cursor in the future means that the time has been set back.
      if (cursor > this.#keyAgo(0)) {
        checkEarly()
        cursor = this.#keyAgo(RESET_LOOKBACK_MS)
      }
      // A server that booted with its clock in 1970 can have saved a cursor from that year. Reading every hour's bucket
      // since then would take days, so the sweep skips the time from which no match can be left.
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

  /**
   * Checks every reminder after `cursor`, whether or not it is due, up to the latest deadline that a match can have.
   * That takes one read for each hour of the next month, so it runs beside the sweep. If the sweep waited for it, new
   * reminders would be late, and a crash meanwhile could skip them.
   */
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

    // A partition holds one hour of reminders. After a full page, it may have more, so the cursor stops at the page's
    // last reminder. Otherwise, the cursor moves to `end` or the next hour, whichever comes first, but never backward.
    const nextBucket = reminderKey((Math.floor(parseReminder(cursor).dueAtMs / BUCKET_MS) + 1) * BUCKET_MS)
    const limit = end < nextBucket ? end : nextBucket
    const lastOfFullPage = keys.length === pageSize ? due.at(-1) : undefined
    return { due, next: lastOfFullPage ?? (limit > cursor ? limit : cursor) }
  }

  /** Retries only the checks that fail, so that a slow store gets no repeated work. Returns false at shutdown. */
  async #checkAll(shard: string, reminders: readonly string[]): Promise<boolean> {
    const { background } = this.#deps
    const pending = new Map(reminders.map(parseReminder).map((one) => [`${one.matchId} ${one.version}`, one]))
    const check = ([key, reminder]: [string, DueReminder]) =>
      background.run(() => this.#check(shard, reminder).then(() => pending.delete(key)))
    do await Promise.all([...pending].map(check))
    while (pending.size > 0 && (await this.#pause()))
    return pending.size === 0
  }

  /**
   * Rejects after a temporary failure, such as a timeout of the store, so that the caller retries. A retry cannot help
   * if the match's row is unreadable or triggers a bug, and that one match would block its whole shard. Its reminder is
   * therefore stored again for about two minutes later, and the sweep moves on.
   */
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
   * Makes a handled reminder expire sooner. Almost every move in an asynchronous match stores a reminder for its
   * notification, which would otherwise stay for 60 days.
   *
   * This never rejects, because the caller would then repeat the check, and send its webhook again. Cassandra can bring
   * the original reminder back after this one expires. That is harmless, because the sweep has already passed it.
   */
  async #shortenTtl(shard: string, reminder: DueReminder): Promise<void> {
    const { store, background, runtime } = this.#deps
    const { handledTtlMs } = this.topic
    // If a reminder was checked before it was due, the check may have stored the next reminder under the same key. That
    // one is still needed, so it must keep its TTL.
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
