import { tmpdir } from 'node:os'
import { expect, it } from '@jest/globals'
import { runGamemesh } from '../../support/e2e/gamemesh-process.ts'
import { eventually } from '../../support/eventually.ts'
import { testHosts, testKeyspace } from '../../support/cassandra/keyspaces.ts'

it('[CLI-25] CLI commands find a protected server through Cassandra, as they do inside its container', async () => {
  const keyspace = await testKeyspace()
  const environment = {
    CASSANDRA_HOSTS: testHosts().join(','),
    CASSANDRA_KEYSPACE: keyspace.name,
    PLAYER_KEY: 'the secret of the login service 01',
    HOST: '127.0.0.1',
    PORT: '0',
  }
  const run = (...args: string[]) => runGamemesh(args, { folder: tmpdir(), environment })
  const server = run('serve')
  try {
    await eventually('it serves', () => server.written().stdout.includes('"serving"') || undefined)
    await eventually(
      'it is found',
      async () => (await run('regions', 'drain', 'main').finished).status === 0 || undefined,
    )
    expect((await run('regions', 'list').finished).stdout).toMatch(/^main +draining +1 +0 +-$/m)
  } finally {
    server.signal('SIGKILL')
    await server.finished
    await keyspace.drop()
  }
})
