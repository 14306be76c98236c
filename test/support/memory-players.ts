import { silentLogger } from '#src/base/logger-port.ts'
import type { Runtime } from '#src/base/runtime-port.ts'
import { CassandraPlayerStore } from '#src/backend/storage/cassandra/players/player-store.ts'
import { PlayerDatabase, SimPlayerTables } from './simulation/fleet/database/sim-players.ts'
import { manualRuntime } from './manual-runtime.ts'
import { immediately } from './memory-session-store.ts'

/** Creates the production player store on in-memory tables with no latency. */
export function memoryPlayers(runtime: Runtime = manualRuntime().runtime): CassandraPlayerStore {
  const tables = new SimPlayerTables(new PlayerDatabase(), 'QUORUM', immediately)
  return new CassandraPlayerStore({ tables, runtime, log: silentLogger })
}
