import type { Database, Key } from 'lmdb'
import { recordName } from '../../../../base/discards.ts'
import { ENTRY_TTL_MS, type EntryTable, type MatchTable } from '../../../matches/ports.ts'
import { type ContentCheck, hasReadableContent } from '../../record-content.ts'
import {
  type MatchRecord,
  type ScannedRecord,
  toRemovalRecord,
  toScoreRecord,
  type UnreadableRecord,
} from '../../transfer.ts'
import { currentSettings } from '../data-folder.ts'
import { type Environment, type MatchKey, tryDecode } from '../environment.ts'
import type { RawKey } from '../keys.ts'
import { matchRowName, parseMatchRow } from '../match-rows.ts'
import { isPlayerTombstone, parseTombstone, toRemoval } from '../player-removals.ts'
import { parseScore, removeFromRanking } from '../player-store.ts'
import { parseServerRow } from '../server-registry.ts'
import { sessionName, SessionTables } from '../session-tables.ts'

type Records = Generator<ScannedRecord>

export function* readRecords(environment: Environment): Records {
  environment.refresh()
  yield* readCluster(environment)
  yield* readSessions(environment)
  yield* readPlayers(environment, () => true)
  yield* readMatchRows(environment, () => true)
}

export function* inspectRecords(environment: Environment): Records {
  environment.refresh()
  yield* readCluster(environment)
  yield* readMatchRows(environment, hasReadableContent)
  yield* readPlayers(environment, hasReadableContent)
  yield* readSessions(environment)
}

function* readCluster(environment: Environment): Records {
  const { clusterValues, servers } = environment.tables
  const settings = currentSettings(environment)
  if (settings) yield { kind: 'settings', settings }

  for (const { key: name, value } of clusterValues.getRange()) yield { kind: 'cluster_values', name, value }

  for (const entry of servers.getRange()) {
    const { key: name, value } = entry
    const row = parseServerRow(value)
    if (!row || typeof name !== 'string')
      yield unreadableRow(environment, recordName('region_states', name), servers, entry)
    else if (row.ttlMs === undefined) yield { kind: 'region_states', name, entry: row.entry }
  }
}

function* readSessions(environment: Environment): Records {
  const tables = new SessionTables(environment)
  const read = (sessionId: string) =>
    tryDecode(() => {
      const record = tables.readRecord(sessionId)
      return record ? [record] : []
    })
  const remove = (sessionId: string) =>
    tables.transact(() => {
      const isUnreadable = !read(sessionId)
      if (isUnreadable) tables.removeUnreadable(sessionId)
      return isUnreadable
    })

  for (const id of tables.ids())
    yield* read(id) ?? [{ kind: 'unreadable', name: sessionName(id), remove: () => remove(id) }]
}

function* readPlayers(environment: Environment, isReadable: ContentCheck): Records {
  const { players, playerRemovals, protectedMetadata } = environment.tables

  for (const entry of players.getRange()) {
    const { key: id, value } = entry
    const row = parseScore(value)
    const record = row && typeof id === 'string' && toScoreRecord(id, row)
    if (record && isReadable(record)) yield record
    else
      yield unreadableRow(environment, recordName('scores', id), players, entry, () =>
        removeFromRanking(environment, String(id)),
      )
  }

  for (const entry of playerRemovals.getRange()) {
    const { key, value } = entry
    const times = parseTombstone(value)
    if (!times) yield unreadableRow(environment, recordName('erasures', key), playerRemovals, entry)
    else if (isPlayerTombstone(key)) yield toRemovalRecord(key, toRemoval(times))
  }

  for (const { key: playerHash, value: json } of protectedMetadata.getRange())
    yield { kind: 'protected_metadata', playerHash, json }
}

function* readMatchRows(environment: Environment, isReadable: ContentCheck): Records {
  const { matchRows } = environment.tables

  for (const entry of matchRows.getRange()) {
    const record = toMatchRecord(entry.key, entry.value)
    yield record && isReadable(record)
      ? record
      : unreadableRow(environment, matchRowName(entry.key), matchRows, entry)
  }
}

function toMatchRecord(fullKey: MatchKey | RawKey, value: string): MatchRecord | undefined {
  const row = parseMatchRow(value)
  if (!row || !Array.isArray(fullKey) || fullKey.some((part) => typeof part !== 'string')) return undefined

  const [table, key = '', entryKey, ...rest] = fullKey
  const { version, data, expiresAtMs } = row
  if (entryKey === undefined)
    return Object.hasOwn(ENTRY_TTL_MS, table)
      ? undefined
      : { kind: table as MatchTable, key, version, data, expiresAtMs }

  // A row whose key contains a separator looks like an entry.
  if (rest.length > 0 || version !== 0) return undefined
  return { kind: table as EntryTable, partition: key, key: entryKey, value: data, expiresAtMs }
}

function unreadableRow<K extends Key>(
  environment: Environment,
  name: string,
  table: Database<string, K>,
  { key, value }: { readonly key: K; readonly value: string },
  removeIndexEntries?: () => void,
): UnreadableRecord {
  const remove = () =>
    environment.transact(() => {
      if (table.get(key) !== value) return false
      table.removeSync(key)
      removeIndexEntries?.()
      return true
    })
  return { kind: 'unreadable', name, remove }
}
