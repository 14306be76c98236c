import { PlayerTable, SimPlayerStore } from '../../src/lab/simulator/fleet/database/sim-players.ts'

/** Players in memory, answered at once. */
export function memoryPlayers(): SimPlayerStore {
  return new SimPlayerStore(new PlayerTable(), async (execute) => execute())
}
