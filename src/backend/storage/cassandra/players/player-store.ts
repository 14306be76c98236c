import { isDeepStrictEqual } from 'node:util'
import type cassandra from 'cassandra-driver'
import type { Logger } from '../../../../base/logger-port.ts'
import { type Deadline, type Runtime, within } from '../../../../base/runtime-port.ts'
import { msToNanos } from '../../../../mesh/crdt/hlc.ts'
import type { PlayerState, RankedPlayer } from '../../../players/player.ts'
import {
  writeToCells,
  mergeCells,
  obsoleteCells,
  type PlayerCells,
  resolvePlayer,
} from '../../../players/player-cells.ts'
import { PlayerRemovedError } from '../../../players/player-removal.ts'
import {
  decideWrite,
  latest as latestTimestamp,
  MAX_TRACKED_SESSIONS,
  checkPlayerRemoved,
  type PlayerStore,
  type PlayerWrite,
  type StoredPlayer,
  TIMESTAMP_STEP_NANOS,
  type WriteResult,
  writeResult,
  type SessionRef,
} from '../../../players/player-store.ts'
import { boundedMap, Call, RetryBudget } from '../connection/call.ts'
import type { ConsistencyLevels } from '../connection/levels.ts'
import { entryFor, PlayerRanking } from './player-ranking.ts'
import { NO_ROW, type PlayerRow } from './player-rows.ts'
import { type Entry, PlayerTables } from './player-tables.ts'
import { erasePlayer, removeScore } from './remove-player.ts'
import { writeProtectedMetadata } from './protected-metadata.ts'
import type { ReadLevel } from '../sessions/table-port.ts'
import { UserQueue } from '../sessions/user-queue.ts'

const PLAYERS_PER_READ = 25
const READ_CONCURRENCY = 8
/**
 * A read runs in parallel with each score write. If the read is still pending this long after the write has finished, a
 * second (hedged) read is sent.
 */
const HEDGE_AFTER_MS = 300

interface PlayerStoreDeps {
  readonly client: cassandra.Client
  readonly keyspace: string
  readonly levels: ConsistencyLevels
  readonly runtime: Runtime
  readonly log: Logger
}

/**
 * Stores scores in two tables: `players` is the source of truth, and `players_by_score` is the ranking. A player is a
 * set of cells. Each cell uses its version as its write timestamp, so Cassandra itself discards out-of-order writes.
 * See docs/decisions/0010-live-sessions.md.
 */
export class CassandraPlayerStore implements PlayerStore {
  readonly #runtime: Runtime
  readonly #tables: PlayerTables
  readonly #ranking: PlayerRanking
  readonly #queue = new UserQueue()
  readonly #retryBudget = new RetryBudget()

  constructor({ client, keyspace, levels, runtime, log }: PlayerStoreDeps) {
    this.#runtime = runtime
    this.#tables = new PlayerTables(client, keyspace, levels)
    const readRows = (ids: readonly string[], call: Call) => this.#readRows(ids, call)
    this.#ranking = new PlayerRanking({ tables: this.#tables, readRows, runtime, log })
  }

