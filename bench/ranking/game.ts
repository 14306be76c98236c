import type cassandra from 'cassandra-driver'
import { withDeadline } from '../../src/base/runtime-port.ts'
import { NANOS_PER_MICRO } from '../../src/backend/players/player-row.ts'
import type { PlayerStore } from '../../src/backend/players/player-store.ts'
import { mapConcurrently } from '../../src/backend/storage/cassandra/connection/call.ts'
import { msToNanos } from '../../src/mesh/crdt/hlc.ts'
import { runtime, type TestKeyspace } from '../../test/support/cassandra/keyspaces.ts'
import { type Player, writeInBulk } from './bulk-scores.ts'

const TIMEOUT_MS = 60_000
const MAX_INITIAL_SCORE = 1_000_000
const MAX_GAIN = 1_000
export const ACTIVE_PLAYERS = 1_000
const CONCURRENCY = 128

const range = (length: number) => Array.from({ length }, (_, index) => index)
const randomBelow = (limit: number) => Math.floor(Math.random() * limit)

/**
 * A game in which only the best 1,000 players are active.
 * That is the worst case, because every score changes the index.
 */
export class Game {
  readonly #keyspace: TestKeyspace
  readonly #client: cassandra.Client
  readonly #store: PlayerStore
  readonly #players: Player[]
  #changes = 0

  constructor(keyspace: TestKeyspace, client: cassandra.Client, store: PlayerStore, size: number) {
    this.#keyspace = keyspace
    this.#client = client
    this.#store = store
    this.#players = range(size)
      .map(() => ({ id: runtime.newId(), score: randomBelow(MAX_INITIAL_SCORE) }))
      .sort((a, b) => b.score - a.score)
  }

  /** Writes what servers write before there is a cutoff: a row and an entry for every player. */
  seed(): Promise<void> {
    return writeInBulk(this.#client, this.#keyspace.name, this.#players)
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
    for (const player of players) player.score += randomBelow(MAX_GAIN)
    await this.#save(players)
  }

  async changeAllActiveScores(): Promise<void> {
    const active = this.#players.slice(0, ACTIVE_PLAYERS)
    for (const player of active) player.score += randomBelow(MAX_GAIN)
    await writeInBulk(this.#client, this.#keyspace.name, active.slice(1))

    // The store maintains the index only while it handles scores.
    await this.#save(active.slice(0, 1))
  }

  async #save(players: readonly Player[]): Promise<void> {
    await mapConcurrently(players, CONCURRENCY, async (player) => {
      const write = { score: BigInt(player.score), metadata: 'keep' } as const
      const { timestamp } = await withDeadline(runtime, TIMEOUT_MS, (deadline) =>
        this.#store.write(player.id, write, msToNanos(Date.now()), deadline),
      )
      player.stored = { score: write.score, stampUs: timestamp / NANOS_PER_MICRO }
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
