import type { Logger } from '../../../../base/logger-port.ts'
import type { Deadline, Runtime } from '../../../../base/runtime-port.ts'
import { msToNanos } from '../../../../mesh/crdt/hlc.ts'
import type { PlayerState, RankedPlayer } from '../../../players/player.ts'
import {
  applyRemoval,
  applyWrite,
  holdsScore,
  latest,
  NO_ROW,
  type PlayerRow,
  type PlayerWrite,
  stampAbove,
  stampFor,
  toState,
} from '../../../players/player-row.ts'
import type { PlayerStore, ScorePage } from '../../../players/player-store.ts'
import { mapConcurrently, Call, RetryBudget } from '../connection/call.ts'
import type { ReadLevel } from '../sessions/table-port.ts'
import { UserQueue } from '../../../admission/user-queue.ts'
import { entryFor, PlayerRanking, readRows } from './player-ranking.ts'
import { RankingMaintenance } from './ranking-maintenance.ts'
import { bestFirst, RankingStateCache } from './ranking-state.ts'
import type { Entry, PlayerTables } from './table-port.ts'

const DELETE_CONCURRENCY = 8
/** A second (hedged) read is sent if a read across sites is still pending this long after the write has completed. */
const HEDGE_AFTER_MS = 500
/** Erased protected metadata is stamped this far ahead, so that delayed writes lose despite clock skew. */
const MAX_CLOCK_SKEW = msToNanos(3_600_000)

interface PlayerStoreDeps {
  readonly tables: PlayerTables
  readonly runtime: Runtime
  readonly log: Logger
}

/**
 * Stores scores in two tables: `players` is the source of truth, and `players_by_score` ranks the best players. A
 * write's stamp is its write timestamp, so Cassandra itself discards out-of-order writes.
 */
export class CassandraPlayerStore implements PlayerStore {
  readonly #runtime: Runtime
  readonly #tables: PlayerTables
  readonly #stateCache: RankingStateCache
  readonly #ranking: PlayerRanking
  readonly #maintenance: RankingMaintenance
  /** Concurrent writes would all replace the same ranking entry, and leave each other's entries behind. */
  readonly #queue = new UserQueue()
  readonly #retryBudget = new RetryBudget()