  write(id: string, write: PlayerWrite, nowNanos: bigint, deadline: Deadline): Promise<WriteResult> {
    const clock = this.#clockFrom(nowNanos)
    return this.#runCall('saving the score', deadline, (call) =>
      this.#queue.run(id, () => this.#write(id, write, nowNanos, clock, call)),
    )
  }

  removeScore(id: string, endedSessions: readonly SessionRef[], nowNanos: bigint, deadline: Deadline) {
    const deps = { tables: this.#tables, clock: this.#clockFrom(nowNanos) }
    return this.#runCall('removing the score', deadline, (call) =>
      this.#queue.run(id, () => removeScore(id, endedSessions, { ...deps, call })),
    )
  }

  erase(id: string, endedSessions: readonly SessionRef[], nowNanos: bigint, deadline: Deadline) {
    const deps = { tables: this.#tables, clock: this.#clockFrom(nowNanos) }
    return this.#runCall('erasing the player', deadline, (call) =>
      this.#queue.run(id, () => erasePlayer(id, endedSessions, { ...deps, call })),
    )
  }

  async read(ids: readonly string[], deadline: Deadline): Promise<Map<string, PlayerState>> {
    const rows = await this.#runCall('reading the players', deadline, (call) => this.#readRows(ids, call))
    const states = new Map<string, PlayerState>()
    for (const [id, row] of rows) {
      const player = resolvePlayer(row)
      if (player) states.set(id, player.state)
    }
    return states
  }

  best(limit: number, deadline: Deadline): Promise<RankedPlayer[]> {
    return this.#runCall('reading the ranking', deadline, (call) => this.#ranking.best(limit, call))
  }

  readProtectedMetadata(id: string, deadline: Deadline): Promise<string | undefined> {
    return this.#runCall('reading the protected metadata', deadline, (call) =>
      call.read(async () => (await this.#tables.readProtectedMetadata(id)).json),
    )
  }

  writeProtectedMetadata(id: string, json: string | undefined, nowNanos: bigint, deadline: Deadline) {
    return this.#runCall('saving the protected metadata', deadline, (call) =>
      writeProtectedMetadata(id, json, nowNanos, this.#tables, call),
    )
  }

  /**
   * With LOCAL_QUORUM, the first read is local and can miss a write that another site acknowledged. To detect that
   * case, a QUORUM read runs in parallel with this write. A second round trip between sites is needed only if the local
   * read was stale.
   */
  async #write(
    id: string,
    write: PlayerWrite,
    nowNanos: bigint,
    clock: () => bigint,
    call: Call,
  ): Promise<WriteResult> {
    const local = await this.#readRow(id, 'plain', call)
    const known = resolvePlayer(local)
    const decided = decideWrite(known, write, nowNanos, local.removal)
    if (decided === known) return writeResult(await this.#ensureDurable(id, local, call), write)

    const written = writeToCells(write, decided.state.timestamp)
    const expected = mergeCells(local, written)
    const entry = await this.#addEntry(id, expected, call)
    const latest = await this.#readDuring(this.#saveCells(id, expected, local, call), id, call)
    const current = await this.#readIfDiscarded(id, write, known, call)
    if (hasNewRemoval(current ?? latest, local)) {
      void this.#ranking.remove(entry)
      return this.#writeAfterRemoval(id, write, written, current ?? latest, call)
    }
    if (current) return writeResult(await this.#saveMerged(id, current, current, call), write)
    const merged = mergeCells(expected, latest)
    const player = existingPlayer(merged)
    if (isSamePlayer(merged, expected)) return writeResult(player, write)

    // A stored timestamp in the future comes from a server whose clock is ahead. That server's write may have been
    // acknowledged before this write began, so this write must override it. A timestamp that is later than this write
    // but not in the future belongs to a newer write, which must win.
    const mustOvertake = merged.updatedAt > clock() && writeResult(player, write).supersededBy === undefined
    const saved = await this.#saveMerged(id, merged, latest, call, mustOvertake ? write : undefined)
    void this.#ranking.remove(entry)
    return writeResult(saved, write)
  }

  /**
   * Handles a write that raced with a removal. If the removal marker covers the write, the write is rolled back.
   * Otherwise, the write is saved again with a timestamp later than the marker's.
   */
  async #writeAfterRemoval(id: string, write: PlayerWrite, written: PlayerCells, row: PlayerRow, call: Call) {
    const error = checkPlayerRemoved(write, row.removal)
    if (error) {
      await this.#ranking.deleteLeftovers(id, { ...row, leftovers: written })
      await this.#ranking.deleteLeftovers(id, await this.#readRow(id, 'quorum', call))
      throw error
    }
    const updatedAt = latestTimestamp(written.updatedAt, row.updatedAt, row.removal?.at ?? 0n)
    return writeResult(await this.#saveMerged(id, { cells: row.cells, updatedAt }, row, call, write), write)
  }

  /**
   * Returns the current row if Cassandra may have discarded the write. Only the cells of recent sessions are kept.
   * Deleting an older session's cell leaves a tombstone, which hides any delayed write from that session with a lower
   * sequence number.
   */
  async #readIfDiscarded(id: string, { order }: PlayerWrite, known: StoredPlayer | undefined, call: Call) {
    const writes = known?.writes ?? []
    const isTracked = writes.some(({ sessionId }) => sessionId === order?.sessionId)
    if (!order || isTracked || writes.length < MAX_TRACKED_SESSIONS) return undefined
    const { cells } = await this.#readRow(id, 'plain', call)
    return cells.some(({ writer }) => writer === order.sessionId)
      ? undefined
      : this.#readRow(id, 'quorum', call)
  }

  /**
   * Rewrites the row that was read locally. Call this before acknowledging a duplicate or out-of-order write. The
   * acknowledgment implies that the row is durable, but the row may not have reached a quorum yet.
   */
  async #ensureDurable(id: string, local: PlayerRow, call: Call): Promise<StoredPlayer> {
    const change = { put: local.cells, remove: [], updatedAt: local.updatedAt }
    const latest = await this.#readDuring(
      call.write(() => this.#tables.changeRow(id, change)),
      id,
      call,
    )
    if (hasNewRemoval(latest, local)) throw new PlayerRemovedError()
    const merged = mergeCells(latest, local)
    return isSamePlayer(merged, latest) ? existingPlayer(merged) : this.#saveMerged(id, merged, latest, call)
  }

  /**
   * Reads the row from a majority of replicas while `write` is in flight. Cassandra sends a QUORUM read to only some
   * replicas, so the read stalls if their site stops responding. The fallback is a SERIAL read, which costs more but
   * queries all replicas.
   */
  async #readDuring(write: Promise<void>, id: string, call: Call): Promise<PlayerRow> {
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

  /**
   * Saves the merged result of concurrent writes. The result gets a new timestamp, so that the ranking and subscribed
   * clients treat it as the latest state. If `winner` is given, that write gets the new timestamp too.
   */
  async #saveMerged(id: string, merged: PlayerCells, row: PlayerRow, call: Call, winner?: PlayerWrite) {
    const updatedAt = merged.updatedAt + TIMESTAMP_STEP_NANOS
    const cells = mergeCells(merged, winner ? writeToCells(winner, updatedAt) : { cells: [], updatedAt })
    await this.#addEntry(id, cells, call)
    await this.#saveCells(id, cells, row, call)
    return existingPlayer(cells)
  }

  /**
   * Writes the ranking entry. Call this before `#saveCells`, so that a failure between the two steps cannot leave a
   * saved score out of the ranking.
   */
  async #addEntry(id: string, cells: PlayerCells, call: Call): Promise<Entry> {
    const entry = entryFor(id, existingPlayer(cells).state)
    await call.write(() => this.#tables.putEntry(entry))
    return entry
  }

  /** Writes the cells that are missing from `row`, and deletes the player's old ranking entry. */
  async #saveCells(id: string, player: PlayerCells, row: PlayerRow, call: Call): Promise<void> {
    const remove = obsoleteCells(player)
    const put = player.cells.filter((cell) => !row.cells.includes(cell) && !remove.includes(cell))
    await call.write(() => this.#tables.changeRow(id, { put, remove, updatedAt: player.updatedAt }))
    const replaced = resolvePlayer(row)
    if (replaced) void this.#ranking.remove(entryFor(id, replaced.state))
  }

  #clockFrom(nowNanos: bigint): () => bigint {
    const startMs = this.#runtime.monotonicNowMs()
    return () => nowNanos + msToNanos(this.#runtime.monotonicNowMs() - startMs)
  }

  /** Runs `work` and rejects if the deadline expires first. A write that has already started continues. */
  async #runCall<T>(operationName: string, deadline: Deadline, work: (call: Call) => Promise<T>): Promise<T> {
    const call = new Call(deadline, this.#runtime, this.#retryBudget)
    try {
      return await within(deadline, operationName, work(call))
    } catch (error) {
      throw call.translateError(error)
    }
  }

  async #readRow(id: string, level: ReadLevel, call: Call): Promise<PlayerRow> {
    return (await call.read(() => this.#tables.readRows([id], level))).get(id) ?? NO_ROW
  }

  async #readRows(ids: readonly string[], call: Call): Promise<Map<string, PlayerRow>> {
    const chunks = []
    for (let at = 0; at < ids.length; at += PLAYERS_PER_READ)
      chunks.push(ids.slice(at, at + PLAYERS_PER_READ))
    const rowsByChunk = await boundedMap(chunks, READ_CONCURRENCY, (chunk) =>
      call.read(() => this.#tables.readRows(chunk, 'quorum')),
    )
    const rows = new Map(rowsByChunk.flatMap((chunk) => [...chunk]))
    for (const [id, row] of rows) if (row.leftovers) void this.#ranking.deleteLeftovers(id, row)
    return rows
  }
}

function hasNewRemoval(row: PlayerRow, earlier: PlayerRow): boolean {
  return (row.removal?.at ?? -1n) > (earlier.removal?.at ?? -1n)
}

function existingPlayer(cells: PlayerCells): StoredPlayer {
  const player = resolvePlayer(cells)
  if (!player) throw new Error('the player has no cells after the write')
  return player
}

function isSamePlayer(a: PlayerCells, b: PlayerCells): boolean {
  return isDeepStrictEqual(resolvePlayer(a), resolvePlayer(b))
}
