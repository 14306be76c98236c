import { errorMessage } from '../../../../base/errors.ts'
import type { Logger } from '../../../../base/logger-port.ts'
import type { Runtime } from '../../../../base/runtime-port.ts'
import { leaderboard, MIN_SCORE, type PlayerState, type RankedPlayer } from '../../../players/player.ts'
import { applyWrite, holdsScore, NO_ROW, type PlayerRow, toState } from '../../../players/player-row.ts'
import { chunks, mapConcurrently, type Call } from '../connection/call.ts'
import { bestFirst, meetsCutoff, type RankingStateCache } from './ranking-state.ts'
import { type Entry, type PlayerTables, type Position, SHARD_NUMBERS, SHARDS } from './table-port.ts'

const PLAYERS_PER_READ = 25
const READ_CONCURRENCY = 8
const REPAIR_CONCURRENCY = 128
/** The number of extra ranking entries to read, because some entries may be stale. */
const EXTRA_ENTRIES = 20
/** The first read of each shard fetches `OVERFETCH_FACTOR` times the shard's expected share (`limit / SHARDS`). */
const OVERFETCH_FACTOR = 3
/** The maximum number of reads per leaderboard query. Each retry deletes stale entries and doubles the page size. */
const MAX_ROUNDS = 10
const SWEEP_INTERVAL_MS = 5_000
const SWEEP_PAGE_SIZE = 100
const SWEEP_CONCURRENCY = 4

export interface RankingDeps {
  readonly stateCache: RankingStateCache
  readonly tables: PlayerTables
  readonly runtime: Runtime
  readonly log: Logger
}

/** Returns undefined if the player has no score. */
export function entryFor(id: string, { score, timestamp }: PlayerRow): Entry | undefined {
  return score === undefined ? undefined : { id, score, timestamp }
}

export async function readRows(tables: PlayerTables, ids: readonly string[], call: Call) {
  const rowsByChunk = await mapConcurrently(chunks(ids, PLAYERS_PER_READ), READ_CONCURRENCY, (chunk) =>
    call.read(() => tables.readRows(chunk, 'quorum')),
  )
  return new Map(rowsByChunk.flatMap((chunk) => [...chunk]))
}

/** Reads and repairs `players_by_score`. Its entries can be stale, so each is checked against `players`. */
export class PlayerRanking {
  readonly #deps: RankingDeps
  /**
   * The last key that was swept. The sweep starts at a random position, so that all players are eventually swept even
   * if servers restart often.
   */
  #sweptKey: string | undefined
  #sweepAtMs = -Infinity

  constructor(deps: RankingDeps) {
    this.#deps = deps
    this.#sweptKey = deps.runtime.newId()
  }

  /** Omits the players below the cutoff, because players without an entry could be ahead of them. */
  async best(limit: number, call: Call): Promise<RankedPlayer[]> {
    const { cutoff } = await call.read(() => this.#deps.stateCache.get())
    void this.#sweep()
    for (let round = 1, fetchSize = limit + EXTRA_ENTRIES; ; round++, fetchSize *= 2) {
      const entries = await this.#bestEntries(fetchSize, cutoff, call)
      const rows = await readRows(this.#deps.tables, [...new Set(entries.map(({ id }) => id))], call)
      // A player whose score is below the last entry could be behind players that have not been read.
      const lastScore = entries[fetchSize - 1]?.score ?? MIN_SCORE
      const ranked = new Map<string, PlayerState>()
      const stale: Entry[] = []
      for (const entry of entries) {
        const row = rows.get(entry.id) ?? NO_ROW
        const state = toState(row)
        if (state && state.score >= lastScore && meetsCutoff(state, cutoff)) ranked.set(entry.id, state)
        // An entry that would win over the row may belong to a write that is still in flight.
        const merged = applyWrite(row, { score: entry.score, metadata: 'keep' }, entry.timestamp)
        if (!holdsScore(merged, entry.score, entry.timestamp)) stale.push(entry)
      }
      const repairs = mapConcurrently(stale, REPAIR_CONCURRENCY, (entry) =>
        this.#replace(entry, entryFor(entry.id, rows.get(entry.id) ?? NO_ROW)),
      )
      if (ranked.size >= limit || entries.length < fetchSize || round === MAX_ROUNDS)
        return leaderboard(ranked, limit)
      await repairs
    }
  }

  /** Never rejects. If the write fails, the next query that finds the stale entry tries again. */
  #replace(stale: Entry, current: Entry | undefined): Promise<void> {
    const { tables } = this.#deps
    const { refillStamp } = this.#deps.stateCache
    return this.#repair(() =>
      current ? tables.putEntry(current, refillStamp, stale) : tables.removeEntry(stale, refillStamp),
    )
  }

  /**
   * Rewrites the ranking entries of the next page of players. This restores entries that were lost because a site
   * failed before replicating them. Only leaderboard queries and resizes run the sweep, so an idle server does not.
   */
  async #sweep(): Promise<void> {
    const { tables, stateCache, runtime } = this.#deps
    if (runtime.monotonicNowMs() < this.#sweepAtMs) return
    this.#sweepAtMs = Infinity
    await this.#repair(async () => {
      const { entries, lastKey } = await tables.scanRows(this.#sweptKey, SWEEP_PAGE_SIZE)
      const needed = entries.filter((entry) => stateCache.needsEntry(entry))
      await mapConcurrently(needed, SWEEP_CONCURRENCY, (entry) =>
        tables.putEntry(entry, stateCache.refillStamp),
      )
      this.#sweptKey = lastKey
    })
    this.#sweepAtMs = runtime.monotonicNowMs() + SWEEP_INTERVAL_MS
  }

  async #repair(work: () => Promise<void>): Promise<void> {
    try {
      await work()
    } catch (error) {
      this.#deps.log.debug('failed to repair the ranking', { error: errorMessage(error) })
    }
  }

  /**
   * Returns the top `limit` entries across all shards. Hashing spreads the top players evenly, so a few entries per
   * shard are nearly always enough. If a shard may have more top entries, it is read again with the full `limit`.
   */
  async #bestEntries(limit: number, cutoff: Position | undefined, call: Call): Promise<Entry[]> {
    const perShard = Math.ceil((OVERFETCH_FACTOR * limit) / SHARDS)
    const read = (shard: number, count: number) =>
      call.read(() => this.#deps.tables.readEntries(shard, cutoff?.score ?? MIN_SCORE, count))
    const pages = await Promise.all(SHARD_NUMBERS.map((shard) => read(shard, perShard)))
    const lastOfAll = pages.flat().sort(bestFirst)[limit - 1]
    const fullPages = await Promise.all(
      pages.map(async (page, shard) => {
        const lastEntry = page[perShard - 1]
        const mayHaveMore =
          lastEntry !== undefined && (lastOfAll === undefined || bestFirst(lastEntry, lastOfAll) < 0)
        return mayHaveMore ? read(shard, limit) : page
      }),
    )
    return fullPages
      .flat()
      .filter((entry) => meetsCutoff(entry, cutoff))
      .sort(bestFirst)
      .slice(0, limit)
  }
}
