import { leaderboard, type PlayerState, type RankedPlayer } from '../../../../src/backend/players/player.ts'
import {
  writeToCells,
  isRemovedCell,
  mergeCells,
  NO_CELLS,
  obsoleteCells,
  type PlayerCells,
  resolvePlayer,
} from '../../../../src/backend/players/player-cells.ts'
import type { Removal } from '../../../../src/backend/players/player-removal.ts'
import {
  decideRemoval,
  decideWrite,
  type PlayerStore,
  type PlayerWrite,
  type WriteResult,
  writeResult,
  type StoredPlayer,
  type SessionRef,
} from '../../../../src/backend/players/player-store.ts'
import { UserQueue } from '../../../../src/backend/storage/cassandra/sessions/user-queue.ts'

/** Maps each player ID to the player's past states, oldest first. Removing a player clears that history. */
export class PlayerTable extends Map<string, (StoredPlayer & PlayerCells)[]> {
  readonly removals = new Map<string, Removal>()
  readonly protectedMetadata = new Map<string, string>()
}

/** Runs `execute` when a statement reaches the database. Rejects during an outage. */
export type RunStatement = <T>(execute: () => T) => Promise<T>

/** Implements `PlayerStore` on the simulated database, for one server. */
export class SimPlayerStore implements PlayerStore {
  readonly #table: PlayerTable
  readonly #statement: RunStatement
  readonly #queue = new UserQueue()

  constructor(table: PlayerTable, statement: RunStatement) {
    this.#table = table
    this.#statement = statement
  }

  /**
   * Reads the player and then writes the merged cells, as the Cassandra store does. The result omits any writes that
   * other servers make between the two statements.
   */
  write(id: string, write: PlayerWrite, nowNanos: bigint): Promise<WriteResult> {
    return this.#queue.run(id, async () => {
      const [known, removal] = await this.#statement(
        () => [this.#table.get(id)?.at(-1), this.#table.removals.get(id)] as const,
      )
      const player = decideWrite(known, write, nowNanos, removal)
      if (player === known) return writeResult(player, write)
      await this.#statement(() => {
        const states = this.#table.get(id) ?? []
        const written = writeToCells(write, player.state.timestamp)
        const latestRemoval = this.#table.removals.get(id)
        if (latestRemoval && written.cells.some((cell) => isRemovedCell(cell, latestRemoval))) return
        const merged = mergeCells(states.at(-1) ?? NO_CELLS, written)
        const obsolete = obsoleteCells(merged)
        const cells = merged.cells.filter((cell) => !obsolete.includes(cell))
        this.#table.set(id, [...states, { ...(resolvePlayer(merged) ?? player), ...merged, cells }])
      })
      return player.state
    })
  }

  removeScore(id: string, endedSessions: readonly SessionRef[], nowNanos: bigint) {
    return this.#statement(() => this.#removeScore(id, endedSessions, nowNanos))
  }

  erase(id: string, endedSessions: readonly SessionRef[], nowNanos: bigint) {
    return this.#statement(() => {
      this.#table.protectedMetadata.delete(id)
      return this.#removeScore(id, endedSessions, nowNanos)
    })
  }

  #removeScore(id: string, endedSessions: readonly SessionRef[], nowNanos: bigint): bigint | undefined {
    const { removals } = this.#table
    const removal = decideRemoval(this.#table.get(id)?.at(-1), removals.get(id), endedSessions, nowNanos)
    removals.set(id, removal)
    return this.#table.delete(id) ? removal.at : undefined
  }

  readProtectedMetadata(id: string): Promise<string | undefined> {
    return this.#statement(() => this.#table.protectedMetadata.get(id))
  }

  writeProtectedMetadata(id: string, json: string | undefined): Promise<void> {
    return this.#statement(() => {
      if (json === undefined) this.#table.protectedMetadata.delete(id)
      else this.#table.protectedMetadata.set(id, json)
    })
  }

  read(ids: readonly string[]): Promise<Map<string, PlayerState>> {
    return this.#statement(
      () =>
        new Map(
          ids.flatMap((id) => {
            const player = this.#table.get(id)?.at(-1)
            return player ? [[id, player.state] as const] : []
          }),
        ),
    )
  }

  best(limit: number): Promise<RankedPlayer[]> {
    return this.#statement(() =>
      leaderboard(
        [...this.#table].flatMap(([id, states]) => states.slice(-1).map(({ state }) => [id, state] as const)),
        limit,
      ),
    )
  }
}
