import { isDeepStrictEqual } from 'node:util'
import { errorMessage, OperatingError } from '../../../../base/errors.ts'
import { between } from '../../../../base/rng.ts'
import { withDeadline } from '../../../../base/runtime-port.ts'
import { msToNanos } from '../../../../mesh/crdt/hlc.ts'
import type { RankedPlayer } from '../../../players/player.ts'
import { stampAbove } from '../../../players/player-row.ts'
import { mapConcurrently, Call } from '../connection/call.ts'
import type { ScanCursor } from '../sessions/table-port.ts'
import { entryFor, type PlayerRanking, type RankingDeps, readRows } from './player-ranking.ts'
import { bestFirst, meetsCutoff, STATE_TTL_MS } from './ranking-state.ts'
import { type Entry, type Position, type RankingState, SHARD_NUMBERS } from './table-port.ts'

/** The number of players that the ranking normally holds. Cassandra rewrites all their entries every 10 s. */
export const NORMAL_DEPTH = 1_000
/** A refill starts long before readers run short, so that they do not notice a gradual decline. */
const REFILL_BELOW = 400
/**
 * A refill multiplies the depth, up to a limit, and the cutoff cannot rise for `SHRINK_DELAY` afterward. Each further
 * scan in that time therefore takes more falling players.
 */
const DEPTH_GROWTH = 4
const MAX_DEPTH = 64_000
const SHRINK_DELAY = msToNanos(3_600_000)

const RENEW_LEASE_AFTER_MS = 5_000
const STEP_TIMEOUT_MS = 20_000
const ENTRIES_PER_STEP = 100
const WRITE_CONCURRENCY = 8
const MAX_FAILURES_PER_STEP = 8
/** Short enough to keep the lease after a step has timed out. */
const MAX_RETRY_DELAY_MS = 4_000

export interface ResizeDeps extends RankingDeps {
  readonly ranking: PlayerRanking
}

export class LeaseLostError extends Error {}

/**
 * One attempt to move the cutoff. The server that last changed the state holds the lease. The attempt can stop at any
 * statement, because the cutoff rises before entries are deleted, and falls only after they are written.
 */
export class RankingResize {
  readonly #deps: ResizeDeps
  readonly #signal: AbortSignal
  #state: RankingState
  #renewAtMs = -Infinity
  /** The failures since the last completed step, including failures to renew the lease. */
  #failures = 0

  constructor(deps: ResizeDeps, state: RankingState, signal: AbortSignal) {
    this.#deps = deps
    this.#state = state
    this.#signal = signal
  }

  async run(): Promise<void> {
    if (this.#state.isRefilling) await this.#refill()
    else await this.#adjustCutoff()

    await this.#trim()
  }

  async #adjustCutoff(): Promise<void> {
    const best = await this.#readBest()
    const { cutoff, depth, stamp, refillStamp } = this.#state
    if (cutoff && best.length < REFILL_BELOW) return this.#refill()

    const last = best[NORMAL_DEPTH - 1]
    const isShrinkDelayed = depth > NORMAL_DEPTH && stamp < refillStamp + SHRINK_DELAY
    if (last && !isShrinkDelayed) await this.#save({ cutoff: toPosition(last.state), depth: NORMAL_DEPTH })
  }

