import { Alarm } from '../../../base/alarm.ts'
import type { ByteBudget } from '../../../base/byte-budget.ts'
import { OverloadedError } from '../../../base/errors.ts'
import { backoffMs } from '../../../base/rng.ts'
import type { Deadline, Runtime } from '../../../base/runtime-port.ts'
import { TokenBuckets } from '../../../base/token-buckets.ts'
import type { BackgroundWork } from '../background-work.ts'
import type { LocalMatches } from '../local-matches.ts'
import type { MatchConfigs } from '../match-config.ts'
import { isVisible, type Match } from '../match.ts'
import { ASYNC_POLICY } from '../policy.ts'
import type { MatchFeed } from '../ports.ts'
import { hasOpenSeat, isNonmember } from '../roster.ts'
import { MAX_OPEN_SEATS } from './async-match.ts'

/** Following a match keeps its row in memory, so a socket follows only the ones that it opened last. */
const MAX_FOLLOWED_MATCHES = 3
/**
 * For all of a server's sockets.
 * A state can grow at any time, so each counts as its queue's `max_state_kib`, if that is set.
 */
const MAX_FOLLOWED_STATE_BYTES = 32 * 1024 * 1024
/** The socket's other unfinished matches share one poll, at most this often, in case a change event was lost. */
const SHARED_POLL_MS = 5_000
const FIRST_RETRY_MS = 1_000
/** The poll interval of an open match, so that a failing store gets no more reads than a healthy one. */
const MAX_RETRY_MS = 30_000
/** After these attempts to read a change, the polls take over. */
const MAX_CHANGE_ATTEMPTS = 3
/** Opening a match takes a serial read, so a player's opens beyond this rate have to wait. */
const OPEN_LIMITS = { burstUnits: MAX_OPEN_SEATS, msPerUnit: 100 }
const TOO_MANY_OPENS = new OverloadedError('the player is opening matches too quickly')

/** A player's socket. */
export interface WatchFeed {
  openBudget(): ByteBudget | undefined
  openFirstViewBudget(): ByteBudget | undefined
  createMatchFeed(): ClosableMatchFeed
  /** Sends the match's entry in the player's list. */
  sendSummary(match: Match): void
}

export interface ClosableMatchFeed extends MatchFeed {
  firstViewBudget?: ByteBudget | undefined
  /** Stops waiting for a view that the rules have not provided yet. */
  close(): void
}

export interface WatchRequest {
  /** The matches that the player has open. */
  readonly ids: readonly string[]
  readonly list: boolean
}

interface Watch {
  readonly feed: WatchFeed
  isListWatched: boolean
  readonly opened: Map<string, OpenedMatch>
  pollAlarm?: Alarm
}

interface OpenedMatch {
  readonly feed: ClosableMatchFeed
  /** Set while the match is followed. It retains the `LocalMatch`, even after that has closed. */
  detach?: (() => void) | undefined
  isPolled?: boolean
}

interface PendingChange {
  version: number
  readonly userIds: Set<string>
}

export interface MatchWatchersDeps {
  readonly queues: MatchConfigs
  readonly localMatches: LocalMatches
  readonly background: BackgroundWork
  readonly runtime: Runtime
}

/**
 * The sockets on this server that watch asynchronous matches.
 * A row does not name them, so every server gets each change.
 */
export class MatchWatchers {
  readonly #deps: MatchWatchersDeps
  readonly #watches = new Map<string, Map<WatchFeed, Watch>>()
  /** The changes that are being read, by match ID. */
  readonly #changes = new Map<string, PendingChange>()
  readonly #opens: TokenBuckets
  #followedStateBytes = 0

  constructor(deps: MatchWatchersDeps) {
    this.#deps = deps
    this.#opens = new TokenBuckets(deps.runtime, OPEN_LIMITS)
  }

