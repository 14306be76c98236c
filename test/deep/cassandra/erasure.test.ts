import { tmpdir } from 'node:os'
import { afterAll, beforeAll, expect, it } from '@jest/globals'
import request from 'supertest'
import { v4 } from 'uuid'
import { writeDuplicateStart, writeOrphanOwner, writeOrphanSession } from './stray-rows.ts'
import { testHosts, testKeyspace, type TestKeyspace } from '../../support/cassandra/keyspaces.ts'
import { InProcessCluster } from '../../support/cluster.ts'
import { eventually } from '../../support/eventually.ts'
import { freePorts } from '../../support/ports.ts'
import { readCassandraRows, tablesContaining } from '../../support/stored-rows.ts'
import { runGamemesh } from '../../support/e2e/gamemesh-process.ts'
import {
  createUser,
  eraseDuringMatch,
  eraseWhilePlaying,
  startServers,
  withServers,
} from '../../support/e2e/erasure-scenario.ts'
import { startSession } from '../../support/e2e/live-server.ts'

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
  keyspace = await testKeyspace()
  variables = {
    STORAGE: 'cassandra',
    CASSANDRA_HOSTS: testHosts().join(','),
    CASSANDRA_KEYSPACE: keyspace.name,
    CASSANDRA_TIMEOUT_SECONDS: '20',
    CASSANDRA_REGION_TABLE: 'true',
    ACTIVE_SESSION_POLICY: 'replace',
    SESSION_TTL_SECONDS: '3600',
  }
  await withServers((servers) => servers.createServer(variables))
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

it('[DEL-8] another server completes an erasure after the first server is killed', async () => {
  const port = await freePorts(1)
  const environment = { ...variables, HOST: '127.0.0.1', PORT: String(port), REQUEST_TIMEOUT_SECONDS: '60' }
  const victim = runGamemesh(['serve'], { folder: tmpdir(), environment })
  const servers = new InProcessCluster()
  try {
    const [victimUrl, url] = [`http://127.0.0.1:${port}`, (await servers.addServer(variables)).url]
    const userId = v4()
    const ids = [userId, await startSession(url, userId)]
    await request(url).put(`/game/players/${userId}`).send({ score: 1 }).expect(200)
    // These rows make the erasure take several pages, so that the kill interrupts it.
    ids.push(...(await Promise.all(Array.from({ length: 500 }, () => writeOrphanSession(keyspace, userId)))))
    await eventually('the server is ready', () => request(victimUrl).get('/ready').expect(200))

    const erasure = fetch(`${victimUrl}/api/users/${userId}`, { method: 'DELETE' }).catch(() => 'interrupted')
    const readRows = () => keyspace.cql('SELECT session_id FROM KS.user_sessions WHERE user_id = ?', [userId])
    await eventually('the erasure has begun', async () => (await readRows()).length === 0 || undefined)
    victim.signal('SIGKILL')
    expect(await erasure).toBe('interrupted')
    expect(await findTraces(ids)).toContain('sessions')

    await request(url).delete(`/api/users/${userId}`).expect(204)
    expect(await findTraces(ids)).toEqual([])
  } finally {
    victim.signal('SIGKILL')
    await Promise.all([victim.finished, servers.close()])
  }
})
