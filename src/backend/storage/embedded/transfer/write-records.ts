import { assertNever } from '../../../../base/errors.ts'
import { StoreUnavailableError } from '../../errors.ts'
import { fromRemovalRecord, fromScoreRecord, type StoreRecord, UNFINISHED_IMPORT } from '../../transfer.ts'
import { SETTINGS_KEY } from '../data-folder.ts'
import type { Environment } from '../environment.ts'
import { putMatchRow } from '../match-rows.ts'
import { PlayerRemovals } from '../player-removals.ts'
import { putScore } from '../player-store.ts'
import { SessionTables } from '../session-tables.ts'

/** Writes each batch in one transaction. */
export async function writeRecords(
  environment: Environment,
  batches: AsyncIterable<readonly StoreRecord[]>,
): Promise<void> {
  const sessions = new SessionTables(environment)

  for await (const records of batches)
    await sessions.transact(() => {
      rejectFinishedImport(environment)
      for (const record of records) writeRecord(environment, sessions, record)
    })
}

/**
 * An import that seemed to be interrupted can resume after its repetition has finished, and would overwrite live data.
 */
function rejectFinishedImport({ tables }: Environment): void {
  if (!tables.clusterValues.doesExist(UNFINISHED_IMPORT))
    throw new StoreUnavailableError('another process has completed this import; you can start the servers')
}

function writeRecord(environment: Environment, sessions: SessionTables, record: StoreRecord): void {
  const { root, clusterValues, servers, protectedMetadata } = environment.tables

  switch (record.kind) {
    case 'settings':
      return root.putSync(SETTINGS_KEY, record.settings)
    case 'cluster_values':
      return clusterValues.putSync(record.name, record.value)
    case 'region_states':
      return servers.putSync(record.name, JSON.stringify({ entry: record.entry }))
    case 'sessions':
      return sessions.putRecord(record)
    case 'scores':
      return putScore(environment, record.id, fromScoreRecord(record))
    case 'erasures':
      return new PlayerRemovals(environment).put(record.playerHash, fromRemovalRecord(record))
    case 'protected_metadata':
      return protectedMetadata.putSync(record.playerHash, record.json)
    case 'tickets':
    case 'matches':
    case 'match_cursors':
    case 'match_values': {
      const { kind, key, version, data, expiresAtMs } = record
      return putMatchRow(environment, [kind, key], { version, data, expiresAtMs })
    }
    case 'match_heartbeats':
    case 'match_reminders':
    case 'match_log': {
      const { kind, partition, key, value: data, expiresAtMs } = record
      return putMatchRow(environment, [kind, partition, key], { version: 0, data, expiresAtMs })
    }
    default:
      return assertNever(record)
  }
}
