import { once } from 'node:events'
import { type AddressInfo, createServer as createTcpServer } from 'node:net'
import { expect, it, jest } from '@jest/globals'
import cassandra from 'cassandra-driver'
import { createServer, loadConfig } from '#src/backend/index.ts'
import { CassandraClusterValues } from '#src/backend/storage/cassandra/cluster/cluster-values.ts'
import { emptyKeyspace, testHosts } from '#support/cassandra/keyspaces.ts'
import { InProcessCluster, ProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { freePorts } from '#support/ports.ts'
import { Proxy } from '#support/crash/proxy.ts'

const WAITING = /"level":"warn".*ECONNREFUSED.*"waiting for Cassandra"/g

it('[CAS-43] a server waits until Cassandra starts or SIGTERM arrives, but a command gives up', async () => {
  await using keyspace = await emptyKeyspace()
  const [host = '', cassandraPort] = testHosts().join(':').split(':')
  const port = await freePorts(1)
  await using cluster = new ProcessCluster({ ...keyspace.env, CASSANDRA_HOSTS: `${host}:${port}` })
  const startedAtMs = performance.now()
  const [server, stopped] = await Promise.all([cluster.spawnServer(), cluster.spawnServer()])
  await eventually('both servers wait', () => [server, stopped].every((one) => one.log().match(WAITING)))

  expect(await stopped.stop()).toBe(0)
  expect(await cluster.run(['token', 'ann'])).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('could not connect to Cassandra'),
  })
  await expect(fetch(`${server.url}/ready`)).rejects.toThrow('fetch failed')

  const proxy = await Proxy.open({ host, port }, { host, port: Number(cassandraPort) })
  await server.waitUntilReady().finally(() => proxy.close())
  const minutes = Math.ceil((performance.now() - startedAtMs) / 60_000)
  expect(server.log().match(WAITING)?.length).toBeLessThanOrEqual(minutes)
})

it('[CAS-43] a server does not wait for a data center that does not exist', async () => {
  await using keyspace = await emptyKeyspace()
  await using cluster = new InProcessCluster({ ...keyspace.env, CASSANDRA_LOCAL_DC: 'moon' })
  await expect(cluster.createServer()).rejects.toThrow('check CASSANDRA_LOCAL_DC')
})

it('[CAS-43] createServer stops waiting when its signal aborts', async () => {
  const config = loadConfig({ CASSANDRA_HOSTS: '127.0.0.1:1', LOG_LEVEL: 'error' })
  await expect(createServer(config, {}, AbortSignal.timeout(200))).rejects.toMatchObject({
    name: 'TimeoutError',
  })
})

it('[CAS-43] a server gives up on a port that never responds', async () => {
  using cleanup = new DisposableStack()
  const silent = createTcpServer((socket) => socket.on('error', () => {}).resume())
  cleanup.defer(() => void silent.close())
  await once(silent.listen(0, '127.0.0.1'), 'listening')

  await using cluster = new ProcessCluster({
    STORAGE: 'cassandra',
    CASSANDRA_HOSTS: `127.0.0.1:${(silent.address() as AddressInfo).port}`,
    STORAGE_WAIT_SECONDS: '0.5',
  })
  const server = await cluster.spawnServer()
  expect(await server.exited).toBe(1)
  expect(server.log()).toContain('within 0.5 s (no response)')
})

it('[CAS-43] a server waits if the schema has a quorum but the cluster secret has none', async () => {
  await using keyspace = await emptyKeyspace()
  await using cluster = new InProcessCluster(keyspace.env)
  const read = Reflect.get(CassandraClusterValues.prototype, 'read')
  let failures = 2
  using spy = jest.spyOn(CassandraClusterValues.prototype, 'read')
  spy.mockImplementation(async function (this: CassandraClusterValues, name) {
    if (name !== 'secret' || failures === 0) return read.call(this, name)
    failures -= 1
    throw new cassandra.errors.ResponseError(
      cassandra.types.responseErrorCodes.unavailableException,
      'no quorum',
    )
  })

  await cluster.addServer({ PLAYER_KEY: 'a-player-key-that-is-only-for-this-test' })
  expect(failures).toBe(0)
  await expect(cluster.createServer()).rejects.toThrow(/^this cluster requires authentication/)
})
