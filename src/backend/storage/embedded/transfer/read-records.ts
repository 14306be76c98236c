import { assert } from '../../../../base/errors.ts'
import type { EntryTable, MatchTable } from '../../../matches/ports.ts'
import { type StoreRecord, toRemovalRecord, toScoreRecord } from '../../transfer.ts'
import { currentSettings } from '../data-folder.ts'
import type { Environment } from '../environment.ts'
import { PlayerRemovals } from '../player-removals.ts'
import { parseScore } from '../player-store.ts'
import { SessionTables } from '../session-tables.ts'

export function* readRecords(environment: Environment): Generator<StoreRecord> {
  environment.refresh()
  yield* readCluster(environment)
  yield* new SessionTables(environment).records()
  yield* readPlayers(environment)
  yield* readMatchRows(environment)
}

function* readCluster(environment: Environment): Generator<StoreRecord> {
  const { clusterValues, servers } = environment.tables
  const settings = currentSettings(environment)
  if (settings) yield { kind: 'settings', settings }

  for (const { key: name, value } of clusterValues.getRange()) yield { kind: 'cluster_values', name, value }

  for (const { key: name, value } of servers.getRange())
    if (value.ttlMs === undefined) yield { kind: 'region_states', name, entry: value.entry }
}

function* readPlayers(environment: Environment): Generator<StoreRecord> {
  const { players, protectedMetadata } = environment.tables

  for (const { key: id, value } of players.getRange()) {
    const row = parseScore(value)
    assert(row, 'a stored player must have a score')
    yield toScoreRecord(id, row)
  }

  for (const [playerHash, row] of new PlayerRemovals(environment).entries())
    yield toRemovalRecord(playerHash, row)

  for (const { key: playerHash, value: json } of protectedMetadata.getRange())
    yield { kind: 'protected_metadata', playerHash, json }
}

function* readMatchRows({ tables }: Environment): Generator<StoreRecord> {
  for (const { key: fullKey, value: row } of tables.matchRows.getRange()) {
    const [table, key = '', entryKey] = fullKey
    const { version, data, expiresAtMs } = row

    if (entryKey === undefined) yield { kind: table as MatchTable, key, version, data, expiresAtMs }
    else yield { kind: table as EntryTable, partition: key, key: entryKey, value: data, expiresAtMs }
  }
}
