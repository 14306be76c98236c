import type cassandra from 'cassandra-driver'
import { recordName } from '../../../../base/discards.ts'
import type { Runtime } from '../../../../base/runtime-port.ts'
import { ENTRY_TTL_MS, type EntryTable, type MatchTable } from '../../../matches/ports.ts'
import { latest } from '../../../players/player-row.ts'
import type { ClusterValues } from '../../../regions/cluster-secret.ts'
import { unescapeKey } from '../../keys.ts'
import { type ContentCheck, hasReadableContent } from '../../record-content.ts'
import { type ScannedRecord, toRemovalRecord, toScoreRecord } from '../../transfer.ts'
import { fromPartitionKey, isPartitionKey } from '../matches/keys.ts'
import { KEY_COLUMNS, MATCHES_PER_PAGE } from '../matches/match-store.ts'
import { parseRow, PLAYER_COLUMNS, toMicros, toNanos } from '../players/driver-tables.ts'
import { readSettings } from '../schema/session-settings.ts'
import type { BulkClient } from './bulk-client.ts'
import { readSessions } from './read-sessions.ts'

type Records = AsyncGenerator<ScannedRecord>

export async function* readRecords(
  bulk: BulkClient,
  settingsTable: ClusterValues,
  runtime: Runtime,
): Records {
  const settings = await readSettings(settingsTable)
  if (settings) yield { kind: 'settings', settings }

  yield* readCluster(bulk)
  yield* readSessions(bulk)
  yield* readPlayers(bulk, () => true)
  yield* readMatchRows(bulk, runtime, () => true)
}

export async function* inspectRecords(bulk: BulkClient, runtime: Runtime): Records {
  yield* readMatchRows(bulk, runtime, hasReadableContent)
  yield* readPlayers(bulk, hasReadableContent)
  yield* readSessions(bulk)
}

async function* readCluster(bulk: BulkClient): Records {
  for await (const { name, value } of bulk.scan('cluster_values', 'name', 'name, value'))
    yield { kind: 'cluster_values', name, value }

  for await (const { name, entry, ttl } of bulk.scan('servers', 'registry', 'name, entry, TTL(entry) AS ttl'))
    if (ttl === null) yield { kind: 'region_states', name, entry }
}

async function* readPlayers(bulk: BulkClient, isReadable: ContentCheck): Records {
  const deleteScore = `DELETE player_id, score, metadata FROM ${bulk.keyspace}.players USING TIMESTAMP ? WHERE player_hash = ?`

  for await (const row of bulk.scan('players', 'player_hash', PLAYER_COLUMNS)) {
    const { score, ...player } = parseRow(row)
    const { player_id: id, player_hash: hash } = row
    if (score !== undefined) {
      const record = toScoreRecord(id, { ...player, score })
      // A score that the player saves in the meantime has a later stamp, so it survives.
      const stamp = toMicros(latest(player.timestamp, player.metadataStamp))
      const remove = () => bulk.execute(deleteScore, [stamp, hash])
      yield id !== null && isReadable(record)
        ? record
        : { kind: 'unreadable', name: recordName('scores', id ?? hash), remove }
    }

    const timestamp = toNanos(row['removal_stamp'])
    if (timestamp > 0n) yield toRemovalRecord(hash, { ...player, timestamp })
  }

  for await (const row of bulk.scan('protected_metadata', 'player_hash', 'player_hash, value'))
    if (row['value']) yield { kind: 'protected_metadata', playerHash: row['player_hash'], json: row['value'] }
}

async function* readMatchRows(bulk: BulkClient, runtime: Runtime, isReadable: ContentCheck): Records {
  const expiryMs = (row: cassandra.types.Row) => runtime.wallNowMs() + row['ttl'] * 1_000

  for (const kind of Object.keys(KEY_COLUMNS) as MatchTable[]) {
    const keyColumn = KEY_COLUMNS[kind]
    const deleteRow = `DELETE FROM ${bulk.keyspace}.${kind} WHERE ${keyColumn} = ? IF version = ?`
    const columns = `${keyColumn} AS key, version, data, TTL(data) AS ttl`
    for await (const row of bulk.scan(
      kind,
      keyColumn,
      columns,
      kind === 'matches' ? MATCHES_PER_PAGE : undefined,
    )) {
      const { version, data } = row
      const key = fromPartitionKey(row['key'])
      const record = { kind, key, version: Number(version), data, expiresAtMs: expiryMs(row) }
      const remove = () => bulk.execute(deleteRow, [row['key'], version])
      const isIntact = isPartitionKey(row['key']) && typeof data === 'string'
      yield isIntact && isReadable(record)
        ? record
        : { kind: 'unreadable', name: recordName(kind, key), remove }
    }
  }

  for (const kind of Object.keys(ENTRY_TTL_MS) as EntryTable[]) {
    const deleteEntry = `DELETE FROM ${bulk.keyspace}.${kind} WHERE bucket = ? AND key = ?`
    for await (const row of bulk.scan(kind, 'bucket', 'bucket, key, value, TTL(value) AS ttl')) {
      const partition = fromPartitionKey(row['bucket'])
      const key = unescapeKey(row['key'])
      const record = { kind, partition, key, value: row['value'] ?? '', expiresAtMs: expiryMs(row) }
      const remove = () => bulk.execute(deleteEntry, [row['bucket'], row['key']])
      yield isReadable(record)
        ? record
        : { kind: 'unreadable', name: recordName(kind, partition, key), remove }
    }
  }
}
