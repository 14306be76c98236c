import type cassandra from 'cassandra-driver'
import { errorMessage } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger-port.ts'
import { fnv1a } from '../../../base/rng.ts'
import { type Deadline, type Runtime, within } from '../../../base/runtime-port.ts'
import { leaderboard, type PlayerState, type Ranked } from '../../players/player.ts'
import {
  decideWrite,
  playerIn,
  type PlayerStore,
  type PlayerWrite,
  type WriteResult,
  writeResult,
  storedText,
} from '../../players/player-store.ts'
import { boundedMap, Call } from './call.ts'
import { asUnavailable } from './driver-errors.ts'
import type { Levels } from './levels.ts'
import { UserQueue } from './user-queue.ts'

/** Never changes: the partition of every stored row depends on it. */
const SHARDS = 16
const SHARD_NUMBERS = Array.from({ length: SHARDS }, (_, shard) => shard)
/** Read in addition to the wanted players: some entries are out of date. */
const SPARE_ENTRIES = 20
/** So many times the mean of a shard are read first. */
const FEW_TIMES_MEAN = 3
/**
 * How often the ranking is read again, each time twice as much of it, because too many entries were out of date. Those that a
 * later write has replaced are removed each time. Those of a write that was broken off stay, because it may still take effect.
 */
const MAX_ROUNDS = 10
const PLAYERS_PER_READ = 25
const READS_AT_ONCE = 8

/** A row of the ranking. It is current if the player has this score of this time. */
interface Entry {
  readonly id: string
  readonly score: bigint
  readonly at: bigint
}

interface PlayerStoreDeps {
  readonly client: cassandra.Client
  readonly keyspace: string
  readonly levels: Levels
  readonly runtime: Runtime
  readonly log: Logger
}

/**
 * Players in two tables: `players` decides, `players_by_score` is the ranking. A new entry is written before the player and the
 * old one removed afterwards, so that the ranking never lacks a player; readers check what they find.
 */
export class CassandraPlayerStore implements PlayerStore {
  readonly #parts: PlayerStoreDeps
  readonly #cql: ReturnType<typeof statements>
  readonly #queue = new UserQueue()

  constructor(parts: PlayerStoreDeps) {
    this.#parts = parts
    this.#cql = statements(parts.keyspace)
  }

