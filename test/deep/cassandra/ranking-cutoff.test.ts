import { expect, it } from '@jest/globals'
import { silentLogger } from '#src/base/logger-port.ts'
import { mapConcurrently } from '#src/backend/storage/cassandra/connection/call.ts'
import { consistencyLevels } from '#src/backend/storage/cassandra/connection/levels.ts'
import { DriverPlayerTables } from '#src/backend/storage/cassandra/players/driver-tables.ts'
import { PlayerRanking } from '#src/backend/storage/cassandra/players/player-ranking.ts'
import { LeaseLostError, RankingResize } from '#src/backend/storage/cassandra/players/ranking-resize.ts'
import { RankingStateCache } from '#src/backend/storage/cassandra/players/ranking-state.ts'
import { runtime } from '#support/cassandra/keyspaces.ts'
import { playerIds } from '../ranking/ranking-cluster.ts'
import { connection, keyspace, server, stamped, usePlayerKeyspace } from './player-servers.ts'

usePlayerKeyspace()

/** The resize does not wait for other servers, because none is writing. */
async function prepareResize(): Promise<RankingResize> {
  const tables = new DriverPlayerTables(connection.client, keyspace.name, consistencyLevels(keyspace.options))
  const stateCache = new RankingStateCache(tables, runtime)
  const deps = { tables, stateCache, runtime: { ...runtime, sleep: async () => {} }, log: silentLogger }
  const ranking = new PlayerRanking(deps)
  return new RankingResize({ ...deps, ranking }, await stateCache.get(), new AbortController().signal)
}

async function indexedIds(): Promise<Set<string>> {
  const rows = await keyspace.cql('SELECT player_id FROM KS.players_by_score')
  return new Set(rows.map((row) => row['player_id']))
}

const topIds = async () => (await server().best()).map(({ id }) => id)

it('[PLAYER-461] Cassandra trims the ranking within a tie, and refills it after the leaders fall', async () => {
  const writer = server()
  await mapConcurrently([...playerIds(0, 1_100).entries()], 32, ([index, id]) =>
    writer.write(id, index < 1_020 ? 9n : 8n, stamped(index)),
  )
  const [winner, loser] = [await prepareResize(), await prepareResize()]
  await winner.run()
  await expect(loser.run()).rejects.toBeInstanceOf(LeaseLostError)
  expect(await indexedIds()).toEqual(new Set(playerIds(0, 1_000)))

  await mapConcurrently(playerIds(0, 950), 32, (id) => writer.write(id, 0n, stamped(2_000)))
  expect(await topIds()).toEqual(playerIds(950, 1_000))

  await (await prepareResize()).run()
  expect(await topIds()).toEqual(playerIds(950, 1_050))

  // This server's clock is years behind the stamp of the refill.
  await server().erase('player 1010')
  expect(await indexedIds()).not.toContain('player 1010')
})