  /** Reads verified players instead of entries, because one player can leave many stale entries. */
  async #readBest(): Promise<RankedPlayer[]> {
    try {
      return await this.#withLease((call) => this.#deps.ranking.best(NORMAL_DEPTH, call))
    } catch (error) {
      // The read may have failed because of tombstones that a trim removes.
      if (error instanceof OperatingError) await this.#trim()
      throw error
    }
  }

  async #refill(): Promise<void> {
    const { runtime, log } = this.#deps
    const depth = Math.min(MAX_DEPTH, Math.max(NORMAL_DEPTH, DEPTH_GROWTH * this.#state.depth))
    await this.#save({ isRefilling: true, refillStamp: this.#nextStamp() })
    log.info('refilling the leaderboard', { depth })

    // After this wait, every server writes an entry for every score, so the scan needs to find only the older scores.
    await runtime.sleep(STATE_TTL_MS, this.#signal)
    const { entries, cutoff } = await this.#scan(depth)
    for (let at = 0; at < entries.length; at += ENTRIES_PER_STEP) {
      const ids = entries.slice(at, at + ENTRIES_PER_STEP).map(({ id }) => id)
      await this.#step((call) => this.#putEntries(ids, call))
    }

    await this.#save({ isRefilling: false, cutoff, depth })
    log.info('leaderboard refilled', { players: entries.length })
  }

  async #scan(depth: number): Promise<Selection> {
    let best: Selection = { entries: [], cutoff: undefined }
    let cursor: ScanCursor | undefined
    do {
      const page = await this.#step((call) => call.read(() => this.#deps.tables.scanScores(cursor)))
      for (const entry of page.entries) if (meetsCutoff(entry, best.cutoff)) best.entries.push(entry)
      if (best.entries.length >= 2 * depth) best = selectBest(best.entries, depth)
      cursor = page.next
    } while (cursor !== undefined)
    return selectBest(best.entries, depth)
  }

  /** Reads the players again, because one of them may have been erased since the scan. */
  async #putEntries(ids: readonly string[], call: Call): Promise<void> {
    const { tables } = this.#deps
    const rows = await readRows(tables, ids, call)
    const entries = [...rows].flatMap(([id, row]) => entryFor(id, row) ?? [])
    await mapConcurrently(entries, WRITE_CONCURRENCY, (entry) =>
      call.write(() => tables.putEntry(entry, this.#state.refillStamp)),
    )
  }

  /** Runs even if the cutoff has not moved, because players who fall below it leave entries there. */
  async #trim(): Promise<void> {
    const { cutoff, stamp } = this.#state
    if (!cutoff) return

    await this.#step((call) =>
      mapConcurrently(SHARD_NUMBERS, WRITE_CONCURRENCY, (shard) =>
        call.write(() => this.#deps.tables.trimEntries(shard, cutoff, stamp)),
      ),
    )
  }

  /** Retries `work`, because giving up would discard the whole scan. */
  async #step<T>(work: (call: Call) => Promise<T>): Promise<T> {
    const result = await this.#retry(() => this.#withLease(work))
    this.#failures = 0
    return result
  }

  async #retry<T>(work: (isRetry: boolean) => Promise<T>): Promise<T> {
    const { runtime, log } = this.#deps
    for (let isRetry = false; ; isRetry = true) {
      this.#signal.throwIfAborted()
      try {
        return await work(isRetry)
      } catch (error) {
        if (!(error instanceof OperatingError) || ++this.#failures >= MAX_FAILURES_PER_STEP) throw error
        log.warn('retrying a step of leaderboard maintenance', { error: errorMessage(error) })
      }

      const delayMs = between(runtime.random('ranking-retry'), MAX_RETRY_DELAY_MS / 4, MAX_RETRY_DELAY_MS)
      await runtime.sleep(delayMs, this.#signal)
    }
  }

  /** Takes or renews the lease if necessary, and then runs `work`. */
  async #withLease<T>(work: (call: Call) => Promise<T>): Promise<T> {
    const { runtime } = this.#deps
    if (runtime.monotonicNowMs() >= this.#renewAtMs) await this.#renewLease()

    return withDeadline(runtime, STEP_TIMEOUT_MS, (deadline) => work(new Call(deadline, runtime)))
  }

  #renewLease(): Promise<void> {
    return this.#save({})
  }

  async #save(change: Partial<RankingState>): Promise<void> {
    const { stateCache, runtime } = this.#deps
    const state = { ...this.#state, ...change, stamp: this.#nextStamp() }
    const isSaved = await this.#retry(async (isRetry) => {
      if (await stateCache.replace(this.#state, state)) return true
      // An earlier attempt may have been applied although it timed out.
      return isRetry && isDeepStrictEqual(await stateCache.refresh(), state)
    })
    if (!isSaved) throw new LeaseLostError()

    this.#state = state
    this.#renewAtMs = runtime.monotonicNowMs() + RENEW_LEASE_AFTER_MS
  }

  #nextStamp(): bigint {
    return stampAbove(this.#state.stamp, msToNanos(this.#deps.runtime.wallNowMs()))
  }
}

interface Selection {
  readonly entries: Entry[]
  readonly cutoff: Position | undefined
}

/** Also keeps the entries that have the same score and stamp as the last one. */
function selectBest(entries: readonly Entry[], depth: number): Selection {
  const sorted = entries.toSorted(bestFirst)
  const last = sorted[depth - 1]
  return { entries: sorted.filter((entry) => meetsCutoff(entry, last)), cutoff: last && toPosition(last) }
}

function toPosition({ score, timestamp }: Position): Position {
  return { score, timestamp }
}
