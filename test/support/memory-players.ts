import { PlayerTable, SimPlayerStore } from '../simulation/fleet/database/sim-players.ts'

/** An in-memory player store with no latency. */
export function memoryPlayers(): SimPlayerStore {
  return new SimPlayerStore(new PlayerTable(), async (execute) => execute())
}
