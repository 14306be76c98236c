import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { emptyKeyspace, testKeyspace, type TestKeyspace } from '#support/cassandra/keyspaces.ts'
import { InProcessCluster, type Settings } from '#support/cluster.ts'

/** Starts a server, and checks that a session can start and exit. */
async function expectToServe(settings: Settings): Promise<void> {
  await using cluster = new InProcessCluster(settings)
  const server = await cluster.addServer()
  const post = async (path: string, body: object) => {
    const headers = { 'content-type': 'application/json' }
    const response = await fetch(server.url + path, { method: 'POST', headers, body: JSON.stringify(body) })
    return (await response.json()) as Record<string, unknown>
  }
  const { session_id } = await post('/game/start', { user_id: crypto.randomUUID() })
  expect(await post('/game/exit', { session_id })).toMatchObject({ session_id, status: 'exited' })
}

describe('[CAS-1560] on SimpleStrategy with one replica', () => {
  let keyspace: TestKeyspace

  beforeAll(async () => void (keyspace = await emptyKeyspace()))
  afterAll(() => keyspace.drop())

  it.each(['ANY', 'ONE', 'LOCAL_ONE', 'QUORUM', 'LOCAL_QUORUM', 'ALL'])('%s serves sessions', (level) =>
    expectToServe({ ...keyspace.env, CASSANDRA_CONSISTENCY: level }),
  )

  it('LOCAL_SERIAL serves sessions', () =>
    expectToServe({ ...keyspace.env, CASSANDRA_SERIAL_CONSISTENCY: 'LOCAL_SERIAL' }))

  it.each(['TWO', 'THREE', 'EACH_QUORUM'])('%s stops the startup, and fails doctor', async (level) => {
    // This setting applies only to a new keyspace, so it must not hide the problem.
    const replication = 'NetworkTopologyStrategy:3'
    await using cluster = new InProcessCluster({
      ...keyspace.env,
      CASSANDRA_CONSISTENCY: level,
      CASSANDRA_REPLICATION: replication,
    })
    await expect(cluster.createServer()).rejects.toThrow(`CASSANDRA_CONSISTENCY=${level}`)
    const { status, stdout } = await cluster.run(['doctor'])
    expect(stdout).toMatch(new RegExp(`^error +the keyspace .* CASSANDRA_CONSISTENCY=${level}`, 'm'))
    expect(status).toBe(1)
  })
})

describe('[CAS-1560] in a new keyspace', () => {
  it('EACH_QUORUM serves sessions with NetworkTopologyStrategy', async () => {
    await using keyspace = await testKeyspace()
    const replication = 'NetworkTopologyStrategy:1'
    await expectToServe({
      ...keyspace.env,
      CASSANDRA_CONSISTENCY: 'EACH_QUORUM',
      CASSANDRA_REPLICATION: replication,
    })
  })

  it('a level that cannot be met creates nothing, so that CASSANDRA_REPLICATION can still be corrected', async () => {
    await using keyspace = await testKeyspace()
    await expect(keyspace.open({ consistency: 'TWO' })).rejects.toThrow('CASSANDRA_CONSISTENCY=TWO')
    const query = 'SELECT * FROM system_schema.keyspaces WHERE keyspace_name = ?'
    expect(await keyspace.cql(query, [keyspace.name])).toEqual([])
  })
})
