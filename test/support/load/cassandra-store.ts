import { testKeyspace } from '../cassandra/keyspaces.ts'
import { startCassandra } from '../cassandra/start.ts'

/** Starts Cassandra unless `CASSANDRA_TEST_HOSTS` is set, and returns the server settings for a new keyspace. */
export async function startCassandraStore() {
  const outcome = await startCassandra()
  if (!outcome.ok)
    throw new Error(`Cannot start Cassandra: ${outcome.failures.map(({ reason }) => reason).join('; ')}`)
  await using cleanup = new AsyncDisposableStack()
  cleanup.defer(() => outcome.cluster.stop())
  const CASSANDRA_HOSTS = outcome.cluster.hosts.join(',')
  const previousHosts = process.env['CASSANDRA_TEST_HOSTS']
  process.env['CASSANDRA_TEST_HOSTS'] = CASSANDRA_HOSTS
  if (previousHosts === undefined) cleanup.defer(() => void delete process.env['CASSANDRA_TEST_HOSTS'])
  const keyspace = await testKeyspace()
  cleanup.defer(() => keyspace.drop())
  const env = { STORAGE: 'cassandra', CASSANDRA_HOSTS, CASSANDRA_KEYSPACE: keyspace.name }
  return Object.assign(cleanup.move(), { env, keyspace })
}
