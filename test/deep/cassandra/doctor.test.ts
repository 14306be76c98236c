import { afterAll, beforeAll, expect, it } from '@jest/globals'
import { checkCluster } from '#src/backend/storage/cassandra/checks/cluster-check.ts'
import { openCassandraSessionStore } from '#src/backend/storage/cassandra/open-session-store.ts'
import { callCli } from '#support/cli.ts'
import { InProcessCluster } from '#support/cluster.ts'
import { noStoreEvents } from '#support/no-events.ts'
import { SECRET_RULES } from '#support/queues.ts'
import { recordingLogger } from '#support/recording-logger.ts'
import { readCassandraRows } from '#support/stored-rows.ts'
import { runtime, emptyKeyspace, testKeyspace, type TestKeyspace } from '#support/cassandra/keyspaces.ts'

let keyspace: TestKeyspace

beforeAll(async () => {
  keyspace = await emptyKeyspace()
})
afterAll(() => keyspace.drop())

// own-node/credentials.test.ts covers a periodic commit log and a missing permission.
it('[SITE-21] doctor accepts a single node with group commit', async () => {
  const { stdout } = await callCli(['doctor'], { environment: keyspace.env })
  expect(stdout).toMatch(/^note +the keyspace \(SimpleStrategy:1 on 1 node, QUORUM\) does not survive/m)
  expect(stdout).toMatch(/^ok +every Cassandra node has suitable settings \(commitlog_sync\)/m)
  expect(stdout).not.toMatch(/^warn/m)
})

it('[CAS-3220] doctor reports a keyspace that is missing or has no tables, and creates nothing', async () => {
  await using other = await testKeyspace()
  const listRows = (table: string) =>
    other.cql(`SELECT * FROM system_schema.${table} WHERE keyspace_name = ?`, [other.name])
  const runDoctor = () => callCli(['doctor'], { environment: other.env })
  const report = { status: 1, stdout: expect.stringContaining(`keyspace ${other.name} has not been set up`) }

  const missing = await runDoctor()
  expect(await listRows('keyspaces')).toEqual([])
  expect(missing).toMatchObject(report)

  const replication = "{'class': 'SimpleStrategy', 'replication_factor': 1}"
  await other.cql(`CREATE KEYSPACE ${other.name} WITH replication = ${replication}`)
  expect(await runDoctor()).toMatchObject(report)
  expect(await listRows('tables')).toEqual([])
})

// Another command, such as `token`, can create the tables before any server has saved its settings.
it('[CAS-3220] doctor saves no settings in a keyspace that has none', async () => {
  await keyspace.cql('TRUNCATE KS.settings')
  const { stdout } = await callCli(['doctor'], { environment: keyspace.env })
  expect(stdout).toMatch(/^ok +the store is available/m)
  expect(await keyspace.cql('SELECT * FROM KS.settings')).toEqual([])
})

it('[UPG-102] doctor runs the rules on a match in Cassandra, and changes no row', async () => {
  await using cluster = new InProcessCluster({
    ...keyspace.env,
    MATCH_QUEUES: { solo: { teams: 1, team_size: 1, rules: SECRET_RULES, async: true } },
  })
  const server = await cluster.addServer()
  const response = await fetch(`${server.url}/game/players/ann/ticket`, {
    method: 'PUT',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ queue: 'solo', lobby: 'new' }),
  })
  expect(await response.json()).toMatchObject({ match: { status: 'running' } })
  await server.close()

  // The server's lease expires by itself.
  const readRows = async () =>
    [...(await readCassandraRows(keyspace))].filter(([table]) => table !== 'servers')
  const before = await readRows()
  const { stdout } = await cluster.run(['doctor'])
  expect(stdout).toMatch(/^ok +queue solo: found 1 open match, and ran the rules on 1$/m)
  expect(await readRows()).toEqual(before)
})

it('[SITE-21] startup logs one line that says which failures the keyspace can survive', async () => {
  const { log, lines } = recordingLogger()
  await (await openCassandraSessionStore(keyspace.options, runtime, noStoreEvents, log)).close()
  expect(lines.filter((line) => line.includes('survive')).map((line) => JSON.parse(line))).toEqual([
    { level: 'info', message: expect.stringContaining('the loss of its only node') },
  ])
})

it('[SITE-21] the check uses the stored replication instead of the configured one, even without a quorum', async () => {
  const other = await testKeyspace()
  try {
    const replication = "{'class': 'SimpleStrategy', 'replication_factor': 3}"
    await other.cql(`CREATE KEYSPACE ${other.name} WITH replication = ${replication}`)
    expect(await checkCluster(other.options, runtime)).toContainEqual(
      expect.objectContaining({ message: expect.stringContaining('1 node for a replication factor of 3') }),
    )
  } finally {
    await other.drop()
  }
})
