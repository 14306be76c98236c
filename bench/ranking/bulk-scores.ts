import type cassandra from 'cassandra-driver'
import { hashId } from '../../src/backend/players/player-row.ts'
import { mapConcurrently } from '../../src/backend/storage/cassandra/connection/call.ts'
import { shardFor } from '../../src/backend/storage/cassandra/players/table-port.ts'

const BATCH_SIZE = 50
const CONCURRENCY = 16

export interface Player {
  readonly id: string
  score: number
  /** The entry that the next write replaces. */
  stored?: { readonly score: bigint; readonly stampUs: bigint }
}

/** Writes what the store writes for scores above the cutoff, but in batches, which is several times as fast. */
export async function writeInBulk(client: cassandra.Client, keyspace: string, players: readonly Player[]) {
  const ranking = `${keyspace}.players_by_score`
  const putRow = `UPDATE ${keyspace}.players USING TIMESTAMP ? SET player_id = ?, score = ? WHERE player_hash = ?`
  const putEntry = `INSERT INTO ${ranking} (shard, score, stamp, player_id) VALUES (?, ?, ?, ?) USING TIMESTAMP ?`
  const removeEntry = `DELETE FROM ${ranking} USING TIMESTAMP ? WHERE shard = ? AND score = ? AND stamp = ? AND player_id = ?`

  function* save(player: Player) {
    const { id, stored } = player
    const shard = shardFor(id)
    const score = BigInt(player.score)
    const stampUs = BigInt(Date.now()) * 1_000n
    player.stored = { score, stampUs }

    yield { query: putRow, params: [stampUs, id, score, hashId(id)] }
    yield { query: putEntry, params: [shard, score, stampUs, id, stampUs] }
    if (stored)
      yield { query: removeEntry, params: [stored.stampUs, shard, stored.score, stored.stampUs, id] }
  }

  // A batch of entries is cheaper if they share a partition.
  const batches = []
  for (const shard of Map.groupBy(players, ({ id }) => shardFor(id)).values())
    for (let at = 0; at < shard.length; at += BATCH_SIZE) batches.push(shard.slice(at, at + BATCH_SIZE))

  await mapConcurrently(batches, CONCURRENCY, (batch) =>
    client.batch(
      batch.flatMap((player) => [...save(player)]),
      { prepare: true, logged: false },
    ),
  )
}
