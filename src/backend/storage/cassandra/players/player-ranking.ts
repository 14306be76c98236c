import { errorMessage } from '../../../../base/errors.ts'
import type { Logger } from '../../../../base/logger-port.ts'
import { type Runtime, withDeadline } from '../../../../base/runtime-port.ts'
import { leaderboard, type PlayerState, type RankedPlayer } from '../../../players/player.ts'
import { resolvePlayer } from '../../../players/player-cells.ts'
import { boundedMap, Call } from '../connection/call.ts'
import { NO_ROW, type PlayerRow } from './player-rows.ts'
import { type Entry, type PlayerTables, SHARDS } from './player-tables.ts'

const SHARD_NUMBERS = Array.from({ length: SHARDS }, (_, shard) => shard)
/** The number of extra ranking entries to read, because some entries may be stale. */
const EXTRA_ENTRIES = 20
/** The first read of each shard fetches `OVERFETCH_FACTOR` times the shard's expected share (`limit / SHARDS`). */
const OVERFETCH_FACTOR = 3
/** The maximum number of reads per leaderboard query. Each retry deletes stale entries and doubles the page size. */
const MAX_ROUNDS = 10
const SWEEP_INTERVAL_MS = 5_000
const SWEEP_TIMEOUT_MS = 10_000
const SWEEP_PAGE_SIZE = 100
const SWEEP_CONCURRENCY = 4

interface RankingDeps {
  readonly tables: PlayerTables
  readonly readRows: (ids: readonly string[], call: Call) => Promise<ReadonlyMap<string, PlayerRow>>
  readonly runtime: Runtime
  readonly log: Logger
}

export function entryFor(id: string, { score, timestamp }: PlayerState): Entry {
  return { id, score, at: timestamp }
}

/** Reads and repairs `players_by_score`. Its entries can be stale, so each is checked against `players`. */
export class PlayerRanking {
  readonly #deps: RankingDeps
  /**
   * The last player ID that was swept. The sweep starts at a random position, so that all players are eventually swept
   * even if servers restart often.
   */
  #sweptId: string | undefined
  #sweepAtMs = -Infinity

  constructor(deps: RankingDeps) {
    this.#deps = deps
    this.#sweptId = deps.runtime.newId()
  }

  async best(limit: number, call: Call): Promise<RankedPlayer[]> {
    void this.#sweep()
    for (let round = 1, fetchSize = limit + EXTRA_ENTRIES; ; round++, fetchSize *= 2) {
      const entries = await this.#bestEntries(fetchSize, call)
      const rows = await this.#deps.readRows([...new Set(entries.map(({ id }) => id))], call)
      const ranked = new Map<string, PlayerState>()
      const repairs = []
      for (const entry of entries) {
        const row = rows.get(entry.id) ?? NO_ROW
        const state = resolvePlayer(row)?.state
        if (state?.score === entry.score) ranked.set(entry.id, state)
        // Replace a ranking entry only if it is older than the player's row. Each write saves the entry before the row,
        // so a newer entry may belong to a write that is still in flight.
        if (state && entry.at < state.timestamp) repairs.push(this.#replace(entry, state))
        else if (row.removal && entry.at <= row.removal.at) repairs.push(this.remove(entry))
      }
      if (ranked.size >= limit || entries.length < fetchSize || round === MAX_ROUNDS)
        return leaderboard(ranked, limit)
      await Promise.all(repairs)
    }
  }

  /**
   * Deletes an outdated entry and never rejects. If the delete fails, the next query that finds the entry retries the
   * delete.
   */
  remove(entry: Entry): Promise<void> {
    return this.#repair(() => this.#deps.tables.removeEntry(entry))
  }

  /**
   * Deletes any data that is still stored for a removed player. Never rejects. Data can remain after a crash, or if
   * a replica missed the delete for longer than `gc_grace_seconds`.
   */
  async deleteLeftovers(id: string, { cells, leftovers, removal }: PlayerRow): Promise<void> {
    if (!leftovers || !removal) return
    const { tables } = this.#deps
    const removed = resolvePlayer(leftovers)
    const hasNewWrites = cells.length > 0
    await this.#repair(async () => {
      if (removed && !hasNewWrites) await tables.removeEntry(entryFor(id, removed.state))
      await tables.deleteCells(
        id,
        hasNewWrites ? { ...leftovers, updatedAt: removal.at } : leftovers,
        removal,
      )
    })
  }

  /**
   * Writes the current entry before deleting the outdated entry, so that the player is never missing from the ranking.
   */
  #replace(outdated: Entry, state: PlayerState): Promise<void> {
    return this.#repair(async () => {
      await this.#deps.tables.putEntry(entryFor(outdated.id, state))
      await this.#deps.tables.removeEntry(outdated)
    })
  }

  /**
   * Rewrites the ranking entries of the next page of players. This restores entries that were lost because a site
   * failed before replicating them. The sweep runs only during leaderboard queries, so an unused ranking costs nothing.
   */
  async #sweep(): Promise<void> {
    const { tables, readRows, runtime } = this.#deps
    if (runtime.monotonicNowMs() < this.#sweepAtMs) return
    this.#sweepAtMs = Infinity
    await this.#repair(async () => {
      const ids = await tables.scanIds(this.#sweptId, SWEEP_PAGE_SIZE)
      const rows = await withDeadline(runtime, SWEEP_TIMEOUT_MS, (deadline) =>
        readRows(ids, new Call(deadline, runtime)),
      )
      await boundedMap([...rows], SWEEP_CONCURRENCY, async ([id, row]) => {
        const player = resolvePlayer(row)
        if (player) await tables.putEntry(entryFor(id, player.state))
      })
      this.#sweptId = ids[SWEEP_PAGE_SIZE - 1]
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
   * shard are nearly always enough. If a shard may have more top entries, that shard is read again with the full
   * `limit`.
   */
  async #bestEntries(limit: number, call: Call): Promise<Entry[]> {
    const perShard = Math.ceil((OVERFETCH_FACTOR * limit) / SHARDS)
    const read = (shard: number, count: number) =>
      call.read(() => this.#deps.tables.readEntries(shard, count))
    const pages = await Promise.all(SHARD_NUMBERS.map((shard) => read(shard, perShard)))
    const cutoff = pages.flat().sort(bestFirst)[limit - 1]
    const fullPages = await Promise.all(
      pages.map(async (page, shard) => {
        const lastEntry = page[perShard - 1]
        const mayHaveMore =
          lastEntry !== undefined && (cutoff === undefined || bestFirst(lastEntry, cutoff) < 0)
        return mayHaveMore ? read(shard, limit) : page
      }),
    )
    return fullPages.flat().sort(bestFirst).slice(0, limit)
  }
}

function bestFirst(a: Entry, b: Entry): number {
  if (a.score !== b.score) return a.score > b.score ? -1 : 1
  return a.at < b.at ? -1 : 1
}
