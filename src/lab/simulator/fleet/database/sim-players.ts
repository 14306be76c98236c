import { leaderboard, type PlayerState, type RankedPlayer } from '../../../../backend/players/player.ts'
import {
  cellsOfWrite,
  mergeCells,
  NO_CELLS,
  obsoleteCells,
  type PlayerCells,
  resolvePlayer,
} from '../../../../backend/players/player-cells.ts'
import {
  decideWrite,
  type PlayerStore,
  type PlayerWrite,
  type WriteResult,
  writeResult,
  type StoredPlayer,
} from '../../../../backend/players/player-store.ts'
import { UserQueue } from '../../../../backend/storage/cassandra/user-queue.ts'

/** Every state of each player, by player ID. The current state is last. */
export type PlayerTable = Map<string, (StoredPlayer & PlayerCells)[]>

/** Runs `execute` when a statement reaches the database. Rejects during an outage. */
export type RunStatement = <T>(execute: () => T) => Promise<T>

/** The players of the simulated database, as one server sees them. */
export class SimPlayerStore implements PlayerStore {
  readonly #table: PlayerTable
  readonly #statement: RunStatement
  readonly #queue = new UserQueue()

  constructor(table: PlayerTable, statement: RunStatement) {
    this.#table = table
    this.#statement = statement
  }

  /**
   * Reads and then merges cells, like the Cassandra store. Other servers can write between the two statements,
   * and the result does not include their writes.
   */
  write(id: string, write: PlayerWrite, nowNanos: bigint): Promise<WriteResult> {
    return this.#queue.run(id, async () => {
      const known = await this.#statement(() => this.#table.get(id)?.at(-1))
      const player = decideWrite(known, write, nowNanos)
      if (player === known) return writeResult(player, write)
      await this.#statement(() => {
        const states = this.#table.get(id) ?? []
        const merged = mergeCells(states.at(-1) ?? NO_CELLS, cellsOfWrite(write, player.state.timestamp))
        const obsolete = obsoleteCells(merged)
        const cells = merged.cells.filter((cell) => !obsolete.includes(cell))
        this.#table.set(id, [...states, { ...(resolvePlayer(merged) ?? player), ...merged, cells }])
      })
      return player.state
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
