import { silentLogger } from '../../src/base/logger-port.ts'
import { withDeadline } from '../../src/base/runtime-port.ts'
import { hashId } from '../../src/backend/players/player-row.ts'
import type { PlayerStore } from '../../src/backend/players/player-store.ts'
import { boundedMap } from '../../src/backend/storage/cassandra/connection/call.ts'
import { connect } from '../../src/backend/storage/cassandra/connection/connect.ts'
import { shardFor } from '../../src/backend/storage/cassandra/players/table-port.ts'
import { msToNanos } from '../../src/mesh/crdt/hlc.ts'
import { runtime, type TestKeyspace } from '../../test/cassandra/keyspaces.ts'

const TIMEOUT_MS = 60_000
const MAX_INITIAL_SCORE = 1_000_000
const MAX_GAIN = 1_000
const ACTIVE_PLAYERS = 1_000
const SEED_BATCH_SIZE = 50
const CONCURRENCY = 128

const range = (length: number) => Array.from({ length }, (_, index) => index)
const randomBelow = (limit: number) => Math.floor(Math.random() * limit)

/** A game in which only the best 1,000 players are active. That is the worst case, because every score changes the index. */
export class Game {
  readonly #keyspace: TestKeyspace
  readonly #store: PlayerStore
  readonly #players: { readonly id: string; score: number }[]
  #changes = 0

  constructor(keyspace: TestKeyspace, store: PlayerStore, size: number) {
    this.#keyspace = keyspace
    this.#store = store
    this.#players = range(size)
      .map(() => ({ id: runtime.newId(), score: randomBelow(MAX_INITIAL_SCORE) }))
      .sort((a, b) => b.score - a.score)
  }

  /** Writes what servers write before there is a cutoff: a row and an entry for every player. */
  async seed(): Promise<void> {
    const { name, options } = this.#keyspace
    const putRow = `INSERT INTO ${name}.players (player_hash, player_id, score) VALUES (?, ?, ?) USING TIMESTAMP ?`
    const putEntry = `INSERT INTO ${name}.players_by_score (shard, score, stamp, player_id) VALUES (?, ?, ?, ?) USING TIMESTAMP ?`
    // A batch of entries is much cheaper if they share a partition.
    const byShard = [...Map.groupBy(this.#players, ({ id }) => shardFor(id)).values()].flat()
    const connection = await connect(options, runtime, silentLogger)
    try {
      await boundedMap(range(Math.ceil(byShard.length / SEED_BATCH_SIZE)), 16, async (batch) => {
        const stamp = BigInt(Date.now()) * 1_000n
        const players = byShard.slice(batch * SEED_BATCH_SIZE, (batch + 1) * SEED_BATCH_SIZE)
        const statements = players.flatMap(({ id, score }) => [
          { query: putRow, params: [hashId(id), id, BigInt(score), stamp] },
          { query: putEntry, params: [shardFor(id), BigInt(score), stamp, id, stamp] },
        ])
        await connection.client.batch(statements, { prepare: true, logged: false, readTimeout: TIMEOUT_MS })
      })
    } finally {
      await connection.close()
    }
  }

  /** Waits until the store has scanned the players and chosen a cutoff. */
  async waitForCutoff(): Promise<void> {
    for (let seconds = 0; seconds < 600; seconds++) {
      const [state] = await this.#keyspace.cql('SELECT is_refilling FROM KS.leaderboard_state')
      if (state?.['is_refilling'] === false) return
      await this.changeScores(1)
      await runtime.sleep(1_000)
    }
    throw new Error('the store chose no cutoff within ten minutes')
  }

  async changeScores(count: number): Promise<void> {
    const players = range(count).flatMap(() => this.#players[this.#changes++ % ACTIVE_PLAYERS] ?? [])
    await boundedMap(players, CONCURRENCY, async (player) => {
      player.score += randomBelow(MAX_GAIN)
      const write = { score: BigInt(player.score), metadata: 'keep' } as const
      await withDeadline(runtime, TIMEOUT_MS, (deadline) =>
        this.#store.write(player.id, write, msToNanos(Date.now()), deadline),
      )
    })
  }

  /** Returns how long the read took. Throws if the top is wrong. */
  async timeTop(): Promise<number> {
    const startMs = performance.now()
    const top = await withDeadline(runtime, TIMEOUT_MS, (deadline) => this.#store.best(100, deadline))
    const elapsedMs = performance.now() - startMs

    const expected = this.#players
      .slice(0, ACTIVE_PLAYERS)
      .sort((a, b) => b.score - a.score)
      .slice(0, 100)
    if (expected.some(({ score }, index) => top[index]?.state.score !== BigInt(score)))
      throw new Error('the top 100 do not match the scores that were written')
    return elapsedMs
  }

  /** Returns how many bytes the compactions of the keyspace have read so far. */
  async compactedBytes(): Promise<number> {
    const rows = await this.#keyspace.cql(
      'SELECT bytes_in FROM system.compaction_history WHERE keyspace_name = ? ALLOW FILTERING',
      [this.#keyspace.name],
    )
    return rows.reduce((sum, row) => sum + Number(row['bytes_in']), 0)
  }
}
