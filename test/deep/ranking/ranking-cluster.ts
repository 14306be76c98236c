import { silentLogger } from '#src/base/logger-port.ts'
import { withDeadline } from '#src/base/runtime-port.ts'
import { leaderboard, MIN_SCORE, type PlayerState } from '#src/backend/players/player.ts'
import { CassandraPlayerStore } from '#src/backend/storage/cassandra/players/player-store.ts'
import { type PlayerTables, SHARD_NUMBERS } from '#src/backend/storage/cassandra/players/table-port.ts'
import { msToNanos } from '#src/mesh/crdt/hlc.ts'
import { PlayerDatabase, SimPlayerTables } from '#support/simulation/fleet/database/sim-players.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { immediately } from '#support/memory-session-store.ts'

const TIMEOUT_MS = 600_000

/** Can delay or fail a statement or its response. */
type Intercept = (statement: keyof PlayerTables, response?: unknown) => unknown

export const playerIds = (from: number, to: number) =>
  Array.from({ length: to - from }, (_, index) => `player ${from + index}`)

/** Player stores that share simulated tables and virtual time. */
function rankingCluster() {
  const { runtime, advance } = manualRuntime()
  const database = new PlayerDatabase()
  const tables = new SimPlayerTables(database, 'QUORUM', immediately)
  const acknowledged = new Map<string, PlayerState>()
  const now = () => msToNanos(runtime.wallNowMs())
  let scans = 0

  function addServer(before?: Intercept, after?: Intercept) {
    const intercepted = new Proxy(tables, {
      get(_, name: keyof PlayerTables) {
        if (name === 'usesLocalQuorum') return tables[name]
        return async (...args: unknown[]) => {
          await before?.(name)
          if (name === 'scanScores' && args[0] === undefined) scans++
          const response: unknown = await Reflect.apply(tables[name], tables, args)
          await after?.(name, response)
          return response
        }
      },
    })
    const store = new CassandraPlayerStore({ tables: intercepted, runtime, log: silentLogger })
    const stopped = new AbortController()
    void store.run(stopped.signal)

    return {
      store,
      stop: () => stopped.abort(),
      write: (ids: readonly string[], scoreAt: (index: number) => number) =>
        withDeadline(runtime, TIMEOUT_MS, async (deadline) => {
          for (const [index, id] of ids.entries()) {
            const score = BigInt(scoreAt(index))
            const nowNanos = now() + BigInt(index) * 1_000n
            const { timestamp } = await store.write(id, { score, metadata: 'keep' }, nowNanos, deadline)
            acknowledged.set(id, { score, timestamp })
          }
        }),
      async erase(id: string) {
        await withDeadline(runtime, TIMEOUT_MS, (deadline) => store.erase(id, now(), now(), deadline))
        acknowledged.delete(id)
      },
      top: () => withDeadline(runtime, TIMEOUT_MS, (deadline) => store.best(120, deadline)),
    }
  }

  return {
    addServer,
    advance,
    database,
    runtime,
    scans: () => scans,
    trueTop: () => leaderboard(acknowledged, 120),
    indexedIds: async () => {
      const shards = await Promise.all(
        SHARD_NUMBERS.map((shard) => tables.readEntries(shard, MIN_SCORE, Infinity)),
      )
      return shards.flat().map(({ id }) => id)
    },
  }
}

/** Returns a cluster with no servers and 1,200 players, of whom `player 0` is the best. Nobody has read the top. */
export async function trimmedCluster(scoreAt = (index: number) => 10_000 - index) {
  const cluster = rankingCluster()
  const server = cluster.addServer()
  await server.write(playerIds(0, 1_200), scoreAt)
  await cluster.advance(60_000)
  server.stop()
  return cluster
}
