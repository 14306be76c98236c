import type cassandra from 'cassandra-driver'
import { errorMessage } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger-port.ts'
import { fnv1a } from '../../../base/rng.ts'
import { type Deadline, type Runtime, within } from '../../../base/runtime-port.ts'
import { leaderboard, type PlayerState, type RankedPlayer } from '../../players/player.ts'
import {
  decideWrite,
  parseStoredPlayer,
  type PlayerStore,
  type PlayerWrite,
  type WriteResult,
  writeResult,
  serializePlayer,
} from '../../players/player-store.ts'
import { boundedMap, Call } from './call.ts'
import { toUnavailableError } from './driver-errors.ts'
import type { ConsistencyLevels } from './levels.ts'
import { UserQueue } from './user-queue.ts'

/** The shard count must never change, because it determines the partition of every stored row. */
const SHARDS = 16
const SHARD_NUMBERS = Array.from({ length: SHARDS }, (_, shard) => shard)
/** The number of extra ranking entries to read, because some entries may be stale. */
const EXTRA_ENTRIES = 20
/** The first read of each shard fetches this multiple of the shard's even share (`limit / SHARDS`). */
const OVERFETCH_FACTOR = 3
/**
 * The maximum number of ranking reads per leaderboard query. If too many entries are stale, the query deletes
 * the outdated entries and reads twice as many in the next round.
 */
const MAX_ROUNDS = 10
const PLAYERS_PER_READ = 25
const READ_CONCURRENCY = 8

/** A row of `players_by_score`. The entry is stale if its score or timestamp differs from the `players` row. */
interface Entry {
  readonly id: string
  readonly score: bigint
  readonly at: bigint
}

interface PlayerStoreDeps {
  readonly client: cassandra.Client
  readonly keyspace: string
  readonly levels: ConsistencyLevels
  readonly runtime: Runtime
  readonly log: Logger
}

/**
 * Stores players in two tables: `players` is the source of truth, and `players_by_score` is the ranking. A
 * write adds the new ranking entry, updates the player and then deletes the old entry, so a player is never
 * missing from the ranking. Readers check each entry against `players`.
 */
export class CassandraPlayerStore implements PlayerStore {
  readonly #deps: PlayerStoreDeps
  readonly #cql: ReturnType<typeof statements>
  readonly #queue = new UserQueue()

  constructor(deps: PlayerStoreDeps) {
    this.#deps = deps
    this.#cql = statements(deps.keyspace)
  }

