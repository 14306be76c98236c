import { expect, it } from '@jest/globals'
import { emptyKeyspace } from '#support/cassandra/keyspaces.ts'
import { ProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { PLAYER_KEY } from '#support/server-environment.ts'

it('[CLI-25] CLI commands find a protected server through Cassandra, as they do inside its container', async () => {
  await using keyspace = await emptyKeyspace()
  await using cluster = new ProcessCluster({ ...keyspace.env, PLAYER_KEY })
  await cluster.addServer()

  // Only Cassandra knows the server's port.
  const run = (...args: string[]) => cluster.run(args, { PORT: '0' })
  await eventually('it is found', async () => (await run('regions', 'drain', 'main')).status === 0)
  expect((await run('regions', 'list')).stdout).toMatch(/^main +draining +1 +0 +-$/m)
})