  /** Replaces what the socket watches. */
  watch(userId: string, feed: WatchFeed, { ids, list }: WatchRequest): void {
    const watches = this.#watches.get(userId) ?? new Map<WatchFeed, Watch>()
    const watch = watches.get(feed) ?? { feed, isListWatched: list, opened: new Map<string, OpenedMatch>() }
    watch.isListWatched = list

    if (list || ids.length > 0) watches.set(feed, watch)
    else watches.delete(feed)
    if (watches.size > 0) this.#watches.set(userId, watches)
    else this.#watches.delete(userId)

    for (const [matchId, opened] of watch.opened) {
      if (ids.includes(matchId)) continue
      watch.opened.delete(matchId)
      unfollow(opened, { isPolled: false })
      opened.feed.close()
    }
    for (const matchId of ids) if (!watch.opened.has(matchId)) this.#open(userId, watch, matchId)
  }

  /** Handles a change event from any server. It costs one read, and only if the member is watching here. */
  changed(userId: string, matchId: string, version: number): void {
    const watches = this.#watches.get(userId)?.values()
    if (!watches?.some(({ isListWatched, opened }) => isListWatched || opened.has(matchId))) return

    const pending = this.#changes.get(matchId)
    const change = pending ?? { version, userIds: new Set<string>() }
    change.version = Math.max(change.version, version)
    change.userIds.add(userId)
    if (pending) return

    this.#changes.set(matchId, change)
    const forget = () => this.#changes.get(matchId) === change && this.#changes.delete(matchId)
    const deliver = (deadline: Deadline) => this.#deliverChange(matchId, change, deadline)
    void this.#retry(deliver, (attempts) => attempts < MAX_CHANGE_ATTEMPTS).then(forget)
  }

  /** Returns a row that a socket had no room for, or a later one. Retries for as long as the row is wanted. */
  async readAgain(
    userId: string,
    { matchId, version }: Pick<Match, 'matchId' | 'version'>,
    isWanted: () => boolean,
    budget: ByteBudget | undefined,
  ): Promise<Match | undefined> {
    const { localMatches } = this.#deps
    let row: Match | undefined
    const isBehind = () => (row?.version ?? 0) < version

    const read = async (deadline: Deadline) => {
      const match = localMatches.open(matchId)
      row = match.row
      if (isBehind()) row = await match.read('local', deadline)
      if (isBehind()) row = await localMatches.open(matchId).read('serial', deadline)
    }
    await this.#retry(read, isWanted, budget)
    return row && mayWatch(row, userId) ? row : undefined
  }

  /** While the match is followed, its `LocalMatch` polls it and fires its timer on time. */
  #open(userId: string, watch: Watch, matchId: string): void {
    const { feed } = watch
    const { localMatches } = this.#deps
    const budget = feed.openFirstViewBudget()
    const opened: OpenedMatch = { feed: feed.createMatchFeed() }
    const isWanted = () => watch.opened.get(matchId) === opened
    watch.opened.set(matchId, opened)

    const attach = async (deadline: Deadline) => {
      if (!this.#opens.tryCharge(userId, 1)) throw TOO_MANY_OPENS

      const row = await localMatches.catchUpAndRead(matchId, 'serial', deadline, userId)
      if (!row || !mayWatch(row, userId) || !isWanted()) return

      opened.feed.firstViewBudget = budget
      if (!hasOpenSeat(row, userId)) return opened.feed.sendMatch(row)

      opened.detach = this.#follow(userId, row, opened.feed)
      if (!opened.detach) opened.feed.sendMatch(row)

      const followed = [...watch.opened.values()].filter(({ detach }) => detach)
      for (const polled of opened.detach ? followed.slice(0, -MAX_FOLLOWED_MATCHES) : [opened]) {
        unfollow(polled, { isPolled: true })
        this.#schedulePoll(userId, watch)
      }
    }
    void this.#retry(attach, isWanted, budget)
  }

  /** Returns the function that stops following the match, or undefined if the server has no room for its row. */
  #follow(userId: string, row: Match, feed: MatchFeed): (() => void) | undefined {
    const { localMatches, queues } = this.#deps
    const bytes = Math.max(row.maxStateBytes ?? 0, queues.get(row.queue)?.maxStateBytes ?? 0)
    if (this.#followedStateBytes + bytes > MAX_FOLLOWED_STATE_BYTES) return undefined

    const match = localMatches.open(row.matchId)
    match.accept(row)
    const detach = match.attach(userId, feed)
    this.#followedStateBytes += bytes
    return () => {
      this.#followedStateBytes -= bytes
      detach()
    }
  }