  write(id: string, write: PlayerWrite, nowNanos: bigint, deadline: Deadline): Promise<WriteResult> {
    const decide = async (call: Call) => {
      const storedPlayer = await call.read(async () => (await this.#readStoredPlayers([id])).get(id))
      const player = decideWrite(storedPlayer, write, nowNanos)
      if (player === storedPlayer) return writeResult(player, write)
      const { state } = player
      await call.write(() => this.#insert(this.#cql.putEntry, rankingParams(id, state), state))
      await call.write(() => this.#insert(this.#cql.putPlayer, [id, serializePlayer(player)], state))
      if (storedPlayer)
        void this.#removeRankingEntry({
          id,
          score: storedPlayer.state.score,
          at: storedPlayer.state.timestamp,
        })
      return state
    }
    return this.#runCall('saving the score', deadline, (call) => this.#queue.run(id, () => decide(call)))
  }

  read(ids: readonly string[], deadline: Deadline): Promise<Map<string, PlayerState>> {
    return this.#runCall('reading the players', deadline, (call) => this.#readStates(ids, call))
  }

  best(limit: number, deadline: Deadline): Promise<RankedPlayer[]> {
    return this.#runCall('reading the ranking', deadline, (call) => this.#readLeaderboard(limit, call))
  }

  /** Runs `work` and rejects if the deadline expires first. A write that has already started continues. */
  async #runCall<T>(operationName: string, deadline: Deadline, work: (call: Call) => Promise<T>): Promise<T> {
    const call = new Call(deadline, this.#deps.runtime)
    try {
      return await within(deadline, operationName, work(call))
    } catch (error) {
      throw call.translateError(error)
    }
  }

  async #readStates(ids: readonly string[], call: Call): Promise<Map<string, PlayerState>> {
    const chunks = []
    for (let at = 0; at < ids.length; at += PLAYERS_PER_READ)
      chunks.push(ids.slice(at, at + PLAYERS_PER_READ))
    const playersByChunk = await boundedMap(chunks, READ_CONCURRENCY, (chunk) =>
      call.read(() => this.#readStoredPlayers(chunk)),
    )
    return new Map(playersByChunk.flatMap((players) => [...players].map(([id, { state }]) => [id, state])))
  }

  async #readLeaderboard(limit: number, call: Call): Promise<RankedPlayer[]> {
    for (let round = 1, fetchSize = limit + EXTRA_ENTRIES; ; round++, fetchSize *= 2) {
      const entries = await this.#bestEntries(fetchSize, call)
      const states = await this.#readStates([...new Set(entries.map(({ id }) => id))], call)
      const current = entries.filter(({ id, score, at }) => {
        const state = states.get(id)
        return state?.timestamp === at && state.score === score
      })
      const isEnough = current.length >= limit || entries.length < fetchSize || round === MAX_ROUNDS
      // Delete only entries older than the player's row. A newer entry may belong to a write that is in
      // flight.
      const outdatedEntries = entries.filter(({ id, at }) => (states.get(id)?.timestamp ?? 0n) > at)
      const removals = outdatedEntries.map((entry) => this.#removeRankingEntry(entry))
      if (!isEnough) await Promise.all(removals)
      else
        return leaderboard(
          current.flatMap(({ id }) => {
            const state = states.get(id)
            return state ? [[id, state] as const] : []
          }),
          limit,
        )
    }
  }

  async #readStoredPlayers(ids: readonly string[]) {
    const rows = await this.#select(this.#cql.readPlayers, [[...ids]])
    return new Map(
      rows.flatMap((row) => {
        const player = parseStoredPlayer(row['state'])
        return player ? [[String(row['player_id']), player] as const] : []
      }),
    )
  }

  /**
   * Returns the top `limit` entries across all shards. Hashing spreads the top players evenly, so a few
   * entries per shard are nearly always enough. If a shard may hold more top entries, it is read again with
   * the full `limit`.
   */
  async #bestEntries(limit: number, call: Call): Promise<Entry[]> {
    const perShard = Math.ceil((OVERFETCH_FACTOR * limit) / SHARDS)
    const read = (shard: number, count: number) => call.read(() => this.#readRankingEntries(shard, count))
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

  async #readRankingEntries(shard: number, limit: number): Promise<Entry[]> {
    const rows = await this.#select(this.#cql.readEntries, [shard, limit])
    return rows.map((row) => ({
      id: String(row['player_id']),
      score: BigInt(row['score']),
      at: BigInt(row['at']),
    }))
  }

  /**
   * Deletes a ranking entry and never rejects. If the delete fails, the next read that finds the entry
   * retries it.
   */
  async #removeRankingEntry({ id, score, at }: Entry): Promise<void> {
    try {
      const params = [at / NANOS_PER_MICROSECOND, ...rankingParams(id, { score, timestamp: at })]
      await this.#execute(this.#cql.removeEntry, params)
    } catch (error) {
      this.#deps.log.debug('failed to remove a stale ranking entry', { error: errorMessage(error) })
    }
  }

  async #select(query: string, params: unknown[]): Promise<cassandra.types.Row[]> {
    try {
      const { client, levels } = this.#deps
      const options = { prepare: true, consistency: levels.read('quorum'), isIdempotent: true }
      return (await client.execute(query, params, options)).rows
    } catch (error) {
      throw toUnavailableError(error)
    }
  }

  /**
   * Uses the player's timestamp as the write timestamp, so that the newer state wins regardless of arrival
   * order.
   */
  async #insert(query: string, params: unknown[], { timestamp }: PlayerState): Promise<void> {
    await this.#execute(query, [...params, timestamp / NANOS_PER_MICROSECOND])
  }

  async #execute(query: string, params: unknown[]): Promise<void> {
    try {
      const { client, levels } = this.#deps
      const options = { prepare: true, consistency: levels.global, isIdempotent: true }
      await client.execute(query, params, options)
    } catch (error) {
      throw toUnavailableError(error)
    }
  }
}

const NANOS_PER_MICROSECOND = 1_000n

function statements(keyspace: string) {
  const ranking = `${keyspace}.players_by_score`
  return {
    readPlayers: `SELECT player_id, state FROM ${keyspace}.players WHERE player_id IN ?`,
    putPlayer: `INSERT INTO ${keyspace}.players (player_id, state) VALUES (?, ?) USING TIMESTAMP ?`,
    readEntries: `SELECT score, at, player_id FROM ${ranking} WHERE shard = ? LIMIT ?`,
    putEntry: `INSERT INTO ${ranking} (shard, score, at, player_id) VALUES (?, ?, ?, ?) USING TIMESTAMP ?`,
    removeEntry: `DELETE FROM ${ranking} USING TIMESTAMP ? WHERE shard = ? AND score = ? AND at = ? AND player_id = ?`,
  }
}

function rankingParams(id: string, { score, timestamp }: PlayerState): unknown[] {
  return [fnv1a(id) % SHARDS, score, timestamp, id]
}

function bestFirst(a: Entry, b: Entry): number {
  if (a.score !== b.score) return a.score > b.score ? -1 : 1
  return a.at < b.at ? -1 : 1
}
