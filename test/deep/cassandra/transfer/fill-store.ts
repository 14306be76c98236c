import type { Deadline } from '#src/base/runtime-port.ts'
import { ASYNC_MATCH_TTL_MS, LONG_TTL_MS } from '#src/backend/matches/async/async-match.ts'
import { ENTRY_TTL_MS, type EntryTable, type MatchTable } from '#src/backend/matches/ports.ts'
import { MAX_SCORE, MIN_SCORE } from '#src/backend/players/player.ts'
import { toDrainRow } from '#src/backend/regions/discovery/server-registry.ts'
import type { StartCommand } from '#src/backend/sessions/decide.ts'
import { sessionIdForKey, type SessionSettings } from '#src/backend/sessions/session.ts'
import { KEY_COLUMNS } from '#src/backend/storage/cassandra/matches/match-store.ts'
import type { OpenedStore } from '#src/backend/storage/opened-store.ts'
import { msToNanos } from '#src/mesh/crdt/hlc.ts'

export const SETTINGS: SessionSettings = { policy: 'resume', ttlMs: 3_600_000 }
export const FILLED_AT_MS = Date.now() - 600_000

/** Larger than a Cassandra batch may be, with characters that line readers split at. */
const LARGE_DATA = 'шах\n\u2028😀'.repeat(6_000)

export function startCommand(userId: string, key = 'first'): StartCommand {
  const sessionId = sessionIdForKey(userId, key)
  return { sessionId, userId, region: 'eu', nowMs: FILLED_AT_MS, idFrom: 'here', mayRepeat: true }
}

/** Uses every table and column, through the same calls as a server. */
export async function fillStore(store: OpenedStore, deadline: Deadline): Promise<void> {
  await store.clusterValues.replace('protected', undefined, 'true')
  await store.serverRegistry.put(toDrainRow('asia', true))

  await fillSessions(store, deadline)
  await fillPlayers(store, deadline)

  for (const table of Object.keys(KEY_COLUMNS) as MatchTable[])
    await store.matches.compareAndSet(table, 'key', undefined, { version: 7, data: LARGE_DATA }, deadline)
  for (const table of Object.keys(ENTRY_TTL_MS) as EntryTable[])
    for (const value of ['', 'value'])
      await store.matches.putEntry(table, 'partition', { key: `key ${value}`, value }, deadline)
  await fillLongLived(store, deadline)
}

async function fillLongLived({ matches }: OpenedStore, deadline: Deadline): Promise<void> {
  const row = { version: 1, data: '{}' }
  await matches.compareAndSet('matches', 'async', undefined, { ...row, ttlMs: ASYNC_MATCH_TTL_MS }, deadline)
  await matches.compareAndSet('match_values', 'async', undefined, { ...row, ttlMs: LONG_TTL_MS }, deadline)
  await matches.putEntry('match_log', 'async', { key: '0000', value: '[]', ttlMs: LONG_TTL_MS }, deadline)
}

async function fillSessions(store: OpenedStore, deadline: Deadline): Promise<void> {
  const start = async (userId: string, key?: string) =>
    (await store.start(startCommand(userId, key), deadline)).session.sessionId

  await store.exit(await start('alice', 'earlier'), FILLED_AT_MS + 1, deadline)
  await start('bob')

  const relocated = await start('alice')
  await store.relocate(relocated, { to: 'us', nowMs: FILLED_AT_MS + 2 }, deadline)
  await store.relocate(relocated, { from: 'us', to: 'eu', nowMs: FILLED_AT_MS + 3 }, deadline)
  // A socket dates its keep-alives ahead, so this one is still in the future during the transfer.
  await store.keepAlive(relocated, FILLED_AT_MS + SETTINGS.ttlMs / 2, deadline)

  await store.start({ ...startCommand('carol'), region: 'us' }, deadline)
  await start('erased')
  await store.eraseUser('erased', deadline)
}

async function fillPlayers({ players }: OpenedStore, deadline: Deadline): Promise<void> {
  const now = msToNanos(FILLED_AT_MS)
  const score = (id: string, points: bigint, text?: string) =>
    players.write(id, { score: points, metadata: text ? { text } : 'keep' }, now, deadline)

  // The score and the metadata get different stamps.
  await score('alice', 1n, '{"name":"Алиса"}')
  await score('alice', MAX_SCORE)
  await score('bob', MIN_SCORE)

  await score('carol', 9n, '{"cheated":true}')
  await players.removeScore('carol', now, deadline)
  await score('carol', 2n)

  await score('erased', 3n)
  await players.erase('erased', now, now, deadline)
  await players.writeProtectedMetadata('has no score', '{"banned":true}', now, deadline)
}