  #schedulePoll(userId: string, watch: Watch): void {
    const { runtime } = this.#deps
    watch.pollAlarm ??= new Alarm(runtime, () => this.#pollNext(userId, watch))
    const polled = [...watch.opened.values()].filter(({ isPolled }) => isPolled).length
    watch.pollAlarm.wakeBy(
      runtime.monotonicNowMs() + Math.max(SHARED_POLL_MS, ASYNC_POLICY.minPollMs / polled),
    )
  }

  #pollNext(userId: string, watch: Watch): void {
    const { localMatches, background } = this.#deps
    const [matchId, opened] = watch.opened.entries().find(([, { isPolled }]) => isPolled) ?? []
    if (!matchId || !opened || background.stopped.aborted) return

    // The match moves to the end, so that the others are polled first.
    watch.opened.delete(matchId)
    watch.opened.set(matchId, opened)
    this.#schedulePoll(userId, watch)

    const poll = async (deadline: Deadline) => {
      const row = await localMatches.catchUpAndRead(matchId, 'serial', deadline, userId)
      if (row && mayWatch(row, userId)) sendIfOpened(watch, userId, row)
    }
    void background.run(() => background.withTimeout('normal', poll, { budget: watch.feed.openBudget() }))
  }

  /** The version can rise during a read. After an unknown outcome, the store may never reach it. */
  async #deliverChange(matchId: string, change: PendingChange, deadline: Deadline): Promise<void> {
    const { localMatches } = this.#deps
    const hasVersion = (row: Match | undefined) => (row?.version ?? 0) >= change.version
    let { row } = localMatches.open(matchId)
    if (!hasVersion(row)) row = await localMatches.open(matchId).read('local', deadline)

    for (let confirmedVersion = 0; !hasVersion(row) && confirmedVersion < change.version;) {
      confirmedVersion = change.version
      row = await localMatches.open(matchId).read('serial', deadline)
    }

    // Without an `await` since the last check, no later event can have joined this change unnoticed.
    this.#changes.delete(matchId)
    if (row) for (const userId of change.userIds) this.#deliver(userId, row)
  }

  #deliver(userId: string, match: Match): void {
    if (!mayWatch(match, userId)) return

    for (const [feed, watch] of this.#watches.get(userId) ?? []) {
      sendIfOpened(watch, userId, match)
      if (watch.isListWatched) feed.sendSummary(match)
    }
  }

  async #retry(
    work: (deadline: Deadline) => Promise<void>,
    shouldTry: (attempts: number) => boolean,
    budget?: ByteBudget,
  ): Promise<void> {
    const { background, runtime } = this.#deps
    for (let attempts = 0; shouldTry(attempts) && !background.stopped.aborted; attempts++) {
      let hasSucceeded = false
      await background.run(() =>
        background.withTimeout('normal', work, { budget }).then(() => (hasSucceeded = true)),
      )
      if (hasSucceeded || !shouldTry(attempts + 1)) return

      const delayMs = backoffMs(runtime.random('match-watchers'), attempts + 1, FIRST_RETRY_MS, MAX_RETRY_MS)
      await runtime.sleep(delayMs, background.stopped)
    }
  }
}

function sendIfOpened(watch: Watch, userId: string, match: Match): void {
  const opened = watch.opened.get(match.matchId)
  opened?.feed.sendMatch(match)
  if (opened && !hasOpenSeat(match, userId)) unfollow(opened, { isPolled: false })
}

function unfollow(opened: OpenedMatch, { isPolled }: { isPolled: boolean }): void {
  opened.detach?.()
  opened.detach = undefined
  opened.isPolled = isPolled
}

/** A live match reaches its members through their tickets. */
function mayWatch(match: Match, userId: string): boolean {
  return match.isAsync === true && isVisible(match) && !isNonmember(match, userId)
}