  constructor(deps: PlayerStoreDeps) {
    this.#runtime = deps.runtime
    this.#tables = deps.tables
    this.#stateCache = new RankingStateCache(deps.tables, deps.runtime)
    this.#ranking = new PlayerRanking({ ...deps, stateCache: this.#stateCache })
    this.#maintenance = new RankingMaintenance({
      ...deps,
      stateCache: this.#stateCache,
      ranking: this.#ranking,
    })
  }

  /** Trims and refills the ranking until `signal` aborts. */
  run(signal: AbortSignal): Promise<void> {
    return this.#maintenance.run(signal)
  }

  write(id: string, write: PlayerWrite, nowNanos: bigint, deadline: Deadline): Promise<PlayerRow> {
    this.#maintenance.markUsed()
    return this.#runCall('saving the score', deadline, (call) =>
      this.#queue.run(id, () => this.#write(id, write, nowNanos, call)),
    )
  }

  removeScore(id: string, nowNanos: bigint, deadline: Deadline) {
    return this.#runCall('removing the score', deadline, (call) => this.#remove(id, nowNanos, call))
  }

  /** The scan for stale ranking entries comes last, because it is slow and can fail. */
  erase(id: string, throughNanos: bigint, nowNanos: bigint, deadline: Deadline) {
    return this.#runCall('erasing the player', deadline, async (call) => {
      // Deleting an entry that a refill wrote requires the refill's stamp.
      await call.read(() => this.#stateCache.refresh())
      const removedAt = await this.#remove(id, nowNanos, call, throughNanos)
      await this.#putProtectedMetadata(id, undefined, nowNanos, call, MAX_CLOCK_SKEW)
      // `call` has already written data, so it would retry a failed read until the deadline.
      const entries = await call.fork().read(() => this.#tables.findEntries(id))
      await mapConcurrently(entries, DELETE_CONCURRENCY, (entry) => this.#removeEntry(entry, nowNanos, call))
      return removedAt
    })
  }

  async read(ids: readonly string[], deadline: Deadline): Promise<Map<string, PlayerState>> {
    const rows = await this.#runCall('reading the players', deadline, (call) =>
      readRows(this.#tables, ids, call),
    )
    const states = new Map<string, PlayerState>()
    for (const [id, row] of rows) {
      const state = toState(row)
      if (state) states.set(id, state)
    }
    return states
  }

  best(limit: number, deadline: Deadline): Promise<RankedPlayer[]> {
    this.#maintenance.markUsed()
    return this.#runCall('reading the ranking', deadline, (call) => this.#ranking.best(limit, call))
  }

  listScores(cursor: string | undefined, deadline: Deadline): Promise<ScorePage> {
    return this.#runCall('listing the scores', deadline, async (call) => {
      const { entries, next } = await call.read(() => this.#tables.scanScores(cursor))
      return { scores: entries.map(({ id, score }) => ({ id, score })), next }
    })
  }

  readProtectedMetadata(id: string, deadline: Deadline): Promise<string | undefined> {
    return this.#runCall('reading the protected metadata', deadline, (call) =>
      call.read(async () => (await this.#tables.readProtectedMetadata(id)).json),
    )
  }

  writeProtectedMetadata(id: string, json: string | undefined, nowNanos: bigint, deadline: Deadline) {
    return this.#runCall('saving the protected metadata', deadline, (call) =>
      this.#putProtectedMetadata(id, json, nowNanos, call),
    )
  }

  /**
   * With LOCAL_QUORUM, the first read can miss a write that another site acknowledged. That matters only when a stamp
   * is about to be chosen. In that case, a read across sites runs in parallel with the write, and the write is repeated
   * if it lost.
   */
  async #write(id: string, write: PlayerWrite, nowNanos: bigint, call: Call): Promise<PlayerRow> {
    const local = await this.#readRow(id, 'plain', call)
    const stamp = stampFor(local, write, nowNanos)
    const saving = stamp === 0n ? Promise.resolve(local) : this.#save(id, local, write, stamp, call)
    if (write.stamp || !this.#tables.usesLocalQuorum) return saving

    const stored = await this.#readDuring(saving, id, call)
    const higherStamp = stampFor(stored, write, nowNanos)
    const merged = applyWrite(stored, write, stamp)
    const holdsMetadata = write.metadata === 'keep' || merged.metadata === write.metadata.text
    if (stamp === 0n || (holdsScore(merged, write.score, stamp) && holdsMetadata)) return merged
    return this.#save(id, stored, write, higherStamp, call)
  }

  /**
   * Writes the row and replaces the ranking entry. The order of the two writes ensures that the player always has an
   * entry at or above the stored score, even if the second write fails. Readers then find the player and fix the entry.
   * A score that stays below the cutoff needs no entry.
   */
  async #save(id: string, row: PlayerRow, write: PlayerWrite, stamp: bigint, call: Call): Promise<PlayerRow> {
    const merged = applyWrite(row, write, stamp)
    const entry = { id, score: write.score, timestamp: stamp }
    const replaced = holdsScore(row, write.score, stamp) ? undefined : entryFor(id, row)
    const rises = !replaced || bestFirst(entry, replaced) < 0
    const changesRanking = () =>
      holdsScore(merged, write.score, stamp) && this.#stateCache.needsEntry(rises ? entry : replaced)
    const putEntry = () => this.#tables.putEntry(entry, this.#stateCache.refillStamp, replaced)

    const isEntryFirst = rises && changesRanking()
    if (isEntryFirst) await call.write(putEntry)
    await call.write(() => this.#tables.putScore(id, write, stamp))
    // This also covers a rising score if a refill began during the write, and may have scanned the old row.
    if (!isEntryFirst && changesRanking()) await call.write(putEntry)
    return merged
  }

  /**
   * Reads the row from a majority of replicas while `write` is in flight. Cassandra sends a QUORUM read to only some
   * replicas, so the read stalls if their site stops responding. The fallback is a SERIAL read, which costs more but
   * queries all replicas.
   */
  async #readDuring(write: Promise<unknown>, id: string, call: Call): Promise<PlayerRow> {
    const done = new AbortController()
    const read = this.#readRow(id, 'quorum', call)
    const hedge = write
      .then(() => this.#runtime.sleep(HEDGE_AFTER_MS, done.signal))
      .then(() => (done.signal.aborted ? read : this.#readRow(id, 'serial', call)))
    try {
      const [, row] = await Promise.all([write, Promise.race([read, hedge])])
      return row
    } finally {
      done.abort()
    }
  }

  async #remove(id: string, nowNanos: bigint, call: Call, erasedThrough?: bigint) {
    this.#maintenance.markUsed()
    const row = await this.#readRow(id, 'quorum', call)
    const removed = applyRemoval(row, nowNanos, erasedThrough)
    await call.write(() => this.#tables.putRemoval(id, removed))
    const entry = entryFor(id, row)
    if (entry) await this.#removeEntry(entry, nowNanos, call)
    return entry && removed.timestamp
  }

  /** The current time covers a refill that this server does not know of, such as one from before a restore. */
  #removeEntry(entry: Entry, nowNanos: bigint, call: Call): Promise<void> {
    return call.write(() => this.#tables.removeEntry(entry, latest(this.#stateCache.refillStamp, nowNanos)))
  }

  async #putProtectedMetadata(id: string, json: string | undefined, nowNanos: bigint, call: Call, lead = 0n) {
    const { stamp } = await call.read(() => this.#tables.readProtectedMetadata(id))
    await call.write(() => this.#tables.putProtectedMetadata(id, json, stampAbove(stamp, nowNanos) + lead))
  }

  async #readRow(id: string, level: ReadLevel, call: Call): Promise<PlayerRow> {
    return (await call.read(() => this.#tables.readRows([id], level))).get(id) ?? NO_ROW
  }

  #runCall<T>(operationName: string, deadline: Deadline, work: (call: Call) => Promise<T>): Promise<T> {
    return new Call(deadline, this.#runtime, this.#retryBudget).run(operationName, work)
  }
}