  write(id: string, write: PlayerWrite, nowNanos: bigint, deadline: Deadline): Promise<WriteResult> {
    const decide = async (call: Call) => {
      const known = await call.read(async () => (await this.#stored([id])).get(id))
      const player = decideWrite(known, write, nowNanos)
      if (player === known) return writeResult(player, write)
      const { state } = player
      await call.write(() => this.#insert(this.#cql.putEntry, entryOf(id, state), state))
      await call.write(() => this.#insert(this.#cql.putPlayer, [id, storedText(player)], state))
      if (known) void this.#remove({ id, score: known.state.score, at: known.state.timestamp })
      return state
    }
    return this.#answer('saving the score', deadline, (call) => this.#queue.run(id, () => decide(call)))
  }

  read(ids: readonly string[], deadline: Deadline): Promise<Map<string, PlayerState>> {
    return this.#answer('reading the players', deadline, (call) => this.#states(ids, call))
  }

  best(limit: number, deadline: Deadline): Promise<Ranked[]> {
    return this.#answer('reading the ranking', deadline, (call) => this.#ranked(limit, call))
  }

  /** Answers by the deadline. A write that has begun goes on. */
  async #answer<T>(what: string, deadline: Deadline, work: (call: Call) => Promise<T>): Promise<T> {
    const call = new Call(deadline, this.#parts.runtime)
    try {
      return await within(deadline, what, work(call))
    } catch (error) {
      throw call.explain(error)
    }
  }

  async #states(ids: readonly string[], call: Call): Promise<Map<string, PlayerState>> {
    const chunks = []
    for (let at = 0; at < ids.length; at += PLAYERS_PER_READ)
      chunks.push(ids.slice(at, at + PLAYERS_PER_READ))
    const found = await boundedMap(chunks, READS_AT_ONCE, (some) => call.read(() => this.#stored(some)))
    return new Map(found.flatMap((players) => [...players].map(([id, { state }]) => [id, state])))
  }

  async #ranked(limit: number, call: Call): Promise<Ranked[]> {
    for (let round = 1, wanted = limit + SPARE_ENTRIES; ; round++, wanted *= 2) {
      const entries = await this.#bestEntries(wanted, call)
      const states = await this.#states([...new Set(entries.map(({ id }) => id))], call)
      const current = entries.filter(({ id, score, at }) => {
        const state = states.get(id)
        return state?.timestamp === at && state.score === score
      })
      const isEnough = current.length >= limit || entries.length < wanted || round === MAX_ROUNDS
      // The player of a newer entry is being written.
      const outdated = entries.filter(({ id, at }) => (states.get(id)?.timestamp ?? 0n) > at)
      const removed = outdated.map((entry) => this.#remove(entry))
      if (!isEnough) await Promise.all(removed)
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

  async #stored(ids: readonly string[]) {
    const rows = await this.#select(this.#cql.readPlayers, [[...ids]])
    return new Map(
      rows.flatMap((row) => {
        const player = playerIn(row['state'])
        return player ? [[String(row['player_id']), player] as const] : []
      }),
    )
  }

  /** The best players are spread over the shards, so that a few of each are nearly always enough. */
  async #bestEntries(limit: number, call: Call): Promise<Entry[]> {
    const few = Math.ceil((FEW_TIMES_MEAN * limit) / SHARDS)
    const read = (shard: number, count: number) => call.read(() => this.#entries(shard, count))
    const pages = await Promise.all(SHARD_NUMBERS.map((shard) => read(shard, few)))
    const last = pages.flat().sort(bestFirst)[limit - 1]
    const whole = await Promise.all(
      pages.map(async (page, shard) => {
        const end = page[few - 1]
        const mayHaveMore = end !== undefined && (last === undefined || bestFirst(end, last) < 0)
        return mayHaveMore ? read(shard, limit) : page
      }),
    )
    return whole.flat().sort(bestFirst).slice(0, limit)
  }

  async #entries(shard: number, limit: number): Promise<Entry[]> {
    const rows = await this.#select(this.#cql.readEntries, [shard, limit])
    return rows.map((row) => ({
      id: String(row['player_id']),
      score: BigInt(row['score']),
      at: BigInt(row['at']),
    }))
  }

  /** Never rejects: an entry that stays is removed when it is read again. */
  async #remove({ id, score, at }: Entry): Promise<void> {
    try {
      const params = [at / NANOS_PER_MICROSECOND, ...entryOf(id, { score, timestamp: at })]
      await this.#execute(this.#cql.removeEntry, params)
    } catch (error) {
      this.#parts.log.debug('an old entry stays in the ranking', { error: errorMessage(error) })
    }
  }

  async #select(query: string, params: unknown[]): Promise<cassandra.types.Row[]> {
    try {
      const { client, levels } = this.#parts
      const options = { prepare: true, consistency: levels.read('quorum'), isIdempotent: true }
      return (await client.execute(query, params, options)).rows
    } catch (error) {
      throw asUnavailable(error)
    }
  }

  /** Of two writes to one player the one with the later timestamp stays, whatever their order. */
  async #insert(query: string, params: unknown[], { timestamp }: PlayerState): Promise<void> {
    await this.#execute(query, [...params, timestamp / NANOS_PER_MICROSECOND])
  }

  async #execute(query: string, params: unknown[]): Promise<void> {
    try {
      const { client, levels } = this.#parts
      const options = { prepare: true, consistency: levels.writeForAll, isIdempotent: true }
      await client.execute(query, params, options)
    } catch (error) {
      throw asUnavailable(error)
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

function entryOf(id: string, { score, timestamp }: PlayerState): unknown[] {
  return [fnv1a(id) % SHARDS, score, timestamp, id]
}

function bestFirst(a: Entry, b: Entry): number {
  if (a.score !== b.score) return a.score > b.score ? -1 : 1
  return a.at < b.at ? -1 : 1
}
