import { afterEach, beforeEach, describe, expect, it } from '@jest/globals'
import { newStart } from './intercepted-servers.ts'
import { inTime, emptyKeyspace, type TestKeyspace, TIMEOUT_MS } from '#support/cassandra/keyspaces.ts'

describe('sessions_by_region_and_user', () => {
  let keyspace: TestKeyspace

  beforeEach(async () => {
    keyspace = await emptyKeyspace()
  })
  afterEach(() => keyspace.drop())

  /** Starts and ends one session, and returns its rows in the table. */
  const play = async (options: { regionTable?: boolean }) => {
    const store = await keyspace.open(options)
    const start = newStart()
    await inTime(TIMEOUT_MS, async (deadline) => {
      await store.start(start, deadline)
      await store.exit(start.sessionId, start.nowMs, deadline)
    }).finally(() => store.close())
    const query = 'SELECT * FROM KS.sessions_by_region_and_user WHERE region = ? AND user_id = ?'
    return keyspace.cql(query, [start.region, start.userId])
  }

  it('[CAS-41] stays empty by default, and cannot be enabled later', async () => {
    expect(await play({})).toEqual([])
    await expect(keyspace.open({ regionTable: true })).rejects.toThrow(
      'was created with CASSANDRA_REGION_TABLE=false',
    )
  })

  it('[CAS-41] gets no tombstones from relocations and deletions by default', async () => {
    const store = await keyspace.open()
    const start = newStart()
    const { sessionId, userId, region, nowMs } = start
    await inTime(TIMEOUT_MS, async (deadline) => {
      await store.start(start, deadline)
      await store.relocate(sessionId, { to: 'elsewhere', nowMs }, deadline)
      await store.eraseUser(userId, deadline)
    }).finally(() => store.close())

    // A tombstone would hide a row with such a low timestamp.
    const insert =
      'INSERT INTO KS.sessions_by_region_and_user (region, user_id, session_id) VALUES (?, ?, ?) USING TIMESTAMP 1'
    for (const one of [region, 'elsewhere']) await keyspace.cql(insert, [one, userId, sessionId])
    expect(await keyspace.cql('SELECT region FROM KS.sessions_by_region_and_user')).toHaveLength(2)
  })

  it('[CAS-41] is written if the first server enables it, and a server that would not write it does not start', async () => {
    expect(await play({ regionTable: true })).toMatchObject([{ status: 'exited' }])
    await expect(keyspace.open()).rejects.toThrow('was created with CASSANDRA_REGION_TABLE=true')
  })
})
