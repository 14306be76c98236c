import { afterAll, beforeAll, expect, it } from '@jest/globals'
import { v4 } from 'uuid'
import { writeDuplicateStart, writeOrphanOwner, writeOrphanSession } from './stray-rows.ts'
import { emptyKeyspace, type TestKeyspace } from '#support/cassandra/keyspaces.ts'
import { readCassandraRows, tablesContaining } from '#support/stored-rows.ts'
import {
  createUser,
  eraseDuringMatch,
  eraseWhilePlaying,
  startServers,
  withServers,
} from '#support/e2e/erasure-scenario.ts'

const USER_TABLES = [
  'active_sessions',
  'players',
  'players_by_score',
  'protected_metadata',
  'session_keep_alives',
  'session_owners',
  'session_relocations',
  'sessions',
  'sessions_by_region_and_user',
  'sessions_by_user',
  'tickets',
  'user_sessions',
]

let keyspace: TestKeyspace
let variables: Record<string, string>

beforeAll(async () => {
  keyspace = await emptyKeyspace()
  variables = {
    ...keyspace.env,
    CASSANDRA_REGION_TABLE: 'true',
    ACTIVE_SESSION_POLICY: 'replace',
    SESSION_TTL_SECONDS: '3600',
  }
})
afterAll(() => keyspace.drop())

const findTraces = async (ids: readonly string[]) => tablesContaining(await readCassandraRows(keyspace), ids)

it.each(['QUORUM', 'LOCAL_QUORUM'])(
  '[DEL-4, MATCH-35] an erasure with %s leaves no trace of the user in Cassandra, except in matches',
  async (consistency) => {
    const { erasedIds, matchedId, keptIds, keptTables } = await withServers(async (servers) => {
      const cluster = await startServers(servers, { ...variables, CASSANDRA_CONSISTENCY: consistency })
      const [user, bystander] = await Promise.all([createUser(cluster, v4()), createUser(cluster, v4())])
      user.ids.push(await writeOrphanSession(keyspace, user.userId))
      user.ids.push(await writeOrphanOwner(keyspace, user.userId))
      await writeDuplicateStart(keyspace, { userId: user.userId, sessionId: user.activeId }, 'eu')
      expect(await findTraces(user.ids)).toEqual(USER_TABLES)
      const tables = await findTraces(bystander.ids)
      await eraseWhilePlaying(cluster, user)
      return {
        erasedIds: user.ids,
        matchedId: await eraseDuringMatch(cluster),
        keptIds: bystander.ids,
        keptTables: tables,
      }
    })
    expect(await findTraces(erasedIds)).toEqual([])
    expect(await findTraces([matchedId])).toEqual(['matches'])
    expect(await findTraces(keptIds)).toEqual(keptTables)
  },
)
